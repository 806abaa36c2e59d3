/* Tells by its name whether an option, HTTP header or URL parameter holds a secret (secret_names.def). Pure. */
#ifndef WEIR_COMMON_BASE_SECRET_NAMES_H
#define WEIR_COMMON_BASE_SECRET_NAMES_H

#include "common/base/slice.h"

enum weir_secret_handling {
    WEIR_NAME_HIDDEN = 1,        /* the value is left out of kept texts and messages */
    WEIR_NAME_STORED = 2,        /* the value is a password, which the cluster stores and replaces by a reference */
    WEIR_NAME_REFUSED = 4,       /* the stored catalog refuses the value unless it has a reference */
    WEIR_NAME_IN_URL = 8,        /* as a URL's parameter, it is suspected to be a secret */
    WEIR_NAME_IN_TEXT = 16,      /* it names a secret even within free text */
    WEIR_NAME_IN_PARAMETER = 32, /* as a job parameter, it is suspected to be a secret */
};

/* An option for an HTTP header is HIDDEN unless the header is known to be harmless. */
bool weir_secret_name_is(struct weir_slice name, enum weir_secret_handling handling);

/* Returns the first place in a line of source code that may be part of a secret's name, or NULL. Programs name their
 * variables freely, so this matches more than weir_secret_name_is. */
const char *weir_secret_name_find_in_code(const char *line);

#endif
