"""The model behind HTTP: POST /score takes {"speed": ..., "rpm": ..., ...} or a list of such, and gives {"fault": probability} or a list.

Environment: MODEL, the path of engine.onnx. What is wrong with a request is answered 400 and named.
"""
import json
import os

import numpy as np
import onnxruntime

COLUMNS = ["speed", "rpm", "coolant", "oil_pressure", "vibration"]

options = onnxruntime.SessionOptions()
options.intra_op_num_threads = options.inter_op_num_threads = 1
session = onnxruntime.InferenceSession(os.environ["MODEL"], options)
name = session.get_inputs()[0].name


def score(body):
    asked = json.loads(body)
    records = asked if isinstance(asked, list) else [asked]
    if not records:
        return []
    values = np.array([[record[column] for column in COLUMNS] for record in records], dtype=np.float32)
    faults = [{"fault": round(float(p), 6)} for p in session.run(None, {name: values})[1][:, 1]]
    return faults if isinstance(asked, list) else faults[0]


async def answer(send, status, value):
    body = json.dumps(value).encode()
    headers = [(b"content-type", b"application/json"), (b"content-length", str(len(body)).encode())]
    await send({"type": "http.response.start", "status": status, "headers": headers})
    await send({"type": "http.response.body", "body": body})


async def app(scope, receive, send):
    if scope["type"] != "http":
        return
    if (scope["method"], scope["path"]) == ("GET", "/health"):
        return await answer(send, 200, {"model": os.environ["MODEL"]})
    if (scope["method"], scope["path"]) != ("POST", "/score"):
        return await answer(send, 404, {"error": "POST /score or GET /health"})
    body, more = b"", True
    while more:
        part = await receive()
        body, more = body + part.get("body", b""), part.get("more_body", False)
    try:
        value = score(body)
    except (ValueError, KeyError, TypeError) as problem:
        return await answer(send, 400, {"error": f"{type(problem).__name__}: {problem}"})
    await answer(send, 200, value)
