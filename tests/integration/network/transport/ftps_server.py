"""An FTPS server as a separate process: ``python ftps_server.py '<json>'`` serves until it is killed.

The JSON keys are ``root``, ``certificate``, ``user``, ``password`` and ``port``; ``passive``, pairs of a listening data
port and the port announced for it; ``reply_delay`` in seconds; and the flags ``demand_resumption``, ``without_facts``,
``without_tls`` and ``tls_1_2``.
"""

import json
import re
import sys
import time
from typing import Any

from OpenSSL import SSL
from pyftpdlib.authorizers import DummyAuthorizer  # type: ignore[import-untyped]
from pyftpdlib.handlers import FTPHandler, TLS_DTPHandler, TLS_FTPHandler  # type: ignore[import-untyped]
from pyftpdlib.servers import FTPServer  # type: ignore[import-untyped]


class SessionReuseDTPHandler(TLS_DTPHandler):  # type: ignore[misc]
    """Accepts only data connections that resume the control connection's TLS session, as vsftpd does."""

    def handle_ssl_established(self) -> None:
        if not SSL._lib.SSL_session_reused(self.socket._ssl):  # type: ignore[attr-defined]
            self.cmd_channel.respond("522 SSL connection failed: session reuse required.")
            self.close()


def main(options: dict[str, Any]) -> None:
    passive: dict[int, int] = dict(options["passive"])
    base = FTPHandler if options.get("without_tls") else TLS_FTPHandler

    class Handler(base):  # type: ignore[misc, valid-type]
        tls_control_required = tls_data_required = True
        certfile = options["certificate"]
        passive_ports = tuple(passive)
        unicode_errors = "surrogateescape"
        banner = "ready"
        use_sendfile = False
        auth_failed_timeout = 0.1

        def respond(self, answer: str, **more: Any) -> None:
            time.sleep(options.get("reply_delay", 0))
            super().respond(_with_announced_port(answer, passive), **more)

    if options.get("demand_resumption"):
        Handler.dtp_handler = SessionReuseDTPHandler
    if options.get("without_facts"):
        Handler.proto_cmds = {name: spec for name, spec in base.proto_cmds.items() if name not in ("MLSD", "MLST")}
    if options.get("tls_1_2"):
        Handler.get_ssl_context().set_max_proto_version(SSL.TLS1_2_VERSION)
    Handler.authorizer = DummyAuthorizer()
    Handler.authorizer.add_user(options["user"], options["password"], options["root"], perm="elradfmwMT")
    Handler.authorizer.add_user("reader", options["password"], options["root"], perm="elr")
    FTPServer(("127.0.0.1", options["port"]), Handler).serve_forever(handle_exit=False)


def _with_announced_port(reply: str, passive: dict[int, int]) -> str:
    """Replace the listening port with the announced one in a reply to PASV."""
    match = re.search(r",(\d+),(\d+)\)", reply) if reply.startswith("227") else None
    if match is None:
        return reply
    port = passive[int(match[1]) * 256 + int(match[2])]
    return f"{reply[: match.start()]},{port // 256},{port % 256})."


if __name__ == "__main__":
    main(json.loads(sys.argv[1]))
