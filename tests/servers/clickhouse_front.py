"""ClickHouse's HTTP interface in front of its real engine, which chdb-core has as a library.

Tables, formats, settings and errors are the engine's. HTTP and the login are ours, and there are no
replicas. The only privileges are those of the user `narrow` on the database `system`.
A statement is the body, or the parameter `query` if the body has rows."""

import base64
import http.server
import importlib
import pathlib
import re
import sys
import threading
import urllib.parse

ENGINE = importlib.import_module("chdb.session").Session("data")
LOCK = threading.Lock()
LOGIN = "Basic " + base64.b64encode(b"weir:weir").decode()
NARROW_LOGIN = "Basic " + base64.b64encode(b"narrow:weir").decode()
OPEN_TO_ALL = {b"columns", b"databases", b"settings", b"tables"}


def run(parameters: dict[str, str], body: bytes) -> bytes:
    parameters.pop("wait_end_of_query", None)
    sql = parameters.pop("query", None)
    with LOCK:
        if sql is None:
            sql = body.decode()
        else:
            pathlib.Path("body").write_bytes(body)
            head, form = sql.rsplit(" FORMAT ", 1)
            settings = ", ".join(f"{name} = '{value}'" for name, value in parameters.items())
            sql = f"{head} FROM INFILE 'body' {settings and 'SETTINGS ' + settings} FORMAT {form}"
        return bytes(ENGINE.query(sql, "TabSeparated").bytes())


class Front(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_POST(self) -> None:
        length = int(self.headers.get("Content-Length", 0))
        body = self.rfile.read(length)
        if len(body) < length:
            return
        if self.headers.get("Authorization") == NARROW_LOGIN and set(re.findall(rb"\bsystem\.(\w+)", body)) - OPEN_TO_ALL:
            status, answer = 500, b"Code: 497. DB::Exception: Not enough privileges. (ACCESS_DENIED)"
        elif self.headers.get("Authorization") not in (LOGIN, NARROW_LOGIN):
            status, answer = 403, b"Code: 516. DB::Exception: Authentication failed. (AUTHENTICATION_FAILED)"
        else:
            try:
                status, answer = 200, run(dict(urllib.parse.parse_qsl(urllib.parse.urlparse(self.path).query)), body)
            except RuntimeError as error:
                status, answer = 500, str(error).encode(errors="replace")
        self.send_response(status)
        self.send_header("Content-Length", str(len(answer)))
        self.end_headers()
        self.wfile.write(answer)

    def log_message(self, *_: object) -> None:
        pass


http.server.ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1])), Front).serve_forever()
