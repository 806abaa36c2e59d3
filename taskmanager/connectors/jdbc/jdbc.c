#include "taskmanager/connectors/jdbc/jdbc.h"

WEIR_CONNECTOR(JDBC) = {
    .fetcher = &weir__jdbc_fetcher,
    .read_back = &weir__jdbc_fetcher,
    .writer = &weir__jdbc_writer,
    .lookup = &weir__jdbc_lookup,
    .query = &weir__jdbc_query,
    .catalog = &weir__jdbc_catalog,
};
