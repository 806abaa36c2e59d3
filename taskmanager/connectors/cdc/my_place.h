/*
 * A place in the files of one server's binary log. Unlike a set of GTIDs, it means nothing on another
 * server, or after the log was reset. Pure.
 *
 * [MYPLACE-1] A reset log uses the same names again, with lower numbers or in files that were created at
 *     another time. So a place has its file's time, and the reader compares it whenever a file is opened.
 * [MYPLACE-2] A server that is asked by GTIDs may begin behind the place's file. The reader then asks for
 *     that file too. If it was purged, all GTIDs that were read from it must have been purged with it.
 * [MYPLACE-3] MySQL does not disconnect a reader when its log is reset. The reader waits at the end of the deleted
 *     file, and later continues with the new log's file of the next number. So it reconnects if the log ends
 *     before its place, and treats a file that its predecessor has not announced as in MYPLACE-2.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_CDC_MY_PLACE_H
#define WEIR_TASKMANAGER_CONNECTORS_CDC_MY_PLACE_H

#include "common/base/buf.h"

enum { WEIR_MY_FILE_BYTES_MAX = 255, WEIR_MY_FIRST_OFFSET = 4 };

/* {0} is no place. */
struct weir_my_place {
    char file[WEIR_MY_FILE_BYTES_MAX + 1]; /* such as binlog.000007 */
    uint64_t offset;
    uint32_t created_s; /* the time of the file's first event; 0: not known yet */
};

/* Makes it the beginning of a file. False if the name is none. */
bool weir__my_place_init(struct weir_my_place *place, struct weir_slice file);

void weir__my_place_encode(const struct weir_my_place *place, struct weir_buf *out);
void weir__my_place_decode(struct weir_reader *reader, struct weir_my_place *place);

/* True if the place is at or behind the goal, which lies in the same log. */
bool weir__my_place_has_passed(const struct weir_my_place *place, const struct weir_my_place *goal);

/* The end of the event that follows an offset. The log has only its lower 32 bits. */
uint64_t weir__my_offset_behind(uint64_t offset, uint32_t end_offset);

/* (MYPLACE-1) True if a reader at the place cannot have come to this file within the same log. */
bool weir__my_place_contradicts(const struct weir_my_place *place, const struct weir_my_place *opened);

#endif
