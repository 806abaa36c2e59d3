#include "jobmanager/rest/rest_text.h"

#include "common/base/mem.h"

#include <jansson.h>

json_t *weir_rest_text(struct weir_slice bytes)
{
    size_t len = bytes.len;
    const char *text = len > 0 ? (const char *)bytes.data : "";
    json_t *string = json_stringn(text, len);
    if (string != NULL) {
        return string;
    }
    char *ascii = weir_strndup(text, len); /* not UTF-8 */
    for (size_t i = 0; i < len; i++) {
        ascii[i] = (unsigned char)ascii[i] < 0x80 ? ascii[i] : '?';
    }
    string = json_stringn(ascii, len);
    weir_free(ascii);
    return string;
}
