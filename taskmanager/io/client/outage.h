/* Tells an outage from a server's refusal, by the codes of client.h. */
#ifndef WEIR_TASKMANAGER_IO_CLIENT_OUTAGE_H
#define WEIR_TASKMANAGER_IO_CLIENT_OUTAGE_H

#include "common/base/error.h"

/* True if a request has failed without the server's verdict on it. */
static inline bool weir_client_is_outage(enum weir_rc rc)
{
    return rc == WEIR_EXTERNAL || rc == WEIR_TIMEOUT || rc == WEIR_CLOSED || rc == WEIR_CANCELED;
}

#endif
