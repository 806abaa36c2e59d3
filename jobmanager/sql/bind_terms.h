/*
 * The expressions of DEFINE and MEASURES. They read a match only through *terms*, such as A.price,
 * LAST(A.price, 1) or SUM(B.price) (common/plan/spec_recognize.h). A bound expression has the terms
 * that it has gathered as its columns.
 */
#ifndef WEIR_JOBMANAGER_SQL_BIND_TERMS_H
#define WEIR_JOBMANAGER_SQL_BIND_TERMS_H

#include "common/plan/spec_recognize.h"
#include "jobmanager/sql/scope.h"

struct weir_term_scope {
    struct weir_scope *input;            /* has the rows and their names, and sees no outer query */
    struct weir_recognize_spec *pattern; /* with its variables; MATCH_ROWTIME sets has_time */
    const struct weir_expr *time;        /* the input's column that the rows are ordered by first */
    bool is_measure;
    uint32_t defined; /* unless is_measure: the variable whose condition is bound */
    WEIR_SQL_LIST(weir_term_list, struct weir_pattern_term) terms;
};

/* NULL after a problem. */
const struct weir_expr *weir__bind_terms(struct weir_term_scope *scope, const struct weir_expr *written);

/* The variable's place in the pattern, or WEIR_NOWHERE. */
uint32_t weir__pattern_find(const struct weir_recognize_spec *pattern, const char *name);

#endif
