/*
 * weir check: lists what stands in the way of scripts. The client has no planner, so it becomes the
 * program weir-local, where client/embedded/local_check.c does the work.
 */
#include "client/commands.h"
#include "client/flink/flink_launch.h"
#include "client/local/local_cluster.h"

const struct weir_command weir_cmd_check = {
    .name = "check",
    .operands = "FILE... [--local] [-p N]",
    .help = "check scripts for errors without running them",
    .details = "Plans SQL scripts and job files, and lists all their problems and warnings. It\n"
               "runs nothing, needs no cluster and contacts no server. The exit code is 1 if a\n"
               "file has a problem.\n"
               "\n"
               "Each file is a separate script, but the definitions in a file without a query\n"
               "also apply to the files after it. Planning assumes an empty stored catalog and\n"
               "the settings given with -D. With --local, paths may be relative, and the\n"
               "columns of local files are inferred.\n"
               "\n"
               "A Flink program runs up to its first job, which is then checked. None of its\n"
               "statements is executed, but its functions are loaded.\n",
    .examples = "  weir check jobs/*.sql\n"
                "  weir check --var topic=orders tables.sql query.sql\n",
    .operand = WEIR_OPERAND_FILE,
    .operands_min = 1,
    .operands_max = WEIR_OPTIONS_OPERANDS_MAX - 1,
    .flags = WEIR_FLAGS(&weir_flag_parallelism, &weir_flag_var, &weir_flag_local, &weir_flag_define, &weir_flag_class, &weir_flag_flink),
    .takes_program = true,
    .run = weir_local_hand_over,
};
