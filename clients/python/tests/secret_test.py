"""A user's Secret, against a scripted router with real TLS. The conformance suite has the cases with real routers."""

import asyncio
import base64
import codecs
import functools
import itertools
import os
import subprocess
import sys
import tempfile
import threading
import time
import traceback
import unittest
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple
from unittest import mock

import etalon
import grpc
from etalon import _handshake, _link, _routers, _secret, _secret_watcher
from etalon._generated import store_pb2 as pb
from fake_router import FakeRouter, error, wait_until

Code = grpc.StatusCode
SERVER_NAME = "router.bank.local.etalon.internal"
PASSWORD = "first: pässword"


class KeyPair(NamedTuple):
    key: bytes
    certificate: bytes


@functools.cache
def issue(name: str, ca: str | None = None, days: int = 2) -> KeyPair:
    """Without `ca`, the certificate is that of a CA. The CA "intermediate" is issued by the CA "ca"."""
    with tempfile.TemporaryDirectory() as directory:
        command = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", f"/CN={name}",
                   "-days", str(days), "-keyout", "key", "-out", "certificate"]
        if ca:
            Path(directory, "ca").write_bytes(b"".join(issue(ca)))
            command += ["-CA", "ca", "-addext", "basicConstraints=CA:FALSE", "-addext", f"subjectAltName=DNS:{name}"]
        elif name == "intermediate":
            Path(directory, "ca").write_bytes(b"".join(issue("ca")))
            command += ["-CA", "ca"]
        subprocess.run(command, cwd=directory, check=True, capture_output=True)
        return KeyPair(Path(directory, "key").read_bytes(), Path(directory, "certificate").read_bytes())


def key_files(name: str, ca: str = "ca") -> dict[str, bytes | None]:
    return {"password": None, "tls.crt": issue(name, ca).certificate, "tls.key": issue(name, ca).key}


def login_of(context: grpc.ServicerContext) -> str:
    """Returns "user:password", or the name in the client's certificate."""
    if header := dict(context.invocation_metadata()).get("authorization"):
        return base64.b64decode(header.removeprefix("Basic ")).decode()
    return b"".join(context.auth_context().get("x509_common_name", [])).decode()


class WithSecret(unittest.TestCase):
    def setUp(self) -> None:
        self.enterContext(mock.patch.multiple(_routers, SECRET_POLL_SECONDS=0.02, DIAGNOSE_SECONDS=0.02))
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()), "sécret dir")
        self.versions = itertools.count()
        self.valid = {f"app:{PASSWORD}"}
        self.logins: list[str] = []
        self.files: dict[str, bytes | None] = {}
        self.publish({"ca.crt": issue("ca").certificate, "server-name": SERVER_NAME.encode(), "username": b"app", "password": PASSWORD.encode()})

    def publish(self, changes: dict[str, bytes | None]) -> None:
        """Replaces the whole directory at once, as the kubelet does. None removes a file."""
        self.files |= changes
        version = self.directory.with_name(str(next(self.versions)))
        version.mkdir()
        for name, contents in self.files.items():
            if contents is not None:
                (version / name).write_bytes(contents)
        link = self.directory.with_name("link")
        link.symlink_to(version)
        link.replace(self.directory)

    def start_router(self, ca: str = "ca", needs_certificate: bool = False) -> FakeRouter:
        trust = issue("ca").certificate if needs_certificate else None
        router = FakeRouter(credentials=grpc.ssl_server_credentials([issue(SERVER_NAME, ca)], trust, needs_certificate))
        self.addCleanup(router.stop)
        router.admit = self.admit
        self.publish({"address": router.address.encode()})
        return router

    def admit(self, context: grpc.ServicerContext) -> None:
        self.logins.append(login := login_of(context))
        if login not in self.valid:
            context.abort(Code.UNAUTHENTICATED, "scripted")

    def connect(self) -> etalon.Client:
        return self.enterContext(etalon.Client(secret_directory=self.directory))

    def grace(self, seconds: float) -> None:
        self.enterContext(mock.patch.object(_secret_watcher, "REJECTION_GRACE_SECONDS", seconds))

    def wait_for_error(self, client: etalon.Client, kind: type[etalon.Error], text: str) -> None:
        def fails() -> bool:
            with self.assertRaises(etalon.Error) as raised:
                client.put("a", "s", "k", "v", timeout=0.05)
            return type(raised.exception) is kind and text in raised.exception.message

        wait_until(fails)


