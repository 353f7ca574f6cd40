"""Start the servers and run the bridge as it is deployed: one or more processes per service."""

import asyncio
import itertools
import json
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
from importlib import import_module
from pathlib import Path
from typing import Any, Final

import yaml

from bench.national import files
from bench.national.servers.database import DatabaseClient, execute
from bench.national.servers.queues import Queues
from esrbridge.embedded import as_role
from esrbridge.local.cluster import Cluster
from esrbridge.local.processes import free_ports
from shared.db.migrate import migrate_at
from shared.db.releases import SERVICES
from tools.servers import LocalPostgres, LocalRabbitMQ, postgres, rabbitmq

TOKEN: Final = "a-token-of-this-benchmark-only"
OPERATOR_TOKEN: Final = "the-token-of-this-benchmarks-operator"
"""The console token named ``bench``. The shared token makes no decisions."""
UNREACHABLE_LMS: Final = {"driver": "sandbox", "url": "http://127.0.0.1:9", "token_file": "lms-token"}
"""An unreachable LMS. This is cheapest: outbound stores the desired state and retries every few minutes."""

FILES_LMS: Final = {"driver": "files"}
"""A folder as the LMS: changes are written as CSV files, whose timestamps show when they left."""

SCAN_SECONDS: Final = 2.0
"""Polling interval of background tasks, the same as a service's default."""

START_SECONDS: Final = 600
"""Time allowed for a service to start on a busy machine."""

_STATEMENT: Final = re.compile(r"LOG:  (?:statement|execute [^:]*): (.*)")
_MIGRATE: Final = "import asyncio, json, shared.db.migrate as m; asyncio.run(m.migrate_at(*json.loads(input())))"

_deployment_numbers = itertools.count(1)


@dataclass
class Servers:
    """One PostgreSQL server and one RabbitMQ node, shared by a whole run."""

    folder: Path
    database: LocalPostgres
    broker: LocalRabbitMQ

    def pids(self) -> dict[str, int]:
        """Return the servers' process ids by name, omitting any server that we did not start."""
        pids = {}
        postmaster = self.folder / "postgres" / "pgdata" / "postmaster.pid"
        if postmaster.exists():
            pids["postgres"] = int(postmaster.read_text().splitlines()[0])
        if self.broker.node is not None:
            pids["rabbitmq"] = int((self.broker.node.folder / "server.pid").read_text())
        return pids

    def url(self, database: str) -> str:
        return self.database.url.rpartition("/")[0] + f"/{database}"

    def read_statements(self) -> list[str]:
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
def start_servers(folder: Path) -> Iterator[Servers]:
    """Start a dedicated database server and broker node."""
    with postgres(folder / "postgres", prefer_wheel=True) as database, rabbitmq(folder / "rabbitmq") as broker:
        yield Servers(folder, database, broker)


