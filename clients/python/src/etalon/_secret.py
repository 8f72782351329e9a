"""Reads and checks the directory of a user's Secret. Errors are `ValueError`s that name the file and never quote it."""

import base64
import codecs
import contextlib
import os
import re
import ssl
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

_MAX_FILE_BYTES = 1 << 20
_CREDENTIAL_FILES = ("ca.crt", "server-name", "username", "password", "tls.crt", "tls.key")
_CERTIFICATE = re.compile(r"-----BEGIN CERTIFICATE-----([A-Za-z0-9+/=\s]+)-----END CERTIFICATE-----", re.ASCII)


@dataclass(frozen=True, eq=False, repr=False)
class Secret:
    """One checked version of a user's credentials. Versions are compared by identity."""

    files: dict[str, str]  # What it was made from.
    server_name: str
    trust: bytes  # PEM, like the next two.
    certificate: bytes | None = None
    key: bytes | None = None
    metadata: tuple[tuple[str, str], ...] = ()  # Carries the password.
    # The same trust and certificate for Python's own TLS, which checks the files and explains failed handshakes.
    context: ssl.SSLContext = field(default_factory=lambda: ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT))


def read_addresses(directory: Path) -> list[str]:
    files = _read(directory, "address", "service-address")
    return re.findall(r"[^,\s]+", _text(files, "address") + "," + files.get("service-address", ""))


def read_secret(directory: Path, previous: Secret | None = None) -> Secret:
    """Returns `previous` if the files have not changed. It reads until two passes agree, so it never mixes two versions."""
    files = previous.files if previous else None
    for _ in range(5):
        earlier, files = files, _read(directory, *_CREDENTIAL_FILES)
        if files == earlier:
            return previous if previous and files == previous.files else _parse(files)
    raise ValueError("the files keep changing")


def _read(directory: Path, *names: str) -> dict[str, str]:
    """Returns the text of those files that exist."""
    files = {}
    try:
        directory.stat()
        for name in names:
            with contextlib.suppress(FileNotFoundError), (directory / name).open("rb") as file:
                contents = file.read(_MAX_FILE_BYTES + 1)
                if len(contents) > _MAX_FILE_BYTES:
                    raise ValueError(f"the file {name} is larger than 1 MiB")
                files[name] = _decode(contents)
    except OSError as error:
        raise ValueError(f"cannot read {error.filename or directory}: {error.strerror}") from None
    return files


def _decode(contents: bytes) -> str:
    """Undoes what editors add. It never fails, because a `UnicodeError` would contain the file."""
    if contents.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        text = contents.decode("utf-16", "replace")
    else:
        text = contents.decode("utf-8", "surrogateescape")
    return re.sub(r"\r\n?", "\n", text.replace("\ufeff", "")).strip(" \t\n")


def _encode(text: str) -> bytes:
    return text.encode("utf-8", "surrogateescape")


def _text(files: dict[str, str], name: str) -> str:
    if not files.get(name):
        raise ValueError(f"the file {name} is {'empty' if name in files else 'missing'}")
    return files[name]


def _line(files: dict[str, str], name: str) -> str:
    if re.search(r"[\x00-\x1f\x7f-\x9f]", _text(files, name)):
        raise ValueError(f"the file {name} must contain one line of text")
    return files[name]


def _certificates(files: dict[str, str], name: str) -> bytes:
    """Rejects a file with any damaged certificate, which may be one that is half written."""
    text = _text(files, name)
    bodies = _CERTIFICATE.findall(text)
    if bodies and len(bodies) == text.count("-----BEGIN CERTIFICATE"):
        with contextlib.suppress(ssl.SSLError, ValueError):
            pem = "".join(ssl.DER_cert_to_PEM_cert(base64.b64decode(body)) for body in bodies)
            ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).load_verify_locations(cadata=pem)
            return pem.encode()
    raise ValueError(f"the file {name} must contain complete certificates in PEM format")


def _parse(files: dict[str, str]) -> Secret:
    trust = _certificates(files, "ca.crt")
    server_name = _line(files, "server-name")
    if not re.fullmatch(r"[\w-]+(\.[\w-]+)*", server_name, re.ASCII):
        raise ValueError("the file server-name must contain a DNS name")
    if "password" in files:
        login = base64.b64encode(_encode(f"{_line(files, 'username')}:{_line(files, 'password')}")).decode()
        secret = Secret(files, server_name, trust, metadata=(("authorization", f"Basic {login}"),))
    elif "tls.crt" in files:
        certificate, key = _certificates(files, "tls.crt"), _encode(_text(files, "tls.key") + "\n")
        secret = Secret(files, server_name, trust, certificate, key)
        _load_key_pair(secret.context, certificate + key)
    else:
        raise ValueError("neither the file password nor the file tls.crt exists")
    secret.context.load_verify_locations(cadata=trust.decode())
    secret.context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN  # As in gRPC, a trusted intermediate CA needs no root.
    secret.context.set_alpn_protocols(["h2"])
    return secret


def _load_key_pair(context: ssl.SSLContext, pem: bytes) -> None:
    try:
        with _private_file(pem) as path:
            context.load_cert_chain(path, password="")  # Without a password, OpenSSL would prompt on the terminal.
    except ssl.SSLError:
        raise ValueError("the file tls.key is not the unencrypted key of tls.crt") from None
    except OSError as error:
        raise ValueError(f"cannot check the file tls.key: {error}") from None


@contextlib.contextmanager
def _private_file(contents: bytes) -> Iterator[Path]:
    """The `ssl` module takes a key only from a path, and the original may have changed. On Linux the copy stays in memory."""
    with contextlib.ExitStack() as stack:
        if hasattr(os, "memfd_create") and os.path.isdir("/proc/self/fd"):
            descriptor = os.memfd_create("etalon-key")
            stack.callback(os.close, descriptor)
            path = Path(f"/proc/self/fd/{descriptor}")
        else:
            path = Path(stack.enter_context(tempfile.TemporaryDirectory()), "key")
        path.write_bytes(contents)
        yield path
