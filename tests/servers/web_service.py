"""A web service that keeps rows, honours Idempotency-Key, and loses nothing when it is killed.

    POST /rows/NAME        stores a JSON array of rows, once for each key
    GET  /rows/NAME[?k=K]  all rows, or those with that k
    POST /refuse/NAME      from now on, a request that has a row with this k gets 422

Arguments: a folder and a port.
"""

import collections
import http.server
import json
import sys
import threading
import urllib.parse


class Store:
    def __init__(self, journal):
        self.lock = threading.Lock()
        self.rows = collections.defaultdict(list)
        self.bodies = {}  # by key
        self.refused = {}
        self.journal = journal
        journal.seek(0)
        whole = [line for line in journal if line.endswith(b"\n")]
        journal.truncate(sum(map(len, whole)))
        for line in whole:
            self.apply(*json.loads(line))

    def apply(self, name, key, body):
        self.bodies[key] = body
        self.rows[name] += json.loads(body, parse_float=str)  # keeps all digits

    def post(self, name, key, body):
        if key is not None and key in self.bodies:
            return (200, "known") if self.bodies[key] == body else (418, "the same key with other rows")
        if any(row["k"] == self.refused.get(name) for row in json.loads(body)):
            return 422, "one of the rows is not welcome"
        self.journal.write(json.dumps([name, key, body]).encode() + b"\n")
        self.journal.flush()
        self.apply(name, key, body)
        return 201, "stored"


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def route(self, store, body):
        url = urllib.parse.urlsplit(self.path)
        kind, _, name = url.path[1:].partition("/")
        if "Authorization" in self.headers:
            return 503, f"cannot check {self.headers['Authorization']}"
        if kind == "refuse":
            store.refused[name] = json.loads(body)
            return 200, "noted"
        if kind != "rows":
            return 404, "no such path"
        if self.command == "POST":
            return store.post(name, self.headers["Idempotency-Key"], body)
        return 200, [row for row in store.rows[name] if url.query in ("", f"k={row['k']}")]

    def answer(self):
        length = int(self.headers["Content-Length"] or 0)
        body = self.rfile.read(length)
        if len(body) < length:  # the sender has died
            return
        with self.server.store.lock:
            status, value = self.route(self.server.store, body.decode())
        text = json.dumps(value).encode()
        self.send_response_only(status)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    do_GET = do_POST = answer


class Service(http.server.ThreadingHTTPServer):
    request_queue_size = 256


with open(f"{sys.argv[1]}/journal", "a+b") as file, Service(("127.0.0.1", int(sys.argv[2])), Handler) as service:
    service.store = Store(file)
    service.serve_forever()
