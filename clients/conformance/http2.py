"""As much of gRPC over HTTP/2 as a proxy needs to take a request from one connection and deliver it on another."""

import asyncio
import collections
import contextlib
from collections.abc import Iterator
from typing import NamedTuple

from checks import WAIT_SECONDS

PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
FRAME_HEADER_BYTES, MESSAGE_HEADER_BYTES = 9, 5
DATA, HEADERS, SETTINGS = 0, 1, 4
END_STREAM, END_HEADERS = 1, 4


class Frame(NamedTuple):
    kind: int
    flags: int
    stream: int
    payload: bytes

    def encode(self) -> bytes:
        return len(self.payload).to_bytes(3) + bytes([self.kind, self.flags]) + self.stream.to_bytes(4) + self.payload


def _frames(data: bytes) -> Iterator[Frame]:
    while len(data) >= (end := FRAME_HEADER_BYTES + int.from_bytes(data[:3])):
        yield Frame(data[3], data[4], int.from_bytes(data[5:FRAME_HEADER_BYTES]), data[FRAME_HEADER_BYTES:end])
        data = data[end:]


def _messages(data: bytes) -> Iterator[bytes]:
    streams: dict[int, bytes] = collections.defaultdict(bytes)
    for frame in _frames(data):
        if frame.kind == DATA:
            streams[frame.stream] += frame.payload
    for body in streams.values():
        start = 0
        while len(body) >= (end := start + MESSAGE_HEADER_BYTES + int.from_bytes(body[start + 1:start + MESSAGE_HEADER_BYTES])):
            yield body[start:end]
            start = end


def requests(connection: bytes) -> Iterator[bytes]:
    """Yields the complete gRPC messages, with their length prefix, among the first bytes that a client sent on a connection."""
    return _messages(connection[len(PREFACE):])


def _field(number: int, payload: bytes) -> bytes:
    """Encodes a Protobuf field with up to 16 KiB. A length may take two bytes even if one would do."""
    return bytes([number << 3 | 2, len(payload) & 0x7F | 0x80, len(payload) >> 7]) + payload


def as_batch(call_field: int, request: bytes) -> bytes:
    """Puts the message of a unary call into this field of a BatchRequest's only Request, so that its error arrives in a message."""
    batch = _field(1, _field(call_field, request[MESSAGE_HEADER_BYTES:]))
    return len(batch).to_bytes(MESSAGE_HEADER_BYTES) + batch


async def deliver(router: str, method: str, request: bytes) -> bytes | None:
    """Sends a message of up to 16 KiB to a method of Store. Returns the responses, up to 64 KiB, or None if the connection fails."""
    headers = {":method": "POST", ":scheme": "http", ":path": f"/etalon.api.v1.Store/{method}", ":authority": router,
               "content-type": "application/grpc", "te": "trailers"}
    literals = b"".join(b"\0%c%b%c%b" % (len(name), name.encode(), len(value), value.encode()) for name, value in headers.items())
    frames = (Frame(SETTINGS, 0, 0, b""), Frame(HEADERS, END_HEADERS, 1, literals), Frame(DATA, END_STREAM, 1, request))
    host, port = router.rsplit(":", 1)
    with contextlib.suppress(OSError):
        async with asyncio.timeout(WAIT_SECONDS):
            reader, writer = await asyncio.open_connection(host, int(port))
            with contextlib.closing(writer):
                writer.write(PREFACE + b"".join(frame.encode() for frame in frames))
                received = b""
                while data := await reader.read(1 << 16):
                    received += data
                    if any(frame.kind == HEADERS and frame.flags & END_STREAM for frame in _frames(received)):
                        return b"".join(_messages(received))
    return None
