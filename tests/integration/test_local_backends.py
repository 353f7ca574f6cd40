"""The local PostgreSQL and RabbitMQ servers: durability, authentication and clean shutdown."""

import asyncio
import gc
import os
import signal
import socket
import subprocess
import sys
import tempfile
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from types import SimpleNamespace

import aio_pika
import asyncpg
import pytest
from testcontainers.core.config import ConnectionMode

from esrbridge.local.cluster import Cluster, stop_orphan
from esrbridge.local.processes import command_line, free_ports, last_lines, read_pid, terminate_process, wait_until
from shared.errors import BackendUnavailableError
from tests.support.brokers import require_installed_rabbitmq
from tests.support.waiting import TIMEOUT_SECONDS, is_listening
from tools.servers import LocalRabbitMQ, postgres, rabbitmq
from tools.servers.apt import install_rabbitmq
from tools.servers.docker import ContainerError, choose_interface, container, is_docker_available
from tools.servers.rabbitmq import find_server
from tools.servers.rabbitmq_node import running_node

pytestmark = pytest.mark.sweep(3)

SET_HANG_UP = "import signal; signal.signal(signal.SIGHUP, signal.{})"

# Scripts that start a backend, use it, print "ready" and wait to be killed.
POSTGRES_OWNER = """
import asyncio, asyncpg, sys, time
from pathlib import Path
from tools.servers import postgres
async def insert(url):
    connection = await asyncpg.connect(url)
    await connection.execute("create table kept (line integer); insert into kept values (7)")
    await connection.close()
with postgres(Path(sys.argv[1]), prefer_wheel=True) as database:
    asyncio.run(insert(database.url))
    print("ready", flush=True)
    time.sleep(600)
"""
RABBITMQ_OWNER = """
import sys, time
from pathlib import Path
from tools.servers import rabbitmq
with rabbitmq(Path(sys.argv[1])):
    print("ready", flush=True)
    time.sleep(600)
"""


@pytest.fixture
def without_docker(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    """Make the Docker engine of a developer's machine invisible, so that the private node is what is tested."""
    monkeypatch.setenv("DOCKER_HOST", f"unix://{tmp_path}/no-engine.sock")


@pytest.fixture(scope="module")
def broker(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[LocalRabbitMQ, Path]]:
    require_installed_rabbitmq()
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("DOCKER_HOST", "unix:///nowhere/docker.sock")
        folder = tmp_path_factory.mktemp("broker") / "a folder with spaces"
        with rabbitmq(folder) as running:
            yield running, folder


async def fetch_value(url: str, query: str) -> object:
    connection = await asyncpg.connect(url)  # type: ignore[no-untyped-call]
    try:
        return await connection.fetchval(query)
    finally:
        await connection.close()


@contextmanager
def start_owner(script: str, folder: Path):
    command = [sys.executable, "-c", script, str(folder)]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True, start_new_session=True) as owner:
        try:
            yield owner
        finally:
            owner.kill()


def start_and_kill_owner(script: str, folder: Path) -> None:
    with start_owner(script, folder) as owner:
        assert owner.stdout.readline() == "ready\n"


def postmaster_pid(folder: Path) -> int:
    pid = read_pid(folder / "pgdata" / "postmaster.pid")
    assert pid is not None
    assert "postgres" in command_line(pid)
    return pid


def node_pids(folder: Path) -> list[int]:
    pids = [read_pid(folder / f"{name}.pid") for name in ("server", "epmd")]
    running = [pid for pid in pids if pid is not None and command_line(pid)]
    assert len(running) == 2
    return running


# --- PostgreSQL -------------------------------------------------------------------------------------------------


async def test_rows_survive_a_restart_in_a_folder_too_deep_for_a_socket(
    tmp_path: Path,
) -> None:
    folder = tmp_path / "deep folder".ljust(120, "x") / "postgres"
    with postgres(folder, prefer_wheel=True) as database:
        assert database.origin == "wheel"
        await fetch_value(database.url, "create table kept (line integer)")
        await fetch_value(database.url, "insert into kept values (7)")
        first = postmaster_pid(folder)
    assert not command_line(first)
    with postgres(folder, prefer_wheel=True) as database:
        assert await fetch_value(database.url, "select line from kept") == 7
        second = postmaster_pid(folder)
    assert not command_line(second)