@dataclass
class Deployment:
    """A bridge with its own database and empty queues. Processes have names like ``people-2``."""

    servers: Servers
    folder: Path
    name: str
    url: str
    passwords: Mapping[str, str]
    queues: Queues
    db: DatabaseClient
    ports: dict[str, int] = field(default_factory=dict)
    processes: dict[str, subprocess.Popen[bytes]] = field(default_factory=dict)
    release: Path | None = None
    """The folder of an earlier release, whose services then run instead of the working tree's."""

    def start(
        self,
        *names: str,
        replicas: Mapping[str, int] | None = None,
        module: str = "",
        wait: bool = True,
        settings: Mapping[str, str] | None = None,
    ) -> None:
        """Start services with the given numbers of replicas and, if ``wait`` is set, wait until they are ready.

        ``module`` is run instead of ``esrbridge admin serve``. It is this tree's file, even for an earlier release.
        ``settings`` are extra environment variables; an empty value unsets one.
        """
        services = names or SERVICES
        started = [
            self._launch(service, number, module, settings or {})
            for service in services
            for number in range(1, 1 + (replicas or {}).get(service, 1))
        ]
        if wait:
            self._wait_ready(started)

    def _launch(self, service: str, number: int, module: str, settings: Mapping[str, str]) -> str:
        name = f"{service}-{number}" if number > 1 else service
        if name not in self.ports:
            (self.ports[name],) = free_ports(1)
        environment = os.environ | self._environment(service, name) | dict(settings)
        group = [] if self.release else ["admin"]  # the baselines before 0.3 have no groups
        command = ["-m", "esrbridge.cli", *group, "serve", service]
        if module:
            command = ["-P", str(import_module(module).__file__), service]
        python = sys.executable
        if self.release:
            python, environment["PYTHONPATH"] = str(self.release / ".venv" / "bin" / "python"), str(self.release)
        with (self.folder / f"{name}.log").open("wb") as log:
            self.processes[name] = subprocess.Popen(
                [python, *command], cwd=self.release,
                env={key: value for key, value in environment.items() if value}, stdout=log, stderr=log,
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
        deadline = time.monotonic() + START_SECONDS
        for name in names:
            while '"started"' not in self.read_log(name):
                if time.monotonic() > deadline or self.processes[name].poll() is not None:
                    raise SystemExit(f"{name} did not start:\n{self.read_log(name)[-2000:]}")
                time.sleep(0.1)

    def read_log(self, name: str) -> str:
        return (self.folder / f"{name}.log").read_text(errors="replace")

    def read_memory_mib(self) -> dict[str, float]:
        """Return each process's private memory in MiB, without file-backed pages, which the OS evicts at will."""
        memory = {}
        for name, process in self.processes.items():
            if process.poll() is not None:
                raise SystemExit(f"{name} has ended:\n{self.read_log(name)[-2000:]}")
            status = Path(f"/proc/{process.pid}/status").read_text().splitlines()
            private_kib = sum(int(line.split()[1]) for line in status if line.startswith(("RssAnon", "VmSwap")))
            memory[name] = round(private_kib / 1024, 2)
        return memory

    def stop(self, *names: str) -> None:
        """Stop the named processes, or all of them."""
        stopping = {name: self.processes.pop(name) for name in names or tuple(self.processes)}
        for process in stopping.values():
            process.terminate()
        for process in stopping.values():
            try:
                process.wait(20)
            except subprocess.TimeoutExpired:
                process.kill()
                process.wait()

    def query(self, sql: str, *arguments: object) -> list[Any]:
        """Run a query as the database administrator and return the rows."""
        return self.db.fetch_rows(sql, *arguments)

    def close(self) -> None:
        """Stop every process and close the database connection."""
        self.stop()
        self.db.close()


@contextmanager
def deploy_bridge(
    servers: Servers,
    trusts: Mapping[str, Mapping[str, Any]],
    settings: Mapping[str, Any] | None = None,
    *,
    release: Path | None = None,
) -> Iterator[Deployment]:
    """Set up a bridge for these trusts and their LMSs without starting it; stop its processes on exit."""
    name = f"world_{next(_deployment_numbers)}"
    folder = servers.folder / name
    folder.mkdir()
    (folder / "lms-token").write_text(TOKEN)
    sections = [files.build_trust_section(vpd, dict(lms)) | dict(settings or {}) for vpd, lms in trusts.items()]
    ports = dict(zip(SERVICES, free_ports(len(SERVICES)), strict=True))
    peers = {service: f"http://127.0.0.1:{port}" for service, port in ports.items() if service != "console"}
    (folder / "operator-token").write_text(OPERATOR_TOKEN)
    grants = [{"trust": "*", "roles": ["operator", "learning manager"]}]
    console = {"services": peers, "tokens": [{"name": "bench", "token_file": "operator-token", "grants": grants}]}
    (folder / "bridge.yaml").write_text(yaml.safe_dump({"console": console, "trusts": sections}))
    passwords = {service: secrets.token_urlsafe(18) for service in SERVICES}
    execute(servers.database.url, f"CREATE DATABASE {name}")
    url = servers.url(name)
    if release:
        command = [release / ".venv" / "bin" / "python", "-c", _MIGRATE]
        subprocess.run(command, input=json.dumps([url, passwords]), text=True, cwd=release, check=True)
    else:
        asyncio.run(migrate_at(url, passwords))
    queues = Queues(servers.broker.url)
    queues.clear()
    deployment = Deployment(servers, folder, name, url, passwords, queues, DatabaseClient(url), ports, release=release)
    try:
        yield deployment
    finally:
        deployment.close()
        deployment.queues.clear()
        deployment.queues.close()
        execute(servers.database.url, f"DROP DATABASE {name} WITH (FORCE)")
