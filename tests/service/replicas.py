"""Running services that follow their own files of settings."""

import re
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path

import yaml

from esrbridge.local.processes import free_ports
from services.console.peers import SERVICES as PEERS
from shared.settings import syncing
from tests.service.harness import RunningService, running, write_operator_token

NORTH, SOUTH = "{vpd: 991, name: North}", "{vpd: 992, name: South}"


def create_starter(database, passwords, rabbitmq_url, tmp_path, monkeypatch):
    """Return a function that starts a service with a folder of its own, which holds a file for each trust."""
    [closed_port] = free_ports(1)
    console = {"services": dict.fromkeys(PEERS, f"http://127.0.0.1:{closed_port}")}
    console["tokens"] = [write_operator_token(tmp_path)]
    monkeypatch.setattr(syncing, "MIN_LEASE_SECONDS", 600)

    @asynccontextmanager
    async def start(service: str, folder: str, **files: str) -> AsyncIterator[RunningService]:
        (tmp_path / folder / "trusts.d").mkdir(parents=True)
        (tmp_path / folder / "bridge.yaml").write_text(yaml.safe_dump({"trusts_from": "trusts.d", "console": console}))
        for name, content in files.items():
            save(tmp_path / folder, name, content)
        login = {"database": database, "password": passwords[service], "broker": rabbitmq_url}
        async with running(service, files=tmp_path / folder, follows=True, **login) as started:
            yield started

    return start


def save(folder: Path, name: str, content: str) -> None:
    (folder / "new").write_text(re.sub(r"\}$", ", retention: {keep_leavers: true}}", content))
    (folder / "new").replace(folder / "trusts.d" / f"{name}.yaml")