async def test_private_folder_works_and_stays_private(tmp_path: Path) -> None:
    closed = tmp_path / "closed"
    closed.mkdir(mode=0o700)
    with postgres(closed / "postgres", prefer_wheel=True) as database:
        await fetch_value(database.url, "checkpoint")
    assert closed.stat().st_mode & 0o777 == 0o700


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGHUP, signal.SIGKILL])
async def test_postgres_stops_with_its_signalled_owner_and_keeps_the_rows(tmp_path: Path, number: int) -> None:
    # The tests themselves may run under nohup.
    with start_owner(SET_HANG_UP.format("SIG_DFL") + POSTGRES_OWNER, tmp_path) as owner:
        assert owner.stdout.readline() == "ready\n"
        server = postmaster_pid(tmp_path)
        os.killpg(owner.pid, number)
        assert owner.wait(TIMEOUT_SECONDS) == -number
    assert wait_until(lambda: not command_line(server), TIMEOUT_SECONDS if number == signal.SIGKILL else 0)
    with postgres(tmp_path, prefer_wheel=True) as database:
        assert await fetch_value(database.url, "select line from kept") == 7


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGKILL])
def test_postgres_stops_if_its_owner_is_signalled_during_start_up(tmp_path: Path, number: int) -> None:
    signal_on_launch = f"""
import os, subprocess
launch = subprocess.Popen.__init__
def launch_and_signal(self, command, **options):
    launch(self, command, **options)
    if "start" in command:
        os.kill(os.getpid(), {number})
subprocess.Popen.__init__ = launch_and_signal
"""
    with start_owner(signal_on_launch + POSTGRES_OWNER, tmp_path) as owner:
        assert owner.wait(TIMEOUT_SECONDS) == -number
    log = tmp_path / "pgdata" / "postgres.log"
    assert wait_until(lambda: "database system is shut down" in last_lines(log), TIMEOUT_SECONDS)


async def test_postgres_starts_beside_a_folder_that_a_killed_run_still_fills(tmp_path, monkeypatch):
    (tmp_path / "pgdata.unfinished" / "base").mkdir(parents=True)
    monkeypatch.setattr("shutil.rmtree", lambda *_, **__: None)  # as when files appear during the removal
    with postgres(tmp_path, prefer_wheel=True) as database:
        assert await fetch_value(database.url, "select 1") == 1


async def test_postgres_outlives_a_terminated_owner_while_another_process_uses_it(tmp_path: Path) -> None:
    with postgres(tmp_path, prefer_wheel=True) as database, start_owner(POSTGRES_OWNER, tmp_path) as owner:
        assert owner.stdout.readline() == "ready\n"
        owner.terminate()
        owner.wait(TIMEOUT_SECONDS)
        stop_orphan(tmp_path, 0)
        assert await fetch_value(database.url, "select line from kept") == 7


def test_a_hang_up_is_still_ignored_under_nohup(tmp_path: Path) -> None:
    with start_owner(SET_HANG_UP.format("SIG_IGN") + POSTGRES_OWNER, tmp_path) as owner:
        assert owner.stdout.readline() == "ready\n"
        owner.send_signal(signal.SIGHUP)
        owner.terminate()
        assert owner.wait(TIMEOUT_SECONDS) == -signal.SIGTERM


def test_a_server_without_a_user_is_replaced(tmp_path: Path) -> None:
    Cluster(tmp_path).start()
    orphan = postmaster_pid(tmp_path)
    with postgres(tmp_path, prefer_wheel=True):
        ours = postmaster_pid(tmp_path)
        assert not command_line(orphan)
    assert not command_line(ours)


async def test_rows_survive_the_killing_of_postgres_itself_in_the_middle_of_a_query(tmp_path: Path) -> None:
    with postgres(tmp_path, prefer_wheel=True) as database:
        await fetch_value(database.url, "create table kept (line integer)")
        await fetch_value(database.url, "insert into kept values (7)")
        query = "select count(*) from generate_series(1, 10000000)"
        running = asyncio.create_task(fetch_value(database.url, query))
        count_active = f"select count(*) from pg_stat_activity where state = 'active' and query = '{query}'"
        while await fetch_value(database.url, count_active) == 0:
            assert not running.done()
        os.kill(postmaster_pid(tmp_path), signal.SIGKILL)
    # The active session outlives its server, and nothing else may use the data until it ends.
    with postgres(tmp_path, prefer_wheel=True) as database:
        assert await fetch_value(database.url, "select line from kept") == 7
    await asyncio.gather(running, return_exceptions=True)


async def test_a_service_role_logs_in_with_its_password_only(tmp_path: Path) -> None:
    with postgres(tmp_path, prefer_wheel=True) as database:
        await fetch_value(database.url, "create role people login password 'right'")
        superuser = database.url.split("@")[0]
        assert (
            await fetch_value(database.url.replace(superuser, "postgresql://people:right"), "select user") == "people"
        )
        with pytest.raises(asyncpg.InvalidPasswordError):
            await fetch_value(database.url.replace(superuser, "postgresql://people:wrong"), "select user")
        with pytest.raises(asyncpg.InvalidPasswordError):
            await fetch_value(database.url.replace(superuser, "postgresql://postgres:wrong"), "select user")


