"""A story (stored_stories.py) of rows that an at-least-once sink owes."""

import socket

import kit
from stored_stories import END, LOG, ROW, WithWeb, copies, pairs, script


class Owing(WithWeb):
    """The server never answers until the kill. The job is rescaled meanwhile, so its subtasks are in a handover."""

    name = "owing"

    def serve(self, is_new: bool) -> dict[str, str]:
        environment: dict[str, str] = super().serve(is_new)
        silent = self.enter_context(socket.create_server(("127.0.0.1", 0), backlog=128))
        return {**environment, "SILENT_WEB": f"127.0.0.1:{silent.getsockname()[1]}" if is_new else self.server.address}

    def scripts(self) -> dict[str, str]:
        owed = kit.create_table("owed", ROW, {"connector": "http-sink", "url": "http://${env:SILENT_WEB}/rows/owed", "format": "json"})
        return {self.name: script(self.name, [LOG, owed], {"owed": "SELECT k, s FROM log"})}

    def is_ready(self, end: int) -> bool:
        if not any(step["owed"] for step in self.cluster.get(f"/jobs/{self.jobs[0]}/audit")["steps"]):
            return False
        self.weir("rescale", self.jobs[0], "-p", 3)
        return True

    def read(self, output: str) -> list[tuple[int, str]]:
        return sorted(set(pairs(self.call(f"/rows/{output}"))))

    def expected(self) -> dict[str, list[tuple[int, str]]]:
        return {"owed": copies(END)}


STORIES = (Owing,)
