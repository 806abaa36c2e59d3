#include "taskmanager/state/state_seek.h"

#include "taskmanager/state/disk/disk.h"

void weir_state_seek(struct weir_state_walk *walk, uint64_t place)
{
    if (walk->priv.on_disk != NULL) {
        weir_disk_walk_skip_to(walk->priv.on_disk, place);
    } else {
        weir_delta_cursor_skip_to(&walk->priv.cursor, place);
    }
}
