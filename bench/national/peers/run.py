"""Run the peers with the same servers and file as the bridge, each in its own database."""

import importlib.util
import os
import subprocess
import sys
import time
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final

from sqlalchemy.dialects import postgresql
from sqlalchemy.schema import CreateTable

from bench.national import files
from bench.national.peers.models import Base
from bench.national.servers.database import DatabaseClient, execute
from bench.national.servers.deployment import START_SECONDS, Servers
from bench.national.servers.monitoring import monitor_processes, wait_until
from bench.national.servers.queues import Queues

TIMEOUT_SECONDS: Final = 3600.0
MODULE: Final = "bench.national.peers"
_CELERY: Final = ("-m", "celery", "-A", f"{MODULE}.celery_peer", "worker", "--loglevel", "ERROR", "--concurrency")
WORKERS: Final[Mapping[str, tuple[tuple[str, ...], ...]]] = {
    "faststream": (("-m", f"{MODULE}.faststream_peer", "people"), ("-m", f"{MODULE}.faststream_peer", "desire")),
    "celery": (
        (*_CELERY, "4", "-Q", "peer.celery.records", "-n", "records@bench"),
        (*_CELERY, "4", "-Q", "peer.celery.events", "-n", "events@bench"),
    ),
}
"""The consumer processes of each peer."""


def is_installed(peer: str) -> bool:
    """Return whether a peer's libraries are installed (dependency group ``bench``)."""
    return importlib.util.find_spec(peer) is not None


def run(servers: Servers, peer: str, records: int) -> dict[str, Any]:
    """Process a full file with a peer; return the rate until the desired state is complete."""
    folder = servers.folder / f"peer-{peer}"
    file = files.write_full(folder, "901", files.count_people_for(records))
    database = f"peer_{peer}"
    execute(servers.database.url, f"CREATE DATABASE {database}")
    url = servers.url(database)
    execute(url, _build_ddl())
    environment = os.environ | {"PEER_DATABASE_URL": url, "PEER_BROKER_URL": servers.broker.url}
    environment["PYTHONPATH"] = os.pathsep.join(filter(None, (str(Path.cwd()), os.environ.get("PYTHONPATH"))))
    queues, db = Queues(servers.broker.url), DatabaseClient(url)
    names = (f"peer.{peer}.records", f"peer.{peer}.events")
    for name in names:
        queues.declare_plain(name)
    logs = [folder / f"{number}.log" for number in range(len(WORKERS[peer]))]
    workers = [_start(command, environment, log) for command, log in zip(WORKERS[peer], logs, strict=True)]

    def workers_ready() -> bool:
        for worker, log in zip(workers, logs, strict=True):
            if worker.poll() is not None:
                raise SystemExit(f"a worker of {peer} ended:\n{log.read_text()[-2000:]}")
        return all(map(queues.consumers, names))

    expected_rows = file.people * 2 + file.certifications + file.evidence
    try:
        wait_until("both workers at work", START_SECONDS, workers_ready)
        pids = {"people": workers[0].pid, "desire": workers[1].pid} | servers.pids()
        with monitor_processes(pids) as watch:
            start = time.perf_counter()
            splitter = _start(("-m", f"{MODULE}.{peer}_peer", "split", str(file.path)), environment, folder / "s.log")
            if splitter.wait():
                raise SystemExit((folder / "s.log").read_text()[-2000:])
            split = time.perf_counter()
            end = wait_until(
                "everything desired",
                TIMEOUT_SECONDS,
                lambda: db.fetch_value("SELECT count(*) FROM peer_desired") >= expected_rows,
            )
    finally:
        for worker in workers:
            worker.terminate()
        for worker in workers:
            worker.wait(30)
        for name in names:
            queues.delete(name)
        queues.close()
        db.close()
        execute(servers.database.url, f"DROP DATABASE {database} WITH (FORCE)")
    return {
        "records": file.records,
        "seconds": round(end - start, 3),
        "seconds until split": round(split - start, 3),
        "per second": round(file.records / (end - start), 1),
        "cpu seconds": watch.cpu,
        "peak MiB": watch.peaks(),
    }


def _start(command: tuple[str, ...], environment: Mapping[str, str], log: Path) -> subprocess.Popen[bytes]:
    with log.open("wb") as output:
        return subprocess.Popen([sys.executable, *command], env=environment, stdout=output, stderr=output)


def _build_ddl() -> str:
    dialect = postgresql.dialect()
    return ";".join(str(CreateTable(table).compile(dialect=dialect)) for table in Base.metadata.sorted_tables)
