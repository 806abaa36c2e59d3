#include "jobmanager/rest/rest_flink_throwable.h"

#include "common/base/base64.h"
#include "common/base/buf.h"
#include "common/base/mem.h"
#include "jobmanager/rest/rest_request.h"

#include <jansson.h>

/* From the Java Object Serialization Specification, chapter 6. */
enum {
    TC_NULL = 0x70,
    TC_CLASSDESC = 0x72,
    TC_OBJECT = 0x73,
    TC_STRING = 0x74,
    TC_ENDBLOCKDATA = 0x78,
    SC_SERIALIZABLE = 0x02,
    UTF_BYTES_MAX = 65535,
};

static void put_big_endian(struct weir_buf *out, uint64_t value, int bytes)
{
    while (bytes-- > 0) {
        weir_buf_put_u8(out, (uint8_t)(value >> (8 * bytes)));
    }
}

static void put_surrogate(struct weir_buf *out, uint32_t unit)
{
    put_big_endian(out, 0xed8080 | (unit & 0xfc0) << 2 | (unit & 0x3f), 3);
}

/* Java writes a character beyond U+FFFF as two surrogates. text is UTF-8; what does not fit is cut off. */
static void put_utf(struct weir_buf *out, const char *text)
{
    struct weir_buf utf = {0};
    for (const uint8_t *c = (const uint8_t *)text; *c != '\0' && utf.len + 6 <= UTF_BYTES_MAX;) {
        size_t bytes = *c >= 0xf0 ? 4 : *c >= 0xe0 ? 3 : *c >= 0x80 ? 2 : 1;
        if (bytes == 4) {
            uint32_t beyond = ((c[0] & 7u) << 18 | (c[1] & 63u) << 12 | (c[2] & 63u) << 6 | (c[3] & 63u)) - 0x10000;
            put_surrogate(&utf, 0xd800 + (beyond >> 10));
            put_surrogate(&utf, 0xdc00 + (beyond & 0x3ff));
        } else {
            weir_buf_put(&utf, c, bytes);
        }
        c += bytes;
    }
    put_big_endian(out, utf.len, 2);
    weir_buf_put_slice(out, weir_buf_slice(&utf));
    weir_buf_fini(&utf);
}

static void put_string(struct weir_buf *out, const char *text)
{
    weir_buf_put_u8(out, TC_STRING);
    put_utf(out, text);
}

/* All fields are strings. Those of the class that are not named here become null in the reader. */
static void put_class(struct weir_buf *out, const char *name, int64_t serial_version, const char *const *fields, uint32_t nfields)
{
    weir_buf_put_u8(out, TC_CLASSDESC);
    put_utf(out, name);
    put_big_endian(out, (uint64_t)serial_version, 8);
    weir_buf_put_u8(out, SC_SERIALIZABLE);
    put_big_endian(out, nfields, 2);
    for (uint32_t i = 0; i < nfields; i++) {
        weir_buf_put_u8(out, 'L');
        put_utf(out, fields[i]);
        put_string(out, "Ljava/lang/String;");
    }
    weir_buf_put_u8(out, TC_ENDBLOCKDATA);
}

static void put_object(struct weir_buf *out, const char *class_name, const char *text)
{
    static const char *const own_fields[] = {"fullStringifiedStackTrace", "originalErrorClassName"};
    static const char *const inherited_fields[] = {"detailMessage"};
    put_big_endian(out, 0xaced0005, 4); /* the magic number and the version */
    weir_buf_put_u8(out, TC_OBJECT);
    put_class(out, "org.apache.flink.util.SerializedThrowable", INT64_C(7284183123441947635), own_fields, 2);
    put_class(out, "java.lang.Exception", INT64_C(-3387516993124229948), NULL, 0);
    put_class(out, "java.lang.Throwable", INT64_C(-3042686055658047285), inherited_fields, 1);
    weir_buf_put_u8(out, TC_NULL);
    put_string(out, text); /* the values of the base class come first */
    put_string(out, text);
    put_string(out, class_name);
}

json_t *weir_rest_throwable(const char *class_name, const char *text)
{
    json_t *valid_text = weir_rest_text(weir_slice_str(text));
    struct weir_buf object = {0};
    put_object(&object, class_name, json_string_value(valid_text));
    uint8_t *base64 = weir_malloc((object.len / 3 + 1) * 4);
    size_t len = (size_t)(weir_base64_write(base64, weir_buf_slice(&object)) - base64);
    json_t *throwable = json_pack("{s:s, s:o, s:s%}", "class", class_name, "stack-trace", valid_text,
                                  "serialized-throwable", (const char *)base64, len);
    weir_free(base64);
    weir_buf_fini(&object);
    return throwable;
}
