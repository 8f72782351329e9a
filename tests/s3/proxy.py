#!/usr/bin/env python3
"""Makes the S3 server of the tests behave like other stores: proxy.py HOST:PORT DIR

It listens on a free port of the server's HOST, and prints that port. A behavior is on while DIR has a file of its name:

  alter-accept-encoding  appends to that header, as Google's front end does, which breaks a signature that covers it
  reject-acl             rejects an ACL, as a bucket of another AWS account does if its ACLs are disabled
  outage                 responds to everything with 503
  read-only              denies writes and deletions
  gather-deletes         denies deletions unless 16 are in flight at once
"""

import contextlib
import http.client
import http.server
import sys
import threading
from pathlib import Path

DELETIONS = threading.Barrier(16, timeout=20)


def enabled(behavior: str) -> bool:
    return Path(sys.argv[2], behavior).exists()


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def rejection(self) -> tuple[int, str] | None:
        if enabled("outage"):
            return 503, "SlowDown"
        if enabled("reject-acl") and self.headers["x-amz-acl"] not in (None, "bucket-owner-full-control"):
            return 400, "AccessControlListNotSupported"
        if enabled("read-only") and self.command not in ("GET", "HEAD"):
            return 403, "AccessDenied"
        if enabled("gather-deletes") and self.command == "DELETE":
            try:
                DELETIONS.wait()
            except threading.BrokenBarrierError:
                return 403, "AccessDenied"
        return None

    def respond(self, status: int, headers: list[tuple[str, str]], body: bytes) -> None:
        self.send_response_only(status)
        for name, value in headers:
            if name.lower() not in ("connection", "transfer-encoding"):
                self.send_header(name, value)
        self.send_header("Connection", "close")
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)

    def forward(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", "0")))
        if rejected := self.rejection():
            status, code = rejected
            self.respond(status, [], f"<Error><Code>{code}</Code><Message>imitated</Message></Error>".encode())
            return
        # The Host header stays as it is, because it is signed.
        headers = {name.lower(): value for name, value in self.headers.items()}
        if enabled("alter-accept-encoding"):
            headers["accept-encoding"] = headers.get("accept-encoding", "identity") + ",gzip(gfe)"
        with contextlib.closing(http.client.HTTPConnection(sys.argv[1], timeout=60)) as upstream:
            upstream.request(self.command, self.path, body or None, headers)
            response = upstream.getresponse()
            self.respond(response.status, response.getheaders(), response.read())

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = forward


class Server(http.server.ThreadingHTTPServer):
    request_queue_size = 256

    def server_bind(self) -> None:
        # The base class would also look up the name of the address.
        self.socket.bind(self.server_address)


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    with Server((sys.argv[1].rpartition(":")[0], 0), Handler) as server:
        print(server.socket.getsockname()[1], flush=True)
        server.serve_forever()
