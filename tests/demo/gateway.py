"""Publishes the vehicles' readings by MQTT 3.1.1 with QoS 1, as many at once as are due.

libmosquitto makes several system calls for each message, and on a busy machine falls ever further behind.
"""

import fcntl
import socket
import time

CONNECT = b"\x10\x13\x00\x04MQTT\x04\x02\x00\x00\x00\x07gateway"  # a clean session without keep-alive
CONNACK = b"\x20\x02\x00\x00"
BATCH_BYTES = 1 << 18


def publish_packet(packet_id, reading):
    """A reading begins with {"vehicle":"NAME", even a broken one."""
    topic = b"engines/" + reading.split(b'"', 4)[3] + b"/telemetry"
    body = len(topic).to_bytes(2) + topic + packet_id.to_bytes(2) + reading
    high, low = divmod(len(body), 128)
    return bytes([0x32, low | 0x80, high] if high else [0x32, low]) + body


def exchange(broker, request, answer):
    broker.sendall(request)
    if broker.recv(len(answer), socket.MSG_WAITALL) != answer:
        raise ConnectionError


def batches_of(pipe):
    """All whole lines that have arrived. After a readline, read1 would give only the rest of its small buffer."""
    rest = b""
    while data := pipe.read1(BATCH_BYTES):
        whole, newline, rest = (rest + data).rpartition(b"\n")
        if newline:
            yield whole + newline


def publish(lines, port, goes_on):
    """Reads a pipe until it ends. What a lost connection leaves unacknowledged is sent again, in order."""
    fcntl.fcntl(lines, fcntl.F_SETPIPE_SZ, BATCH_BYTES)
    batches, unsent = batches_of(lines), b""
    while goes_on():
        try:
            with socket.create_connection(("127.0.0.1", port)) as broker:
                exchange(broker, CONNECT, CONNACK)
                while unsent := unsent or next(batches, b""):
                    readings = list(enumerate(unsent.split(b"\n")[:-1], 1))
                    exchange(broker, b"".join(publish_packet(*reading) for reading in readings),
                             b"".join(b"\x40\x02" + packet_id.to_bytes(2) for packet_id, _ in readings))
                    unsent = b""
                return
        except ConnectionError:
            time.sleep(0.2)
