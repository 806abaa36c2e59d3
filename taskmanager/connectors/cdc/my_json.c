#include "taskmanager/connectors/cdc/my_json.h"

#include "common/data/number.h"
#include "common/expr/scan.h"
#include "taskmanager/connectors/cdc/my_scalar.h"

#include <inttypes.h>

enum { SMALL_OBJECT, LARGE_OBJECT, SMALL_ARRAY, LARGE_ARRAY, LITERAL, I16, U16, I32, U32, I64, U64, DOUBLE, STRING };
enum { OPAQUE = 15 };
enum { REPLACE, INSERT, REMOVE };
enum { DEPTH_MAX = 128, BASE64_LINE_BYTES = 57 };

struct node {
    uint8_t type;
    struct weir_slice bytes; /* from the value's beginning to the end of what holds it */
    struct weir_slice key;
    struct node *next;

    /* Of an object or array, once it is open. */
    bool is_open;
    struct node *first;
    uint64_t count;
};

struct walk {
    struct weir_arena *arena;
    struct weir_buf *out;
    size_t bytes_left; /* damaged offsets could name the same bytes again and again */
};

static bool spend(struct walk *walk, uint64_t bytes)
{
    bool has_enough = bytes <= walk->bytes_left;
    walk->bytes_left -= has_enough ? bytes : 0;
    return has_enough;
}

static bool is_object(const struct node *node)
{
    return node->type <= LARGE_OBJECT;
}

static struct weir_slice from(struct weir_slice bytes, uint64_t offset)
{
    (void)weir__scan_bytes(&bytes, offset);
    return bytes;
}

/* A container has its count, its size, an entry for each key and one for each value. An entry of a
 * value has its type, and its offset or else the value itself. */
static bool open_node(struct walk *walk, struct node *node)
{
    if (node->is_open || node->type > LARGE_ARRAY) {
        return node->is_open;
    }
    size_t width = node->type == LARGE_OBJECT || node->type == LARGE_ARRAY ? 4 : 2;
    struct weir_reader values = weir_reader(node->bytes);
    node->count = weir__my_little(weir_read_raw(&values, width));
    (void)weir_read_raw(&values, width);
    struct weir_reader keys = weir_reader(weir_read_raw(&values, is_object(node) ? node->count * (width + 2) : 0));
    if (values.failed || node->count * (1 + width) > values.rest.len || !spend(walk, node->count * (1 + width))) {
        return false;
    }
    struct node *children = weir_arena_zalloc(walk->arena, (node->count + 1) * sizeof(*children));
    for (uint64_t i = 0; i < node->count; i++) {
        struct node *child = &children[i];
        if (is_object(node)) {
            struct weir_reader key = weir_reader(from(node->bytes, weir__my_little(weir_read_raw(&keys, width))));
            child->key = weir_read_raw(&key, weir_read_u16(&keys));
            keys.failed |= key.failed || !spend(walk, child->key.len);
        }
        child->type = weir_read_u8(&values);
        child->bytes = weir_read_raw(&values, width);
        if (child->type < LITERAL || child->type > (width == 4 ? U32 : U16)) {
            child->bytes = from(node->bytes, weir__my_little(child->bytes));
        }
        child->next = i + 1 < node->count ? child + 1 : NULL;
    }
    node->first = node->count > 0 ? children : NULL;
    node->is_open = !keys.failed;
    return node->is_open;
}

/* The server shows a document without any bytes as null. */
static struct node root_of(struct weir_slice document)
{
    return document.len == 0 ? (struct node){.type = LITERAL, .bytes = weir_slice("", 1)}
                             : (struct node){.type = document.data[0], .bytes = from(document, 1)};
}

/* --- text --- */

static void put_quoted(struct weir_buf *out, struct weir_slice text)
{
    static const char special[] = "\"\\\b\f\n\r\t", letters[] = "\"\\bfnrt";
    weir_buf_put_u8(out, '"');
    while (text.len > 0) {
        size_t plain = 0;
        while (plain < text.len && text.data[plain] >= ' ' && text.data[plain] != '"' && text.data[plain] != '\\') {
            plain++;
        }
        weir_buf_put_slice(out, weir__scan_bytes(&text, plain));
        if (weir__scan_sees(text, special)) {
            weir_buf_put_u8(out, '\\');
            weir_buf_put_u8(out, (uint8_t)letters[strchr(special, text.data[0]) - special]);
        } else if (text.len > 0) {
            weir_buf_put_fmt(out, "\\u%04x", text.data[0]);
        }
        (void)weir__scan_bytes(&text, 1);
    }
    weir_buf_put_u8(out, '"');
}

