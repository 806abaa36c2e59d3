#include "common/sql/sql_print.h"

#include <stdarg.h>

static void put_quoted(struct weir_buf *out, const char *text, char quote)
{
    weir_buf_put(out, &quote, 1);
    for (const char *c = text; *c != '\0'; c++) {
        weir_buf_put(out, c, 1);
        if (*c == quote) {
            weir_buf_put(out, c, 1);
        }
    }
    weir_buf_put(out, &quote, 1);
}

void weir_sql_print(struct weir_buf *out, const char *pattern, ...)
{
    va_list args;
    va_start(args, pattern);
    for (const char *c = pattern; *c != '\0'; c++) {
        if (*c != '%') {
            weir_buf_put(out, c, 1);
        } else if (*++c == 's') {
            weir_buf_put_str(out, va_arg(args, const char *));
        } else {
            put_quoted(out, va_arg(args, const char *), *c == 'n' ? '`' : '\'');
        }
    }
    va_end(args);
}

void weir_sql_print_names(struct weir_buf *out, struct weir_sql_names names)
{
    for (uint32_t i = 0; i < names.count; i++) {
        weir_sql_print(out, "%s%n%s", i == 0 ? "(" : ", ", names.items[i].text, i + 1 == names.count ? ")" : "");
    }
}

void weir_sql_print_origin(struct weir_buf *out, const struct weir_sql_column *column)
{
    if (column->kind == WEIR_SQL_COLUMN_COMPUTED) {
        weir_sql_print(out, "AS %s", column->expr_text);
    } else if (column->kind == WEIR_SQL_COLUMN_METADATA) {
        weir_sql_print(out, column->metadata_key != NULL ? "METADATA FROM %q" : "METADATA", column->metadata_key);
        weir_buf_put_str(out, column->is_virtual ? " VIRTUAL" : "");
    }
}

static void print_column(struct weir_buf *out, const struct weir_sql_column *column)
{
    weir_sql_print(out, "%n ", column->name.text);
    if (column->kind != WEIR_SQL_COLUMN_COMPUTED) {
        weir_type_format(column->type, out);
        weir_buf_put_str(out, column->kind == WEIR_SQL_COLUMN_METADATA ? " " : "");
    }
    weir_sql_print_origin(out, column);
    if (column->comment != NULL) {
        weir_sql_print(out, " COMMENT %q", column->comment);
    }
}

void weir_sql_print_options(struct weir_buf *out, struct weir_sql_options options)
{
    for (uint32_t i = 0; i < options.count; i++) {
        const struct weir_sql_option *option = &options.items[i];
        weir_sql_print(out, "%s\n  %q = %q%s", i == 0 ? " WITH (" : ",", option->key.text, option->value.text,
                       i + 1 == options.count ? "\n)" : "");
    }
}

void weir_sql_print_table(struct weir_buf *out, const struct weir_sql_table *table)
{
    for (uint32_t i = 0; i < table->inputs.count; i++) {
        weir_buf_put_str(out, i == 0 ? "INPUT (\n  " : ",\n  ");
        print_column(out, &table->inputs.items[i]);
    }
    weir_buf_put_str(out, table->inputs.count > 0 ? "\n) OUTPUT " : "");
    for (uint32_t i = 0; i < table->columns.count; i++) {
        weir_buf_put_str(out, i == 0 ? "(\n  " : ",\n  ");
        print_column(out, &table->columns.items[i]);
    }
    if (table->watermark.expr != NULL) {
        weir_sql_print(out, ",\n  WATERMARK FOR %n AS %s", table->watermark.column.text, table->watermark.expr_text);
    }
    if (table->key.columns.count > 0) {
        weir_sql_print(out, table->key.name != NULL ? ",\n  CONSTRAINT %n PRIMARY KEY " : ",\n  PRIMARY KEY ", table->key.name);
        weir_sql_print_names(out, table->key.columns);
        weir_buf_put_str(out, " NOT ENFORCED");
    }
    weir_sql_print(out, table->comment != NULL ? "\n) COMMENT %q" : "\n)", table->comment);
    if (table->partitioned_by.count > 0) {
        weir_buf_put_str(out, " PARTITIONED BY ");
        weir_sql_print_names(out, table->partitioned_by);
    }
    weir_sql_print_options(out, table->options);
}
