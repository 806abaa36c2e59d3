/*
 * The formats "grok" and "regex": each column is the pattern's field of the same name
 * (common/expr/grok.h). A field that took no part in the match is NULL. So is one that is empty or
 * "-", unless its column is a string. Neither format can write.
 */
#ifndef WEIR_TASKMANAGER_FORMATS_FMT_GROK_H
#define WEIR_TASKMANAGER_FORMATS_FMT_GROK_H

#include "taskmanager/formats/format.h"

extern const struct weir_format weir__fmt_grok;
extern const struct weir_format weir__fmt_regex;

#endif
