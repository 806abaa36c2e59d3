/* As much of XML as the answers of S3 need: elements without attributes, found by name. Pure. */
#ifndef WEIR_COMMON_STORE_S3_XML_H
#define WEIR_COMMON_STORE_S3_XML_H

#include "common/base/arena.h"

/* Finds the content of the next element of that name, and moves `rest` behind the element. */
bool weir__s3_xml_next(struct weir_slice *rest, const char *name, struct weir_slice *out_content);

/* The text of the first element of that name; "" if there is none, or if it is not well-formed. */
const char *weir__s3_xml_text(struct weir_slice xml, const char *name, struct weir_arena *arena);

#endif
