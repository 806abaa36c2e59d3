#include "jobmanager/script/script_previews.h"

#include "common/base/mem.h"
#include "common/base/vec.h"
#include "common/plan/preview.h"

/* A preview that stays is still ended when nobody asks for it, or by the person's next one. */
static void oldest_on_cancelled(void *ctx, enum weir_rc rc, const struct weir_error *err)
{
    (void)ctx;
    (void)rc;
    (void)err;
}

struct live_preview {
    char id[WEIR_JOB_ID_TEXT + 1];
    int64_t start_ms;
};

void weir_script_previews_limit(struct weir_jm *jm, const char *user)
{
    struct live_preview *previews = NULL; /* the oldest first */
    size_t count = 0, cap = 0;
    for (uint32_t i = 0; weir_jm_leads(jm) && i < weir_jm_job_count(jm); i++) {
        struct weir_job_view job = {0};
        if (weir_jm_job_live(jm, i)) {
            weir_jm_job_view(jm, i, &job);
        }
        const char *owner = weir_preview_user(job.graph);
        if (owner == NULL || strcmp(owner, user) != 0 || !weir_preview_is_name(job.name, weir_slice_str(job.id)) ||
            (job.state != WEIR_JOB_CREATED && job.state != WEIR_JOB_RUNNING)) {
            continue;
        }
        previews = weir_vec_grow(previews, &cap, sizeof(*previews), count + 1);
        size_t at = count++;
        for (; at > 0 && previews[at - 1].start_ms > job.start_ms; at--) {
            previews[at] = previews[at - 1];
        }
        previews[at] = (struct live_preview){.start_ms = job.start_ms};
        memcpy(previews[at].id, job.id, WEIR_JOB_ID_TEXT);
    }
    for (size_t i = 0; i + WEIR_PREVIEWS_PER_USER_MAX < count; i++) {
        weir_jm_cancel(jm, weir_slice_str(previews[i].id), false, oldest_on_cancelled, NULL);
    }
    weir_free(previews);
}
