"""The bridge as deployed: one process per service, with a real RabbitMQ and PostgreSQL."""

import asyncio
import os
import secrets
import shutil
import signal
import subprocess
import sys
from collections.abc import Awaitable, Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from types import MappingProxyType
from typing import Any

import httpx2

from esrbridge.embedded import as_role
from esrbridge.folder import STATE
from esrbridge.local.cluster import Cluster
from esrbridge.local.processes import free_ports
from shared.db.migrate import migrate_at
from shared.db.releases import SERVICES
from tests.e2e import story
from tests.e2e.launcher import ForkedProcess, Launcher
from tests.service.harness import write_operator_token
from tests.support.trust_settings import format_settings
from tests.support.waiting import TIMEOUT_SECONDS, eventually
from tools.servers import LocalRabbitMQ, postgres

ROOT = Path(__file__).parents[2]
TOKEN = "a-token-of-this-test-only"
STEP_TIMEOUT_SECONDS = 90.0
"""The time limit for each step of the story, including kills and restarts."""


def find_python(code: Path) -> str:
    """Return the interpreter of a release that has its own libraries, or else this one."""
    own = code / ".venv" / "bin" / "python"
    return str(own) if code != ROOT and own.exists() else sys.executable


@dataclass
class Stack:
    """Running processes, by name: the services, further replicas (``people.2``), and an LMS per trust (``lms-901``)."""

    folder: Path
    database: str
    passwords: Mapping[str, str]
    ports: Mapping[str, int]
    broker: LocalRabbitMQ
    cluster: Path
    is_forking: bool = True
    """Whether processes are forked from a launcher. One that lacks an import fails only in a new interpreter."""
    code: dict[str, Path] = field(default_factory=dict)
    """The folder from which each process takes its code, if not this checkout."""
    launchers: dict[tuple[Path, str], Launcher] = field(default_factory=dict)
    processes: dict[str, subprocess.Popen[bytes] | ForkedProcess] = field(default_factory=dict)
    client: httpx2.Client = field(
        default_factory=lambda: httpx2.Client(headers={"Authorization": f"Bearer {TOKEN}"}, timeout=TIMEOUT_SECONDS)
    )

    def start(self, name: str) -> None:
        """Start a process; its log goes to a file of its name."""
        code, log = self.code.get(name, ROOT), self.folder / f"{name}.log"
        arguments, environment = self._arguments(name), self._environment(name)
        if self.is_forking:
            self.processes[name] = self._get_launcher(code, name).start(arguments, environment, log)
            return
        with log.open("ab") as output:
            command = [find_python(code), "-m", *arguments]
            self.processes[name] = subprocess.Popen(command, env=environment, cwd=code, stderr=output, stdout=output)

    def _get_launcher(self, code: Path, name: str) -> Launcher:
        """A service's replicas have different launchers, or they would share a hash seed and so the order of sets."""
        key = code, name.partition(".")[2]
        if key not in self.launchers:
            self.launchers[key] = Launcher(find_python(code), code)
        return self.launchers[key]

    def kill(self, name: str) -> None:
        """Kill a process as a power cut would."""
        self.processes[name].send_signal(signal.SIGKILL)
        self.processes[name].wait()

    @contextmanager
    def frozen(self, name: str) -> Iterator[None]:
        """Freeze a process with its work in flight, and resume it when the block ends."""
        self.processes[name].send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            self.processes[name].send_signal(signal.SIGCONT)

    def kill_and_restart(self, name: str) -> None:
        """Kill a process, the broker (``rabbitmq``) or the database server (``postgres``), and start it again.

        The name ``emptied`` restarts the broker with all its data lost.
        """
        if name in ("rabbitmq", "emptied"):
            if name == "emptied" and self.broker.container:  # its files are out of reach once it is killed
                self.broker.control("stop_app")
                self.broker.control("reset")
            self.broker.kill()
            if name == "emptied" and self.broker.node:
                shutil.rmtree(self.broker.node.folder / "data")
            self.broker.restart()
        elif name == "postgres":
            self._restart_postgres()
        else:
            self.kill(name)
            self.start(name)

    def _restart_postgres(self) -> None:
        cluster = Cluster(self.cluster.resolve())
        pid, port = (int((cluster.data / "postmaster.pid").read_text().splitlines()[line]) for line in (0, 3))
        os.kill(pid, signal.SIGKILL)
        cluster.stop()  # clears what the killed server left
        cluster.start(port)

    def stop(self) -> None:
        """Stop every process."""
        self.client.close()
        for process in self.processes.values():
            process.terminate()
        for process in self.processes.values():
            try:
                process.wait(15)
            except subprocess.TimeoutExpired:
                process.kill()
                process.wait()
        for launcher in self.launchers.values():
            launcher.close()

    async def request_json(self, service: str, path: str, method: str = "GET", **options: Any) -> Any:
        """Call a service and return the JSON response, or None if the request fails."""
        url = f"http://127.0.0.1:{self.ports[service]}{path}"
        try:
            response = await asyncio.to_thread(self.client.request, method, url, **options)
        except httpx2.HTTPError:
            return None
        return response.json() if response.is_success else None

    async def wait_until(self, description: str, condition: Callable[[], Awaitable[bool]]) -> None:
        """Wait for a condition. On timeout, fail with the last lines of the logs."""
        await eventually(
            condition, timeout_seconds=STEP_TIMEOUT_SECONDS, explain=lambda: f"{description}\n{self.logs()}"
        )

    def logs(self) -> str:
        """Return the last lines of every log."""
        logs = {
            log.name: log.read_text(errors="replace").splitlines()[-8:] for log in sorted(self.folder.glob("*.log"))
        }
        return "\n".join("\n".join([f"--- {name}", *lines]) for name, lines in logs.items())

    def _arguments(self, name: str) -> list[str]:
        if name.startswith("lms-"):
            vpd = name.removeprefix("lms-")
            return [
                "sandbox", "lms", "--state", str(self.folder / f"{name}.sqlite"), "--vpd", vpd,
                "--token-file", str(self.folder / "lms-token"), "--port", str(self.ports[name]),
            ]  # fmt: skip
        return [f"services.{name.partition('.')[0]}.main"]

    def _environment(self, name: str) -> dict[str, str]:
        service = name.partition(".")[0]
        if service not in SERVICES:
            return dict(os.environ)
        return os.environ | {
            "ESRBRIDGE_DATABASE_URL": as_role(self.database, service, self.passwords[service]),
            "ESRBRIDGE_BROKER_URL": self.broker.url,
            "ESRBRIDGE_CONFIG": str(self.folder / "bridge.yaml"),
            "ESRBRIDGE_FILES": str(self.folder),
            "ESRBRIDGE_ARCHIVE": str(self.folder / "archive"),
            "ESRBRIDGE_PORT": str(self.ports[name]),
            "ESRBRIDGE_API_TOKEN": TOKEN,
            "ESRBRIDGE_SCAN_SECONDS": "0.2",
            "ESRBRIDGE_SETTLE_SECONDS": "0",
            "ESRBRIDGE_CLAIM_SECONDS": "2",
            "ESRBRIDGE_NOW": story.NOW,
        }


