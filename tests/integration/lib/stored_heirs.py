"""A story (stored_stories.py) of sink logs that a rescaling has handed on."""

import kit
from stored_stories import END, LOG, ONCE, ROW, WithWeb, copies, pairs, script


class Heirs(WithWeb):
    """Requests that have been owed since before the job got its present parallelism."""

    name = "heirs"

    def scripts(self) -> dict[str, str]:
        owed = kit.create_table("owed", ROW, {"connector": "http-sink", "url": "http://${env:DOWN_WEB}/rows/owed", "format": "json", **ONCE})
        return {"heirs": script("heirs", [LOG, owed], {"owed": "SELECT k, s FROM log"})}

    def is_ready(self, end: int) -> bool:
        if self.rows_read("log") != [end]:
            return False
        self.weir("rescale", self.jobs[0], "-p", 3)
        return True

    def read(self, output: str) -> list[tuple[int, str]]:
        return list(pairs(self.call(f"/rows/{output}")))

    def expected(self) -> dict[str, list[tuple[int, str]]]:
        return {"owed": copies(END)}


STORIES = (Heirs,)
