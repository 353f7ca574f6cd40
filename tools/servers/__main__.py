"""``python -m tools.servers --dir .local``: runs PostgreSQL and RabbitMQ in the foreground, for ``make up``.

Prints two shell exports when both are ready, and stops both on Ctrl-C or SIGTERM. A backend whose URL is already set in
the environment is not started; its URL is passed through.
"""

import argparse
import os
import shlex
import signal
import sys
from pathlib import Path
from types import FrameType

from shared.errors import BridgeError
from tools.servers.postgres import postgres
from tools.servers.rabbitmq import ensure_server, rabbitmq

DATABASE = "ESRBRIDGE_ADMIN_DATABASE_URL"
BROKER = "ESRBRIDGE_BROKER_URL"


def main(arguments: list[str] | None = None) -> int:
    """Run until stopped. The exit code is 0 after a requested stop, or 2 if a start or install failed."""
    parser = argparse.ArgumentParser(prog="python -m tools.servers", description="Run PostgreSQL and RabbitMQ locally.")
    parser.add_argument("--dir", type=Path, default=Path(".local"), help="folder for data and logs (%(default)s)")
    parser.add_argument("--need-rabbitmq", action="store_true", help="only make sure that RabbitMQ can be started")
    options = parser.parse_args(arguments)
    folder: Path = options.dir
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, _handle_stop_signal)
    try:
        if options.need_rabbitmq:
            if not os.environ.get(BROKER):
                ensure_server(folder / "rabbitmq")
        else:
            _serve(folder)
    except BridgeError as error:
        sys.stderr.write(f"{error}\n")
        return 2
    return 0


def _serve(folder: Path) -> None:
    with (
        postgres(folder / "postgres", external_url=os.environ.get(DATABASE)) as database,
        rabbitmq(folder / "rabbitmq", external_url=os.environ.get(BROKER)) as broker,
    ):
        for name, url in ((DATABASE, database.url), (BROKER, broker.url)):
            sys.stdout.write(f"export {name}={shlex.quote(url)}\n")
        sys.stdout.flush()
        sys.stderr.write(f"PostgreSQL: {database.origin}, RabbitMQ: {broker.origin}. Stop with Ctrl-C.\n")
        while True:
            signal.pause()


def _handle_stop_signal(_number: int, _frame: FrameType | None) -> None:
    """Exit through the ``with`` blocks, ignoring further signals while they stop the servers."""
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, signal.SIG_IGN)
    raise SystemExit(0)


if __name__ == "__main__":
    sys.exit(main())