@contextmanager
def running_stack(
    folder: Path,
    cluster: Path,
    broker: LocalRabbitMQ,
    vpds: Sequence[str],
    processes: Sequence[str] = SERVICES,
    accounts: Mapping[str, Any] = MappingProxyType({}),
    *,
    own_settings: Mapping[str, Mapping[str, Any]] = MappingProxyType({}),
    is_forking: bool = True,
    **sections: Any,
) -> Iterator[Stack]:
    """Start a database server and ``processes``, and prepare an LMS per trust, which its story will start.

    ``accounts`` and any further keywords are sections of the trusts' settings. ``own_settings`` has more, by VPD.
    """
    passwords = {service: secrets.token_urlsafe(18) for service in SERVICES}
    names = [*processes, *(f"lms-{vpd}" for vpd in vpds)]
    ports = dict(zip(names, free_ports(len(names)), strict=True))
    (folder / "lms-token").write_text(TOKEN)
    trusts = []
    for vpd in vpds:
        story.prepare_lms(folder / f"lms-{vpd}.sqlite", vpd)
        lms = {"driver": "sandbox", "url": f"http://127.0.0.1:{ports[f'lms-{vpd}']}", "token_file": "lms-token"}
        trusts.append(story.trust(vpd, lms) | {"accounts": dict(accounts)} | sections | own_settings.get(vpd, {}))
    peers = {name: f"http://127.0.0.1:{ports[name]}" for name in SERVICES if name in ports and name != "console"}
    console = {"services": peers, "tokens": [write_operator_token(folder)]}
    (folder / "bridge.yaml").write_text(format_settings({"trusts": trusts, "console": console}))
    cluster = cluster / STATE / "postgres"  # where a database starts as a copy of the migrated one
    with postgres(cluster, prefer_wheel=True) as server:
        asyncio.run(migrate_at(server.url, passwords))
        stack = Stack(folder, server.url, passwords, ports, broker, cluster, is_forking)
        try:
            for name in processes:
                stack.start(name)
            yield stack
        finally:
            stack.stop()