class Files(WithSecret):
    def test_what_editors_add_is_ignored(self) -> None:
        styles: list[Callable[[str], bytes]] = [
            lambda text: codecs.BOM_UTF8 + text.encode(), lambda text: (text + "\n").replace("\n", "\r\n").encode("utf-16"),
            lambda text: codecs.BOM_UTF16_BE + text.encode("utf-16-be"), lambda text: f" \n{text}\t\n\n".replace("\n", "\r").encode()]
        for credentials in ({}, key_files("app")):
            self.publish(credentials | {"address": b"a:1,\nb:2"})
            plain, expected = dict(self.files), _secret.read_secret(self.directory)
            for style in styles:
                self.publish({name: style(contents.decode()) for name, contents in plain.items() if contents})
                self.assertIs(_secret.read_secret(self.directory, expected), expected)
                self.assertEqual(_secret.read_addresses(self.directory), ["a:1", "b:2"])
            self.publish(plain)

    def test_the_service_address_serves_while_the_others_are_stale(self) -> None:
        router = self.start_router()
        self.publish({"address": b"127.0.0.1:1", "service-address": f"{router.address}\r\n".encode()})
        self.assertEqual(self.connect().get("a", "s", "k"), b"k")

    def test_other_credentials_are_not_ignored_in_silence(self) -> None:
        with self.assertWarnsRegex(RuntimeWarning, "credentials has no effect"):
            self.publish({"address": b"127.0.0.1:1"})
            etalon.Client(secret_directory=self.directory, credentials=grpc.ssl_channel_credentials()).close()
        self.assertRaisesRegex(TypeError, "credentials", etalon.Client, "unused:1", credentials=str(self.directory))

    def test_errors_name_the_file_and_do_not_quote_it(self) -> None:
        self.publish({"address": b"127.0.0.1:1"})
        good, ca, key = dict(self.files) | {"tls.crt": None, "tls.key": None}, issue("ca").certificate, issue("app", "ca").key
        encrypted = subprocess.run(["openssl", "pkey", "-aes128", "-passout", "pass:word"], input=key, check=True, capture_output=True).stdout
        for changes, message in (
                ({"ca.crt": None}, "ca.crt is missing"), ({"ca.crt": ca + ca[:200]}, "ca.crt must contain complete"),
                ({"ca.crt": ca[:100] + ca[165:]}, "ca.crt must contain complete"), ({"ca.crt": bytes(2 << 20)}, "ca.crt is larger"),
                ({"server-name": b" \n"}, "server-name is empty"), ({"server-name": b"https://x"}, "server-name must contain a DNS name"),
                ({"username": None}, "username is missing"), ({"password": f"{PASSWORD}\nmore".encode()}, "password must contain one line"),
                ({"password": None}, "neither the file password nor"), ({"address": None}, "address is missing"),
                ({"address": b"host"}, "address must be HOST:PORT"), (key_files("app") | {"tls.key": None}, "tls.key is missing"),
                (key_files("other") | {"tls.key": key}, "tls.key is not the"), (key_files("app") | {"tls.key": key[:150]}, "tls.key is not the"),
                (key_files("app") | {"tls.key": encrypted}, "tls.key is not the"), (key_files("app") | {"tls.crt": key}, "tls.crt must contain")):
            self.publish(good | changes)
            with self.subTest(message), self.assertRaisesRegex(ValueError, f"cannot use the Secret in .*{message}") as raised:
                self.connect()
            for hidden in (PASSWORD, key.decode().split("\n")[1]):
                self.assertNotIn(hidden, "".join(traceback.format_exception(raised.exception)))
        self.assertRaisesRegex(ValueError, "cannot read .*absent", etalon.Client, secret_directory=self.directory / "absent")
        self.assertRaisesRegex(ValueError, "secret_directory is empty", etalon.Client, "127.0.0.1:1", secret_directory="")

    def test_a_repr_shows_no_credentials(self) -> None:
        self.assertRegex(repr(_secret.read_secret(self.directory)), r"^<[\w.]+ object at \w+>$")

    def test_a_key_is_checked_without_files_in_memory(self) -> None:
        self.enterContext(mock.patch.object(os.path, "isdir", return_value=False))
        self.publish(key_files("app"))
        self.assertEqual(_secret.read_secret(self.directory).key, issue("app", "ca").key)
        self.publish({"tls.key": issue("other", "ca").key})
        self.assertRaisesRegex(ValueError, "tls.key is not the", _secret.read_secret, self.directory)

    def test_a_version_that_is_replaced_during_a_read_is_not_mixed(self) -> None:
        decode, reads = _secret._decode, itertools.count(1)

        def decode_and_replace(contents: bytes) -> str:
            if next(reads) == 3:  # Between the user name and the password.
                self.publish({"username": b"second", "password": b"word"})
            return decode(contents)

        with mock.patch.object(_secret, "_decode", decode_and_replace):
            self.assertEqual(_secret.read_secret(self.directory).metadata, (("authorization", "Basic c2Vjb25kOndvcmQ="),))

    def test_the_validity_of_a_certificate(self) -> None:
        short, long, now, day = issue("app", "ca").certificate, issue("app", "ca", days=40_000).certificate, time.time(), 86400
        self.assertEqual([_handshake.validity_problem(short, now + day), _handshake.validity_problem(long, now + 39_000 * day)], ["", ""])
        self.assertRegex(_handshake.validity_problem(short, now + 3 * day), r"^tls.crt expired at 20\d\d-\d\d-\d\dT\d\d:\d\d:\d\dZ$")
        self.assertRegex(_handshake.validity_problem(long, now - day), "^tls.crt is not valid before 20")


