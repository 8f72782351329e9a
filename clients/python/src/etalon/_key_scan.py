"""A scan of one sharding key whose pages are calls on a Batch stream. It never waits: `Client` and `AsyncClient` do that."""

import math
import time

from . import _messages
from ._generated import store_pb2 as pb
from ._operations import Single, checked_size
from ._retry import Retry
from ._routers import Routers
from ._types import Page


class KeyScan:
    """Reads up to `limit` records within `seconds`. With `patience`, that many seconds are allowed for each page instead."""

    def __init__(self, routers: Routers, request: pb.ScanPageRequest, limit: int | None, seconds: float, patience: float | None) -> None:
        self.finished = False
        self._routers = routers
        self._request = request
        self._left = limit or math.inf
        self._deadline = time.monotonic() + seconds
        self._patience = patience

    def next_page(self) -> Single:
        request = pb.Request(scan_page=self._request)
        request.scan_page.limit = int(min(self._request.limit, self._left))
        deadline = self._deadline if self._patience is None else time.monotonic() + self._patience
        return Single(self._routers, Retry(deadline), request, checked_size(request))

    def accept(self, response: pb.Response) -> Page:
        """The page can be empty before the end, if the shard has skipped many expired records."""
        page = _messages.page_of(self._request, response.scan_page)
        self._request.page_token = page.next_token or ""
        self._left -= len(page.records)
        self.finished = page.next_token is None or self._left <= 0
        return page
