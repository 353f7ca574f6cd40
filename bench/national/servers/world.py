"""Start the servers and run the bridge as it is deployed: one or more processes per service."""

import asyncio
import itertools
import os
import re
import secrets
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final

import yaml

from bench.national import files
from bench.national.servers.database import Asker, execute
from bench.national.servers.queues import Queues
from esrbridge.embedded import as_role
from esrbridge.local import LocalPostgres, LocalRabbitMQ, postgres, rabbitmq
from esrbridge.local.cluster import Cluster
from esrbridge.local.processes import free_ports
from shared.db.migrate import migrate_at
from shared.db.releases import SERVICES

TOKEN: Final = "a-token-of-this-benchmark-only"
AWAY: Final = {"driver": "sandbox", "url": "http://127.0.0.1:9", "token_file": "lms-token"}
"""An unreachable LMS. This is cheapest: outbound stores the desired state and retries every few minutes."""

FILES: Final = {"driver": "files"}
"""A folder as the LMS: changes are written as CSV files, whose timestamps show when they left."""

SCAN_SECONDS: Final = 2.0
"""Polling interval of background tasks, the same as a service's default."""

START_SECONDS: Final = 600
"""Time allowed for a service to start on a busy machine."""

_STATEMENT: Final = re.compile(r"LOG:  (?:statement|execute [^:]*): (.*)")

_numbers = itertools.count(1)


@dataclass
class Servers:
    """One PostgreSQL server and one RabbitMQ node, shared by a whole run."""

    folder: Path
    database: LocalPostgres
    broker: LocalRabbitMQ

    def pids(self) -> dict[str, int]:
        """Return the servers' process ids by name, omitting any server that we did not start."""
        found = {}
        postmaster = self.folder / "postgres" / "pgdata" / "postmaster.pid"
        if postmaster.exists():
            found["postgres"] = int(postmaster.read_text().splitlines()[0])
        if self.broker.node is not None:
            found["rabbitmq"] = int((self.broker.node.folder / "server.pid").read_text())
        return found

    def url(self, database: str) -> str:
        return self.database.url.rpartition("/")[0] + f"/{database}"

    def statements(self) -> list[str]:
        """Return the first line of every statement in the database log; statement logging must be on."""
        log = Cluster((self.folder / "postgres").resolve()).log.read_text(errors="replace")
        return _STATEMENT.findall(log)

    def kill_database(self) -> Callable[[], None]:
        """Kill the database server; return a function that restarts it on the same port."""
        cluster = Cluster((self.folder / "postgres").resolve())
        pid, port = (int((cluster.data / "postmaster.pid").read_text().splitlines()[line]) for line in (0, 3))
        os.kill(pid, signal.SIGKILL)
        cluster.stop()  # clean up after the killed server
        return lambda: cluster.start(port)


@contextmanager
def servers(folder: Path) -> Iterator[Servers]:
    """Start a dedicated database server and broker node."""
    with postgres(folder / "postgres", prefer_wheel=True) as database, rabbitmq(folder / "rabbitmq") as broker:
        yield Servers(folder, database, broker)


