"""Describe the environment of a run: the machine, software versions and the load at the start."""

import os
import platform
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from pamqp import commands

from bench.national.servers.database import DatabaseClient
from bench.national.servers.deployment import Servers
from bench.raw import RawClient, Reply


class _VersionClient(RawClient):
    """Records the version that the broker reports in the handshake."""

    version = "unknown"

    def _expect(self, expected: type[Reply]) -> Reply:
        method = super()._expect(expected)
        if isinstance(method, commands.Connection.Start):
            self.version = _to_text(method.server_properties.get("version", "unknown"))
        return method


def describe_machine(servers: Servers) -> dict[str, Any]:
    """Describe this machine and the servers on it."""
    client = _VersionClient(servers.broker.url)
    client.close()
    db = DatabaseClient(servers.database.url)
    postgresql = db.fetch_value("SHOW server_version")
    db.close()
    return {
        "at": f"{datetime.now(UTC):%Y-%m-%d %H:%M} UTC",
        "cores": os.cpu_count(),
        "processor": _read_processor_name(),
        "memory GiB": round(os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES") / 2**30),
        "system": platform.system() + " " + platform.release().split("-")[0],
        "python": platform.python_version(),
        "rabbitmq": client.version,
        "postgresql": postgresql,
        "load": round(os.getloadavg()[0], 2),
    }


def _to_text(value: object) -> str:
    return value.decode() if isinstance(value, bytes) else str(value)


def _read_processor_name() -> str:
    info = Path("/proc/cpuinfo")
    if not info.exists():
        return platform.processor() or platform.machine()
    models = [line.partition(":")[2].strip() for line in info.read_text().splitlines() if line.startswith("model name")]
    return models[0] if models else platform.machine()
