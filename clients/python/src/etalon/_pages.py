"""Reads a server stream on a thread of its own, so that its consumer can time out or be a coroutine."""

import queue
import threading
from collections.abc import Callable, Iterator
from typing import Generic, Protocol, TypeVar

import grpc

from ._attempt import Done, Failure, unavailable

Page_co = TypeVar("Page_co", covariant=True)
Page = TypeVar("Page")


class ServerStream(Protocol[Page_co]):
    def __iter__(self) -> Iterator[Page_co]: ...
    def cancel(self) -> bool: ...


class PageReader(Generic[Page]):
    """Reads a page only on demand, so gRPC's flow control slows the router down to the consumer."""

    def __init__(self, stream: ServerStream[Page], address: str, failure_of: Callable[[grpc.RpcError], Failure]) -> None:
        self._stream = stream
        self._address = address
        self._failure_of = failure_of
        self._demand: queue.SimpleQueue[Done[Page] | None] = queue.SimpleQueue()
        threading.Thread(target=self._run, name=f"etalon pages {address}", daemon=True).start()

    def read(self, done: Done[Page]) -> None:
        """Requests the next page. The caller knows the last page by its content, so the end of the stream is a failure."""
        self._demand.put(done)

    def withdraw(self) -> bool:
        self._stream.cancel()
        self._demand.put(None)
        return True

    def _run(self) -> None:
        pages = iter(self._stream)
        while done := self._demand.get():
            try:
                done(next(pages))
            except StopIteration:
                done(unavailable(f"{self._address} ended the stream before its last page", lost=True))
            except grpc.RpcError as error:
                done(self._failure_of(error))
