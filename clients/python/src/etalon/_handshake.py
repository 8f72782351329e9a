"""Explains failed TLS handshakes. gRPC does not tell a call that waits for a connection why there is none."""

import base64
import re
import socket
import ssl
import time

from ._secret import Secret

_TIMEOUT_SECONDS = 2.0
# A certificate's first two DER times are its validity period. Before 2050 they have two digits for the year.
_DER_TIME = re.compile(rb"(?:\x17\x0d(\d{12})|\x18\x0f(\d{14}))Z")


def validity_problem(certificate: bytes, now: float) -> str:
    """Says why a router would reject the first certificate of a checked PEM chain at this time, or returns ""."""
    times = [full.decode() or ("19" if short >= b"50" else "20") + short.decode()
             for short, full in _DER_TIME.findall(base64.b64decode(certificate.split(b"-----")[2]))]
    period = [f"{t[:4]}-{t[4:6]}-{t[6:8]}T{t[8:10]}:{t[10:12]}:{t[12:]}Z" for t in times[:2]]
    current = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(now))
    if len(period) < 2 or period[0] <= current <= period[1]:
        return ""
    return f"tls.crt expired at {period[1]}" if current > period[1] else f"tls.crt is not valid before {period[0]}"


def diagnose(host: str, port: int, secret: Secret) -> str:
    """Repeats the handshake with a router, without a password. Returns why it fails, or "" if it succeeds."""
    try:
        connection = socket.create_connection((host, port), _TIMEOUT_SECONDS)
    except OSError as error:
        return str(error.strerror or error)
    try:
        with connection, secret.context.wrap_socket(connection, server_hostname=secret.server_name) as tls:
            # In TLS 1.3 a server rejects a certificate after the client's handshake. Otherwise it sends its HTTP/2 settings.
            if tls.recv(1):
                return ""
        cause = "the router closed the connection"
    except ssl.SSLCertVerificationError as error:
        return f"the router's certificate does not match ca.crt and server-name: {error.verify_message}"
    except TimeoutError:
        return "the TLS handshake timed out"
    except (OSError, UnicodeError) as error:
        cause = str(error)
    return f"the TLS handshake failed ({cause}); the router may not {'accept tls.crt or ' if secret.certificate else ''}use TLS"
