/*
 * The library reads and writes the ids, but has no call for them. So this file repeats how its nodes
 * begin. That holds for the one version that deploy/carquet.sh installs, and needs no change to it.
 */
#include "taskmanager/formats/parquet/parquet_ids.h"

#include "common/base/assert.h"

_Static_assert(CARQUET_VERSION_MAJOR == 0 && CARQUET_VERSION_MINOR == 7 && CARQUET_VERSION_PATCH == 2,
               "compare struct element with the library's struct parquet_schema_element");

struct element {
    bool has_type;
    carquet_physical_type_t type;
    int32_t type_length;
    bool has_repetition;
    carquet_field_repetition_t repetition;
    const char *name;
    int32_t children;
    bool has_converted_type;
    carquet_converted_type_t converted_type;
    int32_t scale, precision;
    bool has_id;
    int32_t id;
    bool has_logical_type;
    carquet_logical_type_t logical_type;
};

static struct element *element_of(const carquet_schema_node_t *node)
{
    struct element *element = (struct element *)(uintptr_t)node;
    const carquet_logical_type_t *logical = carquet_schema_node_logical_type(node);
    weir_assert(element->name == NULL || element->name == carquet_schema_node_name(node));
    weir_assert(logical == NULL || logical == &element->logical_type);
    return element;
}

bool weir__parquet_id_get(const carquet_schema_node_t *node, int32_t *out_id)
{
    const struct element *element = element_of(node);
    *out_id = element->id;
    return element->has_id;
}

void weir__parquet_id_set(carquet_schema_t *schema, int32_t element, int32_t id)
{
    const carquet_schema_node_t *node = carquet_schema_get_element(schema, element);
    weir_assert(node != NULL);
    element_of(node)->has_id = true;
    element_of(node)->id = id;
}
