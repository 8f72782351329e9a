"""A small Etalon client with request IDs and retries. docs/reference/router-service.md shows how to generate the stubs."""
# The stubs are generated at run time.
# mypy: disable-error-code="import-not-found"

import base64
import random
import secrets
import time
from collections.abc import Iterable
from pathlib import Path
from typing import cast

import grpc
from etalon.v1 import call_pb2, common_pb2, router_pb2, services_pb2_grpc
from google.protobuf.message import Message

TTL_SECONDS = 60
RETRY_SECONDS = 30  # Retries must end before the request ID expires.
ATTEMPT_SECONDS = 10
RETRYABLE = (grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.DEADLINE_EXCEEDED, grpc.StatusCode.CANCELLED)


class EtalonError(Exception):
    """A failed call. Decide on `status.code` and `status.reason`, never on the message."""

    def __init__(self, status: common_pb2.Status) -> None:
        super().__init__(f"{common_pb2.Reason.Name(status.reason)}: {status.message}")
        self.status = status


def is_retryable(status: common_pb2.Status) -> bool:
    return status.reason == common_pb2.REASON_OVERLOADED or any(status.code == code.value[0] for code in RETRYABLE)


def secure_channel(address: str, secret: Path) -> grpc.Channel:
    """Logs in with a user's password. The files are read once, so create a new channel after a rotation."""
    login = base64.b64encode(b":".join((secret / name).read_bytes().strip() for name in ("username", "password")))
    header = ("authorization", "Basic " + login.decode())
    add_header = cast("grpc.AuthMetadataPlugin", lambda _context, reply: reply((header,), None))
    credentials = grpc.composite_channel_credentials(
        grpc.ssl_channel_credentials((secret / "ca.crt").read_bytes()),
        grpc.metadata_call_credentials(add_header))
    return grpc.secure_channel(address, credentials, [("grpc.ssl_target_name_override", (secret / "server-name").read_text().strip())])


class Client:
    """Calls a collection whose sharding keys are strings."""

    def __init__(self, address: str, secret: str | None = None) -> None:
        channel = secure_channel(address, Path(secret)) if secret else grpc.insecure_channel(address)
        self.router = services_pb2_grpc.RouterStub(channel)

    def read(self, sharding_key: bytes, function: str, args: Message, mode: int = call_pb2.MODE_RW,
             max_staleness_millis: int = 0) -> bytes:
        """Returns the serialized result of `get` or `scan`."""
        return self._retry(router_pb2.ClientCall(
            target=router_pb2.Target(string_key=sharding_key), function=function, args=args.SerializeToString(),
            mode=mode, max_staleness_millis=max_staleness_millis))

    def write(self, sharding_key: bytes, function: str, args: Message) -> None:
        """Applies a write at most once: every attempt carries the same request ID."""
        # Each ID is random, because forked processes would share a counter. The client 0 means "no request ID".
        request_id = call_pb2.RequestId(client=secrets.randbits(64) or 1, sequence=secrets.randbits(64), ttl_millis=TTL_SECONDS * 1000,
                                        expires_at_millis=int((time.time() + TTL_SECONDS) * 1000))
        self._retry(router_pb2.ClientCall(
            target=router_pb2.Target(string_key=sharding_key), function=function, args=args.SerializeToString(),
            request=request_id))

    def _retry(self, call: router_pb2.ClientCall) -> bytes:
        call.timeout_millis = ATTEMPT_SECONDS * 1000
        give_up = time.monotonic() + RETRY_SECONDS
        backoff = 0.05
        while True:
            reply = self._attempt(call)
            if reply.status.code == 0:
                return bytes(reply.result)
            if not is_retryable(reply.status) or time.monotonic() >= give_up:
                raise EtalonError(reply.status)
            time.sleep(random.uniform(0, backoff))
            backoff = min(2 * backoff, 1)

    def _attempt(self, call: router_pb2.ClientCall) -> router_pb2.ClientReply:
        """Sends the call once, and reports a gRPC failure in the same form as a failure in the reply."""
        try:
            # The extra second lets the router report why the call timed out.
            return self.router.Call(call, timeout=ATTEMPT_SECONDS + 1)
        except grpc.RpcError as error:
            status = common_pb2.Status(code=error.code().value[0], message=error.details())
            for key, value in cast("Iterable[tuple[str, bytes]]", error.trailing_metadata() or ()):
                if key == "etalon-status-bin":
                    status.ParseFromString(value)
            return router_pb2.ClientReply(status=status)