async def test_users_of_one_folder_share_a_server_and_the_last_stops_it(tmp_path: Path) -> None:
    with postgres(tmp_path, prefer_wheel=True) as first:
        server = postmaster_pid(tmp_path)
        with postgres(tmp_path, prefer_wheel=True) as second:
            assert second.url == first.url
        assert await fetch_value(first.url, "select 1") == 1
    assert not command_line(server)


def test_postgres_stops_when_the_work_on_it_fails(tmp_path: Path) -> None:
    class WorkFailedError(Exception):
        pass

    servers: list[int] = []

    def fail_while_running() -> None:
        with postgres(tmp_path, prefer_wheel=True):
            servers.append(postmaster_pid(tmp_path))
            raise WorkFailedError

    with pytest.raises(WorkFailedError):
        fail_while_running()
    assert not command_line(servers[0])


def test_stale_pid_file_neither_blocks_start_up_nor_kills_its_process(tmp_path: Path) -> None:
    with postgres(tmp_path, prefer_wheel=True):
        pass
    with subprocess.Popen(["/bin/sleep", "600"]) as unrelated:
        try:
            (tmp_path / "pgdata" / "postmaster.pid").write_text(f"{unrelated.pid}\n")
            with postgres(tmp_path, prefer_wheel=True) as database:
                assert asyncio.run(fetch_value(database.url, "select 1")) == 1
            assert unrelated.poll() is None
        finally:
            unrelated.kill()


async def test_names_in_a_refused_row_do_not_reach_the_servers_log(tmp_path: Path) -> None:
    with postgres(tmp_path, prefer_wheel=True) as database:
        await fetch_value(database.url, "create table people (name text primary key)")
        await fetch_value(database.url, "insert into people values ('Canary')")
        with pytest.raises(asyncpg.UniqueViolationError):
            await fetch_value(database.url, "insert into people values ('Canary')")
        log = (tmp_path / "pgdata" / "postgres.log").read_text()
    assert "duplicate key" in log
    assert "Canary" not in log


def test_data_of_an_unavailable_version_is_refused_naming_both(tmp_path: Path) -> None:
    (tmp_path / "pgdata").mkdir()
    (tmp_path / "pgdata" / "PG_VERSION").write_text("9\n")
    with pytest.raises(BackendUnavailableError, match=r"created by PostgreSQL 9\. Available versions: .*18"):
        postgres(tmp_path, prefer_wheel=True).__enter__()


# --- RabbitMQ ---------------------------------------------------------------------------------------------------


async def test_a_persistent_message_in_a_quorum_queue_survives_the_killing_of_the_node(
    broker: tuple[LocalRabbitMQ, Path],
) -> None:
    running, _ = broker
    assert running.origin == "private"
    async with await aio_pika.connect(running.url) as connection:
        channel = await connection.channel(publisher_confirms=True)
        await channel.declare_queue("kept", durable=True, arguments={"x-queue-type": "quorum"})
        message = aio_pika.Message(b"line 7", delivery_mode=aio_pika.DeliveryMode.PERSISTENT)
        await channel.default_exchange.publish(message, "kept", timeout=TIMEOUT_SECONDS)
    await asyncio.to_thread(running.kill)
    with pytest.raises(ConnectionError):
        await aio_pika.connect(running.url)
    await asyncio.to_thread(running.restart)
    async with await aio_pika.connect(running.url) as connection:
        queue = await (await connection.channel()).get_queue("kept")
        received = await queue.get(timeout=TIMEOUT_SECONDS)
        assert received.body == b"line 7"
        await received.ack()


def test_a_private_node_listens_on_the_loopback_address_only(broker: tuple[LocalRabbitMQ, Path]) -> None:
    running, folder = broker
    assert running.node is not None
    own = own_address()
    if own != "127.0.0.1":
        with pytest.raises(OSError, match="refused"):
            socket.create_connection((own, running.node.port), timeout=5)
    assert {".erlang.cookie", "data", "rabbitmq.log"} <= {path.name for path in folder.iterdir()}


def own_address() -> str:
    """Return this machine's outward-facing IP address, without sending anything."""
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
        try:
            probe.connect(("192.0.2.1", 9))
        except OSError:
            return "127.0.0.1"
        return str(probe.getsockname()[0])