static void put_base64(struct weir_buf *out, struct weir_slice bytes)
{
    static const char alphabet[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    for (size_t done = 0; bytes.len > 0; done += 3) {
        struct weir_slice three = weir__scan_bytes(&bytes, 3);
        uint64_t bits = weir__my_big(three) << (8 * (3 - three.len));
        weir_buf_put_str(out, done > 0 && done % BASE64_LINE_BYTES == 0 ? "\\n" : "");
        for (size_t i = 0; i < 4; i++) {
            weir_buf_put_u8(out, i <= three.len ? (uint8_t)alphabet[bits >> (18 - 6 * i) & 63] : '=');
        }
    }
}

/* An opaque value is one of a column's type. */
static bool put_opaque(struct weir_buf *out, uint8_t type, struct weir_slice bytes)
{
    if (type == WEIR_MY_DECIMAL) {
        return bytes.len > 2 && weir__my_put_decimal(out, from(bytes, 2), bytes.data[0], bytes.data[1]);
    }
    if (type == WEIR_MY_VAR_STRING) {
        put_quoted(out, bytes);
        return true;
    }
    bool is_datetime = type == WEIR_MY_OLD_DATETIME || type == WEIR_MY_OLD_TIMESTAMP;
    if ((is_datetime || type == WEIR_MY_DATE || type == WEIR_MY_OLD_TIME) && bytes.len != 8) {
        return false;
    }
    weir_buf_put_u8(out, '"');
    if (is_datetime) {
        weir__my_put_datetime(out, weir__my_little(bytes), 6);
    } else if (type == WEIR_MY_DATE) {
        weir__my_put_date(out, weir__my_little(bytes));
    } else if (type == WEIR_MY_OLD_TIME) {
        weir__my_put_time(out, (int64_t)weir__my_little(bytes), 6);
    } else {
        weir_buf_put_fmt(out, "base64:type%u:", type);
        put_base64(out, bytes);
    }
    weir_buf_put_u8(out, '"');
    return true;
}

static bool put_double(struct weir_buf *out, uint64_t bits)
{
    double number;
    memcpy(&number, &bits, sizeof(number));
    size_t start = out->len;
    if (!weir__my_put_double(out, number)) {
        return false;
    }
    struct weir_slice text = from(weir_buf_slice(out), start);
    (void)weir__scan_until(&text, ".e");
    weir_buf_put_str(out, text.len == 0 ? ".0" : "");
    return true;
}

static bool put_scalar(struct walk *walk, const struct node *node)
{
    struct weir_buf *out = walk->out;
    struct weir_reader reader = weir_reader(node->bytes);
    uint8_t type = node->type;
    if (type == STRING || type == OPAQUE) {
        uint8_t column_type = type == OPAQUE ? weir_read_u8(&reader) : WEIR_MY_VAR_STRING;
        struct weir_slice bytes = weir_read_raw(&reader, weir_read_varint(&reader));
        return !reader.failed && spend(walk, bytes.len) && put_opaque(out, column_type, bytes);
    }
    uint64_t bits = weir__my_little(weir_read_raw(&reader, type == LITERAL ? 1 : type <= U16 ? 2 : type <= U32 ? 4 : 8));
    if (reader.failed || type > DOUBLE || (type == LITERAL && bits > 2)) {
        return false;
    }
    if (type == DOUBLE) {
        return put_double(out, bits);
    }
    if (type == LITERAL) {
        weir_buf_put_str(out, bits == 0 ? "null" : bits == 1 ? "true" : "false");
    } else if (type == U64) {
        weir_buf_put_fmt(out, "%" PRIu64, bits);
    } else {
        int64_t number = type == I16 ? (int16_t)bits : type == I32 ? (int32_t)bits : (int64_t)bits;
        char text[WEIR_NUMBER_TEXT_MAX];
        weir_buf_put(out, text, weir_i64_write(number, text));
    }
    return true;
}

static bool put_node(struct walk *walk, struct node *node, uint32_t depth)
{
    if (node->type > LARGE_ARRAY) {
        return put_scalar(walk, node);
    }
    bool is_valid = depth < DEPTH_MAX && open_node(walk, node);
    weir_buf_put_u8(walk->out, is_object(node) ? '{' : '[');
    for (struct node *child = node->first; is_valid && child != NULL; child = child->next) {
        weir_buf_put_str(walk->out, child != node->first ? ", " : "");
        if (is_object(node)) {
            put_quoted(walk->out, child->key);
            weir_buf_put_str(walk->out, ": ");
        }
        is_valid = put_node(walk, child, depth + 1);
    }
    weir_buf_put_u8(walk->out, is_object(node) ? '}' : ']');
    return is_valid;
}

/* --- partial updates --- */

/* The server writes a path's keys as it writes strings, so \u stands only for control characters. */
static bool take_key(struct weir_slice *path, struct weir_arena *arena, struct weir_slice *out_key)
{
    static const char letters[] = "\"\\bfnrt", special[] = "\"\\\b\f\n\r\t";
    if (!weir__scan_word(path, "\"")) {
        *out_key = weir__scan_until(path, ".[");
        return out_key->len > 0;
    }
    size_t room = 0, len = 0;
    while (room < path->len && path->data[room] != '"') {
        room += path->data[room] == '\\' ? 2 : 1;
    }
    uint8_t *key = weir_arena_alloc(arena, room + 1);
    while (!weir__scan_word(path, "\"")) {
        int32_t c = -1;
        if (weir__scan_word(path, "\\u00")) {
            c = weir__scan_sees(*path, "01") ? weir__scan_hex(path, 2) : -1;
        } else if (weir__scan_word(path, "\\")) {
            c = weir__scan_sees(*path, letters) ? special[strchr(letters, weir__scan_bytes(path, 1).data[0]) - letters] : -1;
        } else if (path->len > 0) {
            c = weir__scan_bytes(path, 1).data[0];
        }
        if (c < 0) {
            return false;
        }
        key[len++] = (uint8_t)c;
    }
    *out_key = weir_slice(key, len);
    return true;
}

/* Where a step of a path leads: to the link that points to that child, or would if there were one. */
struct place {
    struct node **link;
    bool exists;
    struct weir_slice key;
};

/* An object's keys are sorted by their length, and then by their bytes. */
static bool find_member(struct walk *walk, struct node *parent, struct weir_slice *path, struct place *place)
{
    if (!weir__scan_word(path, ".") || !take_key(path, walk->arena, &place->key)) {
        return false;
    }
    struct weir_slice key = place->key;
    struct node **link = &parent->first;
    while (*link != NULL && ((*link)->key.len < key.len || ((*link)->key.len == key.len && weir_slice_cmp((*link)->key, key) < 0))) {
        link = &(*link)->next;
    }
    place->link = link;
    place->exists = *link != NULL && weir_slice_eq((*link)->key, key);
    return true;
}

static bool find_element(struct node *parent, struct weir_slice *path, struct place *place)
{
    bool is_valid = weir__scan_word(path, "[");
    bool is_from_end = weir__scan_word(path, "last");
    int64_t number = is_from_end && !weir__scan_word(path, "-") ? 0 : weir__scan_number(path, 10);
    int64_t index = is_from_end ? (int64_t)parent->count - 1 - number : number;
    place->link = &parent->first;
    for (int64_t i = 0; i < index && *place->link != NULL; i++) {
        place->link = &(*place->link)->next;
    }
    place->exists = index >= 0 && *place->link != NULL;
    return is_valid && number >= 0 && weir__scan_word(path, "]");
}

static bool apply(struct walk *walk, struct node *root, uint8_t operation, struct weir_slice path, struct node value)
{
    struct node *parent = NULL;
    struct place place = {.link = &root, .exists = true};
    if (!weir__scan_word(&path, "$")) {
        return false;
    }
    while (path.len > 0) {
        parent = *place.link;
        if (!place.exists || parent == NULL || !open_node(walk, parent) ||
            !(is_object(parent) ? find_member(walk, parent, &path, &place) : find_element(parent, &path, &place))) {
            return false;
        }
    }
    struct node *old = place.exists ? *place.link : NULL;
    if (operation == REPLACE && old != NULL) {
        value.key = old->key;
        value.next = old->next;
        *old = value;
    } else if (operation == REMOVE && old != NULL && parent != NULL) {
        *place.link = old->next;
        parent->count--;
    } else if (operation == INSERT && parent != NULL && (old == NULL || !is_object(parent))) {
        value.key = place.key;
        value.next = *place.link;
        *place.link = memcpy(weir_arena_alloc(walk->arena, sizeof(value)), &value, sizeof(value));
        parent->count++;
    } else {
        return false;
    }
    return true;
}

bool weir__my_json_put(struct weir_buf *out, struct weir_slice document, struct weir_slice changes, struct weir_arena *arena)
{
    struct walk walk = {.arena = arena, .out = out, .bytes_left = document.len + changes.len};
    struct node root = root_of(document);
    for (struct weir_reader reader = weir_reader(changes); reader.rest.len > 0;) {
        uint8_t operation = weir_read_u8(&reader);
        struct weir_slice path = weir__my_read_counted(&reader);
        struct node value = operation == REMOVE ? (struct node){0} : root_of(weir__my_read_counted(&reader));
        if (reader.failed || !apply(&walk, &root, operation, path, value)) {
            return false;
        }
    }
    return put_node(&walk, &root, 0);
}