class Logins(WithSecret):
    def test_an_intermediate_ca_needs_no_root(self) -> None:
        self.enterContext(mock.patch.object(_handshake, "_TIMEOUT_SECONDS", 60))
        self.publish({"ca.crt": issue("intermediate").certificate})
        host, port = self.start_router("intermediate").address.rsplit(":", 1)
        self.assertEqual(self.connect().get("a", "s", "k"), b"k")
        self.assertEqual(_handshake.diagnose(host, int(port), _secret.read_secret(self.directory)), "")

    def test_asyncio_and_given_addresses(self) -> None:
        async def get(address: str) -> bytes | None:
            async with etalon.AsyncClient(address, secret_directory=str(self.directory)) as client:
                return await client.get("a", "s", "k")

        router = self.start_router()
        self.publish({"address": None})
        self.assertEqual(asyncio.run(get(router.address)), b"k")

    def test_a_wrong_password_fails_every_kind_of_call_until_it_is_corrected(self) -> None:
        self.grace(0.05)
        router = self.start_router()
        self.valid = {"app:right"}
        client = self.connect()
        for call in (lambda: client.put("a", "s", "k", "v"), lambda: client.batch_get([]), lambda: list(client.map_call("m.f", write=True))):
            with self.assertRaisesRegex(etalon.Unauthenticated, "rejects the credentials in .*sécret dir: .*scripted") as raised:
                call()
            self.assertNotIn(PASSWORD, repr(raised.exception))
        self.assertEqual(router.requests, [])
        self.publish({"password": b"right"})
        wait_until(lambda: "app:right" in self.logins)
        self.assertEqual(client.get("a", "s", "k"), b"k")

    def test_a_deadline_within_the_grace_period_reports_the_rejection(self) -> None:
        self.grace(3600)
        self.start_router()
        self.valid = set()
        self.wait_for_error(self.connect(), etalon.Unauthenticated, "rejects the credentials")

    def test_a_router_that_is_gone_no_longer_counts_as_rejecting(self) -> None:
        self.grace(3600)
        self.enterContext(mock.patch.object(_link, "REJECTION_LIFETIME_SECONDS", 0.5))
        router, client = self.start_router(), self.connect()
        self.valid = set()
        self.wait_for_error(client, etalon.Unauthenticated, "rejects the credentials")
        router.stop()
        self.wait_for_error(client, etalon.DeadlineExceeded, "Connection refused")

    def test_a_missing_grant_is_not_retried(self) -> None:
        router = self.start_router()
        router.script = [error(Code.PERMISSION_DENIED, "")]
        self.assertRaises(etalon.PermissionDenied, self.connect().put, "a", "s", "k", "v")
        self.assertEqual(len(router.requests), 1)

    def test_a_failed_handshake_is_explained_and_sends_no_password(self) -> None:
        self.start_router(ca="second-ca")
        client = self.connect()
        self.wait_for_error(client, etalon.DeadlineExceeded, "unable to get local issuer certificate")
        self.publish({"ca.crt": issue("second-ca").certificate, "server-name": b"router.other.local.etalon.internal"})
        self.wait_for_error(client, etalon.DeadlineExceeded, "Hostname mismatch")
        self.assertEqual(self.logins, [])
        self.publish({"server-name": SERVER_NAME.encode()})
        self.assertEqual(client.get("a", "s", "k"), b"k")

    def test_a_rejected_certificate_is_explained(self) -> None:
        self.start_router(needs_certificate=True)
        self.publish(key_files("app", "second-ca"))
        self.wait_for_error(self.connect(), etalon.DeadlineExceeded, "may not accept tls.crt")

    def test_there_is_no_fallback_to_plaintext(self) -> None:
        router = FakeRouter()
        self.addCleanup(router.stop)
        self.publish({"address": router.address.encode()})
        self.wait_for_error(self.connect(), etalon.DeadlineExceeded, "may not use TLS")
        self.assertEqual(router.streams, 0)

    def test_a_forked_process_logs_in(self) -> None:
        router = self.start_router()
        program = ("import etalon, os, sys\nclient = etalon.Client(secret_directory=sys.argv[1])\nchild = os.fork()\n"
                   "client.put('a', 's', 'k', 'v')\nassert not child or os.wait()[1] == 0")
        subprocess.run([sys.executable, "-c", program, self.directory], check=True, timeout=60)
        self.assertEqual(len(router.requests), 2)


