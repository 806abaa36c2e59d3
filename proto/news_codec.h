/* The news of a checkpoint (common/plan/ckpt_news.h) as books.proto's News. Pure; any thread. */
#ifndef WEIR_PROTO_NEWS_CODEC_H
#define WEIR_PROTO_NEWS_CODEC_H

#include "common/base/buf.h"
#include "common/base/error.h"
#include "common/plan/ckpt_news.h"

/* Empty news take no bytes. */
void weir_news_encode(const struct weir_news *news, struct weir_buf *out);

/* *out_news is the caller's to finish, and empty after an error. CORRUPT, LIMIT. */
enum weir_rc weir_news_decode(struct weir_slice bytes, struct weir_news *out_news, struct weir_error *err) WEIR_CHECKED;

#endif
