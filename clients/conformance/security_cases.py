"""Users' Secrets, as the operator of a secured collection writes them. Each case starts adapters of its own."""

import contextlib
import shutil
import tempfile
import time
from collections.abc import AsyncIterator, Sequence
from pathlib import Path

from adapter import Adapter, CallFailed, Json, Program, fails
from checks import WAIT_SECONDS, Mismatch, expect, together, until
from collection import SPACES, Collection
from fixtures import PAGES, put_json, store
from load import under_load

PERMISSION_DENIED = 7
UNAUTHENTICATED = 16
SECURITY = {"rotationGraceSeconds": 2}
AUTHENTICATIONS = {"password": "Password", "certificate": "Certificate"}


def _users(prefix: str, **fields: object) -> list[Json]:
    grants = [{"space": space, "allow": ["Read", "Write", "Function"]} for space in SPACES]
    return [{"name": prefix + name, "authentication": kind, "grants": grants} | fields for name, kind in AUTHENTICATIONS.items()]


READER = {"name": "reader", "authentication": "Password", "grants": [{"space": "records", "allow": ["Read"]}]}
USERS = [READER, *_users(""), *_users("leaving-")]


def _log_in(program: Program, secret: Path) -> contextlib.AbstractAsyncContextManager[Adapter]:
    """Takes the addresses from the Secret too. The adapter's name, and so its records, differ for each user."""
    return Program(f"{program.name} as {secret.name}", program.command).connect(environment={"ETALON_SECRET_DIR": str(secret)})


@contextlib.asynccontextmanager
async def _log_in_all(programs: Sequence[Program], collection: Collection, prefix: str) -> AsyncIterator[list[Adapter]]:
    async with contextlib.AsyncExitStack() as stack:
        yield [await stack.enter_async_context(_log_in(program, collection.secret(prefix + name)))
               for program in programs for name in AUTHENTICATIONS]


async def _is_rejected(client: Adapter) -> list[Json]:
    """No write can have been applied, so none may fail with OutcomeUnknown."""
    calls = (client.get("records", "a", b"a"), client.put("records", "a", b"a", b""), client.batch_get([("records", "a", b"a")]),
             client.scan("records"), client.call("suite.echo", "a"))
    return await together(fails(call, "Unauthenticated", UNAUTHENTICATED) for call in calls)


async def _is_accepted(client: Adapter) -> None:
    await client.put("records", client.name, b"key", b"value")
    expect("a get", await client.get("records", client.name, b"key"), b"value")
    expect("a batch get", await client.batch_get([("records", client.name, b"key")]), [b"value"])
    expect("a scan", [record.value for record in await client.scan("records", client.name)], [b"value"])
    expect("a function", await client.call("suite.echo", client.name, 7), 7)
    expect("a map call", await client.map_call("suite.count", {"key": "none"}, buckets=[0]), [{"bucket": 0, "value": 0}])


async def password_login(program: Program, collection: Collection) -> None:
    async with _log_in(program, collection.secret("password")) as client:
        await _is_accepted(client)


async def certificate_login(program: Program, collection: Collection) -> None:
    async with _log_in(program, collection.secret("certificate")) as client:
        await _is_accepted(client)


async def denied_space(program: Program, collection: Collection) -> None:
    async with _log_in(program, collection.secret("reader")) as client:
        calls = (client.get("other", "a", b"a"), client.put("records", client.name, b"denied", b""), client.scan("other"), client.scan(""),
                 client.batch_get([("records", "a", b"a"), ("other", "a", b"a")]), client.call("suite.echo", "a"),
                 client.txn(client.name, [], [put_json("records", b"denied", b"")]))
        await together(fails(call, "PermissionDenied", PERMISSION_DENIED) for call in calls)
        expect("the record of the denied writes", await client.get("records", client.name, b"denied"), None)


async def no_secret(program: Program, collection: Collection) -> None:
    async with program.connect(*collection.addresses()) as client:
        await _is_rejected(client)


async def wrong_password(program: Program, collection: Collection, wrong: str = "not the pässword") -> None:
    with tempfile.TemporaryDirectory() as directory:
        # The operator may be deleting an old revision of the Secret, so only the links to the current one are followed.
        secret = shutil.copytree(collection.secret("password"), Path(directory, "secret"), ignore=shutil.ignore_patterns("..*"))
        (secret / "password").write_text(wrong, encoding="utf-8")
        async with _log_in(program, secret) as client:
            expect("the errors that quote the password", [error for error in await _is_rejected(client) if wrong in error["message"]], [])


async def _until_rejected(client: Adapter) -> None:
    deadline = time.monotonic() + WAIT_SECONDS
    while time.monotonic() < deadline:
        try:
            await client.get("records", "a", b"a")
        except CallFailed as failed:
            return expect(f"the type of {failed.error}", failed.error.get("type"), "Unauthenticated")
    raise Mismatch(f"{client.name} can still read")


async def removed_user(programs: Sequence[Program], collection: Collection) -> None:
    """The operator also deletes the Secrets, so the clients keep the credentials that they have."""
    async with _log_in_all(programs, collection, "leaving-") as clients:
        await together(_is_accepted(client) for client in clients)
        collection.change(users=[READER, *_users("")])
        await together(_until_rejected(client) for client in clients)
        await together(_is_rejected(client) for client in clients)


async def rotation_under_load(programs: Sequence[Program], collection: Collection) -> str:
    """Replaces the password, the key and the CA at once, and lasts until the old ones are withdrawn."""
    password = collection.secret("password") / "password"
    files = [password, collection.secret("certificate") / "tls.key", password.with_name("ca.crt"), collection.router_secret() / "ca.crt"]
    old = {file: file.read_text() for file in files}

    def is_rotated() -> bool:
        # A link can dangle for a moment while the operator replaces its revision.
        with contextlib.suppress(FileNotFoundError):
            return all(old[file] not in file.read_text() for file in files)
        return False

    async def rotate() -> None:
        collection.change(security=SECURITY | {"caRotation": 1}, users=[READER, *_users("", rotation=1)])
        await until("the old password, key and CA have left the Secrets", is_rotated)
        await wrong_password(programs[0], collection, old[password])

    async with _log_in_all(programs, collection, "") as clients:
        await together(store(client, PAGES[index::len(clients)]) for index, client in enumerate(clients))
        return await under_load(clients, "rotation", rotate)


CASES = (password_login, certificate_login, denied_space, no_secret, wrong_password)  # For each program.
SHARED_CASES = (removed_user, rotation_under_load)  # For all programs at once, because they change the collection.
