/*
 * What the annotation `dict` on a Python function's parameter means in a job. Hosts before 0.14.0
 * ignored it, and later ones convert the argument. A job parameter tells the host which to do, so an
 * older job and all its successors keep their results. Pure.
 */
#ifndef WEIR_COMMON_PLAN_DICT_ANNOTATION_H
#define WEIR_COMMON_PLAN_DICT_ANNOTATION_H

#include "common/plan/jobgraph.h"

#define WEIR_DICT_PARAMETER "weir.python.dict"
#define WEIR_DICT_IGNORE "ignore"
#define WEIR_DICT_CONVERT "convert"

/* True if the job lacks the parameter, but ignores the annotation because of its level. */
bool weir_dict_annotation_is_ignored_by_level(const struct weir_jobgraph *graph);

/* Appends the parameter to a stored plan that is about to be submitted again, at another level. */
void weir_dict_annotation_pin(struct weir_jobgraph *graph);

/* Appends the parameter if the job lacks it, and takes the state of one that ignores the annotation. */
void weir_dict_annotation_inherit(struct weir_jobgraph *graph, const struct weir_jobgraph *earlier);

/* The number of the job's parameters, without one that may have been appended. */
uint32_t weir_dict_annotation_own_parameters(const struct weir_job_settings *settings);

#endif
