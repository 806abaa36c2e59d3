/*
 * The folder of --state. It has the cluster log and the checkpoints of one command, and a record of
 * that command. A later run sends the same requests with the same ids, so the JobManager starts no
 * job twice (SCRIPT-3). Calls block on the disk.
 *
 * [STATEDIR-1] One command at a time uses the folder. The client holds the file "weir.lock", so a
 *     second command is refused at once. Client and weir-local both hold the folder itself, so the
 *     next command waits until the weir-local of a killed client has ended.
 * [STATEDIR-2] The record is durable before anything runs. Without it the folder's content counts
 *     for nothing, and the next command removes that content.
 * [STATEDIR-3] Another command is refused before any job goes on. So is a folder that has been moved
 *     or copied, since the log names its files by their paths.
 */
#ifndef WEIR_CLIENT_LOCAL_STATE_FOLDER_H
#define WEIR_CLIENT_LOCAL_STATE_FOLDER_H

#include "client/submission.h"

/* The names within the folder. */
#define WEIR_STATE_RECORD "command"
#define WEIR_STATE_LOG "jobmanager"
#define WEIR_STATE_CHECKPOINTS "checkpoints"

struct weir_state_folder {
    char *path;                           /* absolute; NULL while there is none */
    char *base_dir;                       /* the working directory of the command's first run */
    char id[WEIR_SUBMISSION_ID_TEXT + 1]; /* random, and the same for each run */
    bool is_resumed;
    int fd, lock_fd;
};

/* Makes the folder, or takes it up. command: all that makes the command the same as before. The
 * folder needs close after an error too. EXISTS: it is in use, or not of this command. IO, CORRUPT. */
enum weir_rc weir_state_folder_open(struct weir_state_folder *folder, const char *path, struct weir_slice command, const char *working_dir,
                                    struct weir_error *err) WEIR_CHECKED;
void weir_state_folder_close(struct weir_state_folder *folder); /* accepts {0} */

/* True if this command has made the folder. It takes no lock, and leaves errors to open. */
bool weir_state_folder_has_command(const char *path, struct weir_slice command);

#endif