class Rotations(WithSecret):
    def withdraw_after_a_call(self, router: FakeRouter, successor: bytes | None) -> None:
        def withdraw(context: grpc.ServicerContext) -> None:
            if login_of(context) == f"app:{PASSWORD}":
                self.valid = {"app:second"}
                if successor:
                    self.publish({"password": successor})
                context.abort(Code.UNAUTHENTICATED, "withdrawn")

        router.executed = withdraw

    def test_a_write_on_a_withdrawn_stream_may_have_been_applied(self) -> None:
        self.grace(0.05)
        self.withdraw_after_a_call(self.start_router(), None)
        client = self.connect()
        with self.assertRaises(etalon.OutcomeUnknown) as raised:
            client.put("a", "s", "k", "v")
        self.assertIsInstance(raised.exception.__cause__, etalon.Unauthenticated)
        self.assertRaises(etalon.Unauthenticated, client.put, "a", "s", "k", "v")

    def test_a_rejection_reads_the_files_and_the_write_keeps_its_id(self) -> None:
        self.grace(0)
        self.enterContext(mock.patch.object(_routers, "SECRET_POLL_SECONDS", 3600))
        router = self.start_router()
        self.withdraw_after_a_call(router, b"second")
        self.connect().put("a", "s", "k", "v")
        first, second = router.requests
        self.assertEqual(first.put, second.put)

    def test_calls_in_flight_finish_on_the_old_connection_which_then_closes(self) -> None:
        router, proceed, scans = self.start_router(), threading.Event(), []
        self.addCleanup(proceed.set)

        def scan(_: pb.ScanRequest, context: grpc.ServicerContext) -> Iterator[pb.ScanResponse]:
            scans.append(login_of(context))
            yield pb.ScanResponse(records=[pb.Record(key=b"1")], resume_token=b"more")
            proceed.wait(60)
            yield pb.ScanResponse(records=[pb.Record(key=b"2")])

        def draining() -> bool:
            return any(thread.name == f"etalon drain {router.address}" for thread in threading.enumerate())

        router.scan, router.executed = scan, lambda context: login_of(context) == "app:second" or proceed.wait(60)
        self.valid.add("app:second")
        client = self.connect()
        records = client.scan_all()
        self.assertEqual(next(records).key, b"1")
        with ThreadPoolExecutor() as threads:
            write = threads.submit(client.put, "a", "s", "k", "v")
            wait_until(lambda: router.requests)
            self.publish({"password": b"second"})
            # The old connection takes calls until the new one is open, and this router would queue them behind the write.
            wait_until(lambda: "app:second" in self.logins and draining())
            self.assertEqual(client.get("a", "s", "k"), b"k")
            self.assertFalse(write.done())
            proceed.set()
            write.result()
        self.assertEqual(([record.key for record in records], scans, len(router.requests)), ([b"2"], [f"app:{PASSWORD}"], 2))
        wait_until(lambda: not draining())

    def test_a_scan_resumes_after_its_password_is_withdrawn(self) -> None:
        def scan(request: pb.ScanRequest, context: grpc.ServicerContext) -> Iterator[pb.ScanResponse]:
            self.admit(context)
            yield pb.ScanResponse(records=[pb.Record(key=request.resume_token)], resume_token=b"" if request.resume_token else b"more")
            if not request.resume_token:
                self.valid = {"app:second"}
                self.publish({"password": b"second"})
                context.abort(Code.UNAUTHENTICATED, "withdrawn")

        self.start_router().scan = scan
        self.assertEqual([record.key for record in self.connect().scan_all()], [b"", b"more"])

    def test_a_mismatched_key_never_replaces_a_good_one(self) -> None:
        self.grace(0.05)
        router = self.start_router(needs_certificate=True)
        self.valid = {"first"}
        self.publish(key_files("first"))
        client = self.connect()
        self.publish({"tls.crt": issue("second", "ca").certificate})
        self.assertEqual(client.get("a", "s", "k"), b"k")
        self.valid = {"second"}
        self.assertRaisesRegex(etalon.Unauthenticated, "are ignored: the file tls.key is not the", client.get, "a", "s", "k")
        self.assertEqual(set(self.logins), {"first"})
        self.publish(key_files("second"))
        wait_until(lambda: "second" in self.logins)
        client.put("a", "s", "k", "v")
        self.assertEqual(len(router.requests), 2)

    def test_a_rejection_ends_as_soon_as_new_credentials_are_read(self) -> None:
        self.grace(0)
        self.enterContext(mock.patch.object(_link.Backoff, "next", return_value=3600))  # The next stream would clear the rejection.
        self.start_router()
        self.valid = {"app:second"}
        client, proceed, connect = self.connect(), threading.Event(), _routers.Routers._connect
        self.addCleanup(proceed.set)
        self.assertRaises(etalon.Unauthenticated, client.get, "a", "s", "k")

        def connect_slowly(routers: _routers.Routers, name: _routers.Address, address: _routers.Address) -> _link.Link:
            link = connect(routers, name, address)
            proceed.wait(60)
            return link

        self.enterContext(mock.patch.object(_routers.Routers, "_connect", connect_slowly))
        self.publish({"password": b"second"})
        wait_until(lambda: "app:second" in self.logins)
        self.assertEqual(client.get("a", "s", "k"), b"k")

    def test_close_ends_calls_on_old_connections_and_leaves_no_thread(self) -> None:
        router, proceed = self.start_router(), threading.Event()
        self.addCleanup(proceed.set)
        router.executed = lambda _: proceed.wait(60)
        client = self.connect()
        with ThreadPoolExecutor() as threads:
            write = threads.submit(client.put, "a", "s", "k", "v")
            wait_until(lambda: router.requests)
            self.publish({"password": b"second"})
            wait_until(lambda: "app:second" in self.logins)
            client.close()
            self.assertRegex(repr(write.exception()), "^OutcomeUnknown.*the client is closed")
        wait_until(lambda: not any(thread.name.startswith("etalon") for thread in threading.enumerate()))
