"""A real PgBouncer in front of the tests' PostgreSQL, with TLS for its clients."""

import os
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import asyncpg
from cryptography import x509
from sqlalchemy.engine import make_url

from esrbridge.local.processes import free_ports
from esrbridge.local.wheel import server_account
from tests.integration.network.transport.servers import make_authority
from tests.support.prerequisites import require_program
from tests.support.waiting import TIMEOUT_SECONDS, wait_for_port

_CONFIG = """
[databases]
{database} = host={host} port={port}
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = {listen}
unix_socket_dir =
auth_type = scram-sha-256
auth_file = {folder}/users
pool_mode = {mode}
default_pool_size = {pool}
client_tls_sslmode = {tls}
client_tls_key_file = {folder}/server.pem
client_tls_cert_file = {folder}/server.pem
admin_users = {user}
{settings}
"""


@contextmanager
def pgbouncer(
    folder: Path, url: str, *, mode: str = "session", pool: int = 20, tls: str = "allow", settings: str = ""
) -> Iterator[str]:
    """Proxy the database of ``url`` for its user and yield the new URL.

    ``folder``/authority.pem is the CA of the certificate for localhost.
    """
    program = require_program("pgbouncer", "pgbouncer")
    upstream = make_url(url)
    (listen,) = free_ports(1)
    folder.mkdir(parents=True, exist_ok=True)
    make_authority(folder).certify(folder / "server.pem", x509.DNSName("localhost"))
    (folder / "users").write_text(f'"{upstream.username}" "{upstream.password}"\n')
    config = folder / "pgbouncer.ini"
    config.write_text(
        _CONFIG.format(
            database=upstream.database,
            host=upstream.host,
            port=upstream.port,
            listen=listen,
            folder=folder,
            mode=mode,
            pool=pool,
            tls=tls,
            user=upstream.username,
            settings=settings,
        )
    )
    account = server_account()
    if account is not None:  # like PostgreSQL it does not run as root
        root = Path(os.environ.get("PYTEST_DEBUG_TEMPROOT") or tempfile.gettempdir())
        for path in (folder, *folder.parents):
            if root in path.parents:  # pytest's own folders, which it makes private
                path.chmod(path.stat().st_mode | 0o001)
        for path in (folder, *folder.iterdir()):
            shutil.chown(path, account)
    with (folder / "log").open("wb") as log:
        process = subprocess.Popen([program, config], stdout=log, stderr=log, **_as_account(account), cwd="/")
    try:
        wait_for_port(listen, explain=(folder / "log").read_text)
        yield upstream.set(host="localhost", port=listen).render_as_string(hide_password=False)
    finally:
        process.kill()  # from 1.23, SIGTERM waits for the clients
        process.wait(TIMEOUT_SECONDS)


async def set_pool_mode(url: str, mode: str) -> None:
    """Change the mode of a running PgBouncer, whose clients stay connected."""
    console = await asyncpg.connect(url, database="pgbouncer")
    try:
        await console.execute(f"SET pool_mode = '{mode}'")
    finally:
        await console.close()


def _as_account(account: str | None) -> dict[str, Any]:
    return {} if account is None else {"user": account, "group": account, "extra_groups": []}
