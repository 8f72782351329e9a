"""A TCP relay in front of a router. It makes a connection fail at a chosen point, and counts what passes."""

import asyncio
import contextlib
from collections.abc import AsyncIterator


class Relay:
    def __init__(self, router: str) -> None:
        self.address = ""
        self.request_bytes = 0
        self.drop_responses = False
        self.cut_after_bytes: int | None = None  # Cuts once, after so many more bytes of responses.
        self.cuts = 0
        self._router = router
        self._writers: set[asyncio.StreamWriter] = set()

    @contextlib.asynccontextmanager
    async def listening(self) -> AsyncIterator["Relay"]:
        server = await asyncio.start_server(self._serve, "127.0.0.1", 0)
        self.address = f"127.0.0.1:{server.sockets[0].getsockname()[1]}"
        try:
            yield self
        finally:
            server.close()
            self.cut()

    def cut(self) -> None:
        """Resets all connections. New ones work normally."""
        self.cuts += 1
        self.drop_responses = False
        self.cut_after_bytes = None
        for writer in self._writers:
            writer.transport.abort()

    async def _serve(self, client_reader: asyncio.StreamReader, client: asyncio.StreamWriter) -> None:
        host, port = self._router.rsplit(":", 1)
        try:
            router_reader, router = await asyncio.open_connection(host, int(port))
        except OSError:
            client.close()
            return
        self._writers |= {client, router}
        await asyncio.gather(self._copy(client_reader, router, responses=False), self._copy(router_reader, client, responses=True))
        self._writers -= {client, router}

    async def _copy(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, responses: bool) -> None:
        with contextlib.suppress(OSError), contextlib.closing(writer):
            while (data := await reader.read(1 << 16)) and not writer.is_closing():
                if not responses:
                    self.request_bytes += len(data)
                elif self.drop_responses:
                    continue
                elif self.cut_after_bytes is not None:
                    self.cut_after_bytes -= len(data)
                    if self.cut_after_bytes < 0:
                        self.cut()
                        return
                writer.write(data)
                await writer.drain()