@pytest.mark.usefixtures("without_docker")
def test_a_folder_whose_node_is_in_use_is_refused(broker: tuple[LocalRabbitMQ, Path]) -> None:
    _, folder = broker
    with pytest.raises(BackendUnavailableError, match="Another process is running RabbitMQ"):
        rabbitmq(folder).__enter__()


@pytest.mark.usefixtures("without_docker")
def test_orphaned_node_is_stopped_before_the_next_one_starts(tmp_path: Path) -> None:
    require_installed_rabbitmq()
    start_and_kill_owner(RABBITMQ_OWNER, tmp_path)
    orphans = node_pids(tmp_path)
    with rabbitmq(tmp_path):
        ours = node_pids(tmp_path)
        assert not [pid for pid in orphans if command_line(pid)]
    assert not [pid for pid in ours if command_line(pid)]


def test_failed_start_reports_the_output_and_stops_epmd(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    server = tmp_path / "rabbitmq-server"
    server.write_text("#!/bin/sh\n/bin/cp epmd.pid seen.pid\necho no room on the disk\nexit 1\n")
    server.chmod(0o755)
    tools = tmp_path / "epmd"
    tools.write_text("#!/bin/sh\nexec /bin/sleep 600\n")
    tools.chmod(0o755)
    monkeypatch.setenv("PATH", "/nonexistent")  # epmd is found beside the server, as in a conda environment
    with pytest.raises(BackendUnavailableError, match="no room on the disk"):
        running_node(tmp_path, server).__enter__()
    epmd = read_pid(tmp_path / "seen.pid")
    assert epmd is not None
    assert not command_line(epmd)


def test_a_broker_that_is_not_ours_cannot_be_killed(tmp_path: Path) -> None:
    with (
        rabbitmq(tmp_path, external_url="amqp://broker.example/") as running,
        pytest.raises(BackendUnavailableError, match="this one is given"),
    ):
        running.kill()


def test_the_debian_wrapper_in_path_is_the_last_place_looked_for(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("ESRBRIDGE_RABBITMQ_SERVER", raising=False)  # set where the tests run on a chosen server
    plain, wrapper = tmp_path / "lib" / "rabbitmq-server", tmp_path / "sbin" / "rabbitmq-server"
    for file in (plain, wrapper):
        file.parent.mkdir()
        file.touch(mode=0o755)
    assert find_server((plain,), str(wrapper.parent)) == plain
    assert find_server((), str(wrapper.parent)) == wrapper
    assert find_server((), str(tmp_path)) is None


# --- both -------------------------------------------------------------------------------------------------------


def test_given_urls_are_passed_through_and_nothing_is_started(tmp_path: Path) -> None:
    folder = tmp_path / "untouched"
    with (
        postgres(folder, external_url="postgresql://db.example/bridge") as database,
        rabbitmq(folder, external_url="amqp://broker.example/") as running,
    ):
        assert (database.url, database.origin) == ("postgresql://db.example/bridge", "given")
        assert (running.url, running.origin) == ("amqp://broker.example/", "given")
    assert not folder.exists()


@pytest.mark.usefixtures("without_docker")
def test_foreground_command_prints_exports_and_stops_on_sigterm(tmp_path: Path) -> None:
    environment = {name: value for name, value in os.environ.items() if not name.startswith("ESRBRIDGE_")}
    command = [sys.executable, "-m", "tools.servers", "--dir", str(tmp_path)]
    with subprocess.Popen(
        command, env=environment | {"ESRBRIDGE_BROKER_URL": "amqp://broker.example/"}, stdout=subprocess.PIPE, text=True
    ) as process:
        try:
            assert process.stdout is not None
            database, broker_line = process.stdout.readline(), process.stdout.readline()
            server = postmaster_pid(tmp_path / "postgres")
            process.terminate()
            assert process.wait(TIMEOUT_SECONDS) == 0
        finally:
            process.kill()
    assert database.startswith("export ESRBRIDGE_ADMIN_DATABASE_URL=postgresql://postgres:")
    assert broker_line == "export ESRBRIDGE_BROKER_URL=amqp://broker.example/\n"
    assert not command_line(server)


@pytest.mark.parametrize(("status", "running"), [("200 OK", True), ("503 Service Unavailable", False)])
def test_a_docker_engine_counts_as_running_when_it_answers_a_ping(
    monkeypatch: pytest.MonkeyPatch, status: str, running: bool
) -> None:
    # Not in tmp_path: the path of a unix socket may be 107 bytes at most.
    with tempfile.TemporaryDirectory() as folder, socket.socket(socket.AF_UNIX) as engine:
        engine.bind(f"{folder}/engine.sock")
        engine.listen()
        monkeypatch.setenv("DOCKER_HOST", f"unix://{folder}/engine.sock")
        responder = threading.Thread(target=respond_once, args=(engine, status))
        responder.start()
        assert is_docker_available() is running
        responder.join()


def respond_once(engine: socket.socket, status: str) -> None:
    connection, _ = engine.accept()
    with connection:
        assert connection.recv(1024).startswith(b"GET /_ping")
        connection.sendall(f"HTTP/1.0 {status}\r\nContent-Length: 2\r\n\r\nOK".encode())


@pytest.mark.usefixtures("without_docker")
def test_a_docker_client_without_an_engine_counts_as_no_docker() -> None:
    assert not is_docker_available()


@pytest.mark.filterwarnings("ignore::pytest.PytestUnraisableExceptionWarning")  # Docker's client leaks its socket
@pytest.mark.usefixtures("without_docker")
def test_a_container_without_an_engine_is_an_error_of_its_own() -> None:
    with pytest.raises(ContainerError, match="engine did not respond"):
        container("postgres:17-alpine", 5432, {}, lambda _host, _port: True).__enter__()
    gc.collect()


@pytest.mark.parametrize(
    ("mode", "host", "interface"),
    [
        (ConnectionMode.docker_host, "localhost", "127.0.0.1"),
        (ConnectionMode.docker_host, "engine.example", ""),
        (ConnectionMode.gateway_ip, "localhost", ""),
    ],
)
def test_container_is_published_on_loopback_unless_the_engine_is_remote(mode, host, interface) -> None:
    assert choose_interface(SimpleNamespace(get_connection_mode=lambda: mode, host=lambda: host)) == interface


# --- the helpers ------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("before", [None, "#!/bin/sh\nexit 0\n"])
@pytest.mark.parametrize("result", [0, 100])
def test_no_service_may_start_while_apt_installs_and_the_old_policy_returns(
    tmp_path: Path, before: str | None, result: int
) -> None:
    policy, apt_get, log = tmp_path / "policy-rc.d", tmp_path / "apt-get", tmp_path / "apt.log"
    if before is not None:
        policy.write_text(before)
        policy.chmod(0o755)
    apt_get.write_text(f"#!/bin/sh\n{policy} rabbitmq-server start\necho policy $?, $*\nexit {result}\n")
    apt_get.chmod(0o755)
    if result == 0:
        install_rabbitmq(apt_get, log, policy)
        assert "install -o DPkg::Lock::Timeout=300 --yes --no-install-recommends rabbitmq-server" in log.read_text()
    else:
        with pytest.raises(BackendUnavailableError, match="apt-get update failed"):
            install_rabbitmq(apt_get, log, policy)
    assert "policy 101" in log.read_text()
    assert (policy.read_text() if policy.exists() else None) == before


def test_a_process_that_ignores_the_first_signal_is_killed() -> None:
    script = "trap '' TERM; echo ready; while :; do sleep 1; done"
    with subprocess.Popen(["/bin/sh", "-c", script], stdout=subprocess.PIPE, text=True) as stubborn:
        try:
            assert stubborn.stdout is not None
            assert stubborn.stdout.readline() == "ready\n"
            terminate_process(stubborn.pid, "echo ready", (signal.SIGTERM,), seconds=0.3)
            assert stubborn.wait(TIMEOUT_SECONDS) == -signal.SIGKILL
        finally:
            stubborn.kill()


def test_free_ports_are_different_and_outside_the_range_for_outgoing_connections() -> None:
    ports = free_ports(50)
    assert len(set(ports)) == 50
    assert all(20_000 <= port < 32_000 for port in ports)


def test_a_port_is_not_given_out_twice_while_its_server_starts(monkeypatch: pytest.MonkeyPatch) -> None:
    [port] = free_ports(1)
    monkeypatch.setattr("esrbridge.local.processes.PORTS", range(port, port + 1))
    with pytest.raises(BackendUnavailableError, match="No free TCP port"):
        free_ports(1)
    with socket.create_server(("127.0.0.1", port)):
        assert is_listening(port)


def test_waiting_ends_at_the_deadline() -> None:
    assert wait_until(lambda: True, 0)
    assert not wait_until(lambda: False, 0.01, interval=0.001)


def test_a_server_that_appears_after_the_check_for_orphans_is_replaced(tmp_path):
    cluster = Cluster(tmp_path.resolve())
    try:
        cluster.start()
        orphan = read_pid(cluster.data / "postmaster.pid")
        cluster.start()
        assert read_pid(cluster.data / "postmaster.pid") not in (None, orphan)
    finally:
        cluster.stop()
