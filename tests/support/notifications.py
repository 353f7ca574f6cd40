"""Real SMTP and HTTP servers on loopback that record the notifications they receive."""

import base64
import json
import ssl
import threading
from contextlib import contextmanager
from email import message_from_bytes, policy
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from aiosmtpd.controller import Controller
from aiosmtpd.smtp import AuthResult

from esrbridge.local.processes import free_ports
from tests.integration.network.transport.servers import LOOPBACK, make_authority

PASSWORD = "a password"


class Mailbox:
    """An aiosmtpd handler. ``replies`` overrides the reply to an address, or to ``AUTH``, ``MAIL`` or ``DATA``."""

    def __init__(self):
        self.mails = []
        self.replies = {}
        self.offered = []
        self.valid_tokens = set()
        self.logins = []
        self.password = PASSWORD
        self.settings = {}

    def received_by(self, address):
        return [message for recipients, message in self.mails if address in recipients]

    def subjects(self, address):
        return [message["Subject"] for message in self.received_by(address)]

    async def handle_MAIL(self, server, session, envelope, address, options):  # noqa: N802 - aiosmtpd's name
        if "MAIL" not in self.replies:
            envelope.mail_from = address
        return self.replies.get("MAIL", "250 OK")

    async def handle_RCPT(self, server, session, envelope, address, options):  # noqa: N802
        self.offered.append(address)
        if address not in self.replies:
            envelope.rcpt_tos.append(address)
        return self.replies.get(address, "250 OK")

    async def handle_DATA(self, server, session, envelope):  # noqa: N802
        if "DATA" not in self.replies:
            self.mails.append((envelope.rcpt_tos, message_from_bytes(envelope.content, policy=policy.default)))
        return self.replies.get("DATA", "250 OK")

    async def auth_XOAUTH2(self, server, arguments):  # noqa: N802
        user, bearer, *rest = base64.b64decode(arguments[1]).decode().split("\x01")
        self.logins.append(user)
        if rest == ["", ""] and bearer.removeprefix("auth=Bearer ") in self.valid_tokens:
            return AuthResult(success=True)
        await server.challenge_auth('{"status": "401"}')
        return AuthResult(success=False, handled=False)


def create_server_context(folder):
    """Return a server's TLS context, and the file of the new authority that certifies it."""
    authority = make_authority(folder / "authority")
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    context.load_cert_chain(authority.certify(folder / "server.pem", LOOPBACK))
    return context, authority.file


@contextmanager
def run_mail_server(tls=None):
    """Yield a Mailbox. With a TLS context, the server demands STARTTLS and a login."""
    mailbox, [port] = Mailbox(), free_ports(1)

    def check_password(server, session, envelope, mechanism, login):
        mailbox.logins.append(login.login.decode())
        if "AUTH" in mailbox.replies:
            return AuthResult(success=False, handled=False, message=mailbox.replies["AUTH"])
        return AuthResult(success=login.password == mailbox.password.encode(), handled=False)

    secure = {"tls_context": tls, "require_starttls": True, "auth_required": True, "authenticator": check_password}
    server = Controller(mailbox, hostname="127.0.0.1", port=port, enable_SMTPUTF8=False, **(secure if tls else {}))
    server.start()
    security = "starttls" if tls else "none"
    mailbox.settings = {"host": "127.0.0.1", "port": port, "sender": "bridge@host.example", "security": security}
    try:
        yield mailbox
    finally:
        server.stop()


class Receiver(ThreadingHTTPServer):
    """Records each POST as (path, headers, body), and responds once ``may_respond`` is set."""

    def __init__(self):
        super().__init__(("127.0.0.1", 0), _Handler)
        self.requests = []
        self.status = 200
        self.response = {}
        self.may_respond = threading.Event()
        self.may_respond.set()
        self.host = f"127.0.0.1:{self.server_port}"

    @property
    def payloads(self):
        return [json.loads(body) for _, _, body in self.requests]


class _Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        self.server.requests.append((self.path, {name.lower(): value for name, value in self.headers.items()}, body))
        self.server.may_respond.wait()
        self.send_response(self.server.status)
        self.end_headers()
        self.wfile.write(json.dumps(self.server.response).encode())

    def log_message(self, *_):
        pass


@contextmanager
def run_receiver(tls=None):
    with Receiver() as server:
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        thread = threading.Thread(target=server.serve_forever, args=(0.01,))
        thread.start()
        try:
            yield server
        finally:
            server.may_respond.set()
            server.shutdown()
            thread.join()
