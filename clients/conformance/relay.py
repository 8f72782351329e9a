"""A TCP relay in front of a router. It makes a connection fail at a chosen point, and counts what passes."""

import asyncio
import contextlib
import time
from collections.abc import AsyncIterator

import http2
from checks import sleep_until

MAX_RECORDED_BYTES = 1 << 20  # Of the requests of one connection.


class Relay:
    def __init__(self, router: str) -> None:
        self.address = ""
        self.request_bytes = 0
        self.reachable = True  # Otherwise new connections are closed at once.
        self.drop_requests = False
        self.drop_responses = False
        self.response_bytes_per_second: int | None = None  # For all connections together.
        self.cut_after_bytes: int | None = None  # Cuts once, after so many more bytes of responses.
        self.cuts = 0
        self._router = router
        self._routers: dict[asyncio.StreamWriter, asyncio.StreamWriter] = {}  # By the client's side of each connection.
        self._abandoned: set[asyncio.StreamWriter] = set()
        self._recordings: list[bytearray] = []
        self._link_free_at = 0.0

    @contextlib.asynccontextmanager
    async def listening(self) -> AsyncIterator[Relay]:
        server = await asyncio.start_server(self._serve, "127.0.0.1", 0)
        self.address = f"127.0.0.1:{server.sockets[0].getsockname()[1]}"
        try:
            yield self
        finally:
            server.close()
            self.cut()
            for writer in self._abandoned:
                writer.transport.abort()

    def cut(self) -> None:
        """Resets all connections. New ones work normally."""
        self.cuts += 1
        self.drop_requests = self.drop_responses = False
        self.cut_after_bytes = None
        for writer in {*self._routers, *self._routers.values()} - self._abandoned:
            writer.transport.abort()

    def fail_over(self, router: str) -> None:
        """Makes the client reconnect, to another router. The previous router does not learn that the client has left."""
        self._router = router
        self._abandoned.update(self._routers.values())
        self.cut()

    def request_with(self, text: str) -> bytes:
        """Returns the client's first gRPC message that contains `text`, even if it was dropped. It is empty if there is none."""
        return next((message for recording in self._recordings for message in http2.requests(bytes(recording))
                     if text.encode() in message), b"")

    async def _serve(self, client_reader: asyncio.StreamReader, client: asyncio.StreamWriter) -> None:
        host, port = self._router.rsplit(":", 1)
        try:
            router_reader, router = await asyncio.open_connection(host, int(port))
        except OSError:
            client.close()
            return
        self._routers[client] = router
        if not self.reachable:
            self.cut()
        await asyncio.gather(self._copy_requests(client_reader, router), self._copy_responses(router_reader, client))
        del self._routers[client]

    async def _copy_requests(self, client: asyncio.StreamReader, router: asyncio.StreamWriter) -> None:
        self._recordings.append(recording := bytearray())
        with contextlib.suppress(OSError):
            while (data := await client.read(1 << 16)) and not router.is_closing():
                self.request_bytes += len(data)
                if len(recording) < MAX_RECORDED_BYTES:
                    recording += data
                if not self.drop_requests:
                    router.write(data)
                    await router.drain()
        if router not in self._abandoned:
            router.close()

    async def _copy_responses(self, router: asyncio.StreamReader, client: asyncio.StreamWriter) -> None:
        with contextlib.suppress(OSError), contextlib.closing(client):
            while (data := await router.read(1 << 14 if self.response_bytes_per_second else 1 << 16)) and not client.is_closing():
                if self.drop_responses:
                    continue
                if self.cut_after_bytes is not None:
                    self.cut_after_bytes -= len(data)
                    if self.cut_after_bytes < 0:
                        self.cut()
                        return
                client.write(data)
                await client.drain()
                if self.response_bytes_per_second:
                    # The link makes up for a late wake-up, so that a busy machine does not lower its rate.
                    self._link_free_at = max(self._link_free_at, time.monotonic() - 2) + len(data) / self.response_bytes_per_second
                    await sleep_until(self._link_free_at)