@dataclass
class World:
    """A bridge with its own database and empty queues. Processes have names like ``people-2``."""

    servers: Servers
    folder: Path
    name: str
    url: str
    passwords: Mapping[str, str]
    queues: Queues
    asker: Asker
    ports: dict[str, int] = field(default_factory=dict)
    processes: dict[str, subprocess.Popen[bytes]] = field(default_factory=dict)

    def start(
        self,
        *names: str,
        replicas: Mapping[str, int] | None = None,
        module: str = "",
        wait: bool = True,
        settings: Mapping[str, str] | None = None,
    ) -> None:
        """Start services with the given numbers of replicas and, if ``wait`` is set, wait until they are ready.

        ``module`` is run instead of ``esrbridge serve``. ``settings`` are extra environment variables; an empty value
        unsets one.
        """
        wanted = names or SERVICES
        started = [
            self._launch(service, number, module, settings or {})
            for service in wanted
            for number in range(1, 1 + (replicas or {}).get(service, 1))
        ]
        if wait:
            self._wait_ready(started)

    def _launch(self, service: str, number: int, module: str, settings: Mapping[str, str]) -> str:
        name = f"{service}-{number}" if number > 1 else service
        (self.ports[name],) = free_ports(1)
        environment = os.environ | self._environment(service, name) | dict(settings)
        command = ["-m", module, service] if module else ["-m", "esrbridge.cli", "serve", service]
        with (self.folder / f"{name}.log").open("wb") as log:
            self.processes[name] = subprocess.Popen(
                [sys.executable, *command],
                env={key: said for key, said in environment.items() if said}, stdout=log, stderr=log,
            )  # fmt: skip
        return name

    def _environment(self, service: str, name: str) -> dict[str, str]:
        return {
            "ESRBRIDGE_DATABASE_URL": as_role(self.url, service, self.passwords[service]),
            "ESRBRIDGE_BROKER_URL": self.servers.broker.url,
            "ESRBRIDGE_CONFIG": str(self.folder / "bridge.yaml"),
            "ESRBRIDGE_FILES": str(self.folder),
            "ESRBRIDGE_ARCHIVE": str(self.folder / "archive"),
            "ESRBRIDGE_PORT": str(self.ports[name]),
            "ESRBRIDGE_API_TOKEN": TOKEN,
            "ESRBRIDGE_SCAN_SECONDS": str(SCAN_SECONDS),
            "ESRBRIDGE_SETTLE_SECONDS": "0",
            "ESRBRIDGE_NOW": files.NOW,
        }

    def _wait_ready(self, names: Sequence[str]) -> None:
        end = time.monotonic() + START_SECONDS
        for name in names:
            while '"started"' not in self.log(name):
                if time.monotonic() > end or self.processes[name].poll() is not None:
                    raise SystemExit(f"{name} did not start:\n{self.log(name)[-2000:]}")
                time.sleep(0.1)

    def log(self, name: str) -> str:
        return (self.folder / f"{name}.log").read_text(errors="replace")

    def sizes(self) -> dict[str, float]:
        """Return each process's private memory in MiB, without file-backed pages, which the OS evicts at will."""
        found = {}
        for name, process in self.processes.items():
            if process.poll() is not None:
                raise SystemExit(f"{name} has ended:\n{self.log(name)[-2000:]}")
            status = Path(f"/proc/{process.pid}/status").read_text().splitlines()
            own = sum(int(line.split()[1]) for line in status if line.startswith(("RssAnon", "VmSwap")))
            found[name] = round(own / 1024, 2)
        return found

    def stop(self, *names: str) -> None:
        """Stop the named processes, or all of them."""
        ending = {name: self.processes.pop(name) for name in names or tuple(self.processes)}
        for process in ending.values():
            process.terminate()
        for process in ending.values():
            try:
                process.wait(20)
            except subprocess.TimeoutExpired:
                process.kill()
                process.wait()

    def ask(self, query: str, *arguments: object) -> list[Any]:
        """Run a query as the database administrator and return the rows."""
        return self.asker.rows(query, *arguments)

    def close(self) -> None:
        """Stop every process and close the database connection."""
        self.stop()
        self.asker.close()


@contextmanager
def world(servers: Servers, trusts: Mapping[str, Mapping[str, Any]]) -> Iterator[World]:
    """Set up a bridge for these trusts and their LMSs without starting it; stop its processes on exit."""
    name = f"world_{next(_numbers)}"
    folder = servers.folder / name
    folder.mkdir()
    (folder / "lms-token").write_text(TOKEN)
    sections = [files.trust_section(vpd, dict(lms)) for vpd, lms in trusts.items()]
    (folder / "bridge.yaml").write_text(yaml.safe_dump({"trusts": sections}))
    passwords = {service: secrets.token_urlsafe(18) for service in SERVICES}
    execute(servers.database.url, f"CREATE DATABASE {name}")
    url = servers.url(name)
    asyncio.run(migrate_at(url, passwords))
    queues = Queues(servers.broker.url)
    queues.clear()
    made = World(servers, folder, name, url, passwords, queues, Asker(url))
    try:
        yield made
    finally:
        made.close()
        made.queues.clear()
        made.queues.close()
        execute(servers.database.url, f"DROP DATABASE {name} WITH (FORCE)")
