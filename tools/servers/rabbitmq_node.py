"""An isolated RabbitMQ node that listens on 127.0.0.1 and keeps its data and cookie in one folder."""

import fcntl
import hashlib
import os
import secrets
import shutil
import signal
import socket
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from esrbridge.local.processes import free_ports, last_lines, read_pid, terminate_process, wait_until
from shared.errors import BackendUnavailableError

#: Start-up timeout. Starting takes 4 to 6 seconds on two cores.
START_SECONDS = 90.0
#: Graceful shutdown timeout. Stopping takes about 2 seconds.
STOP_SECONDS = 30.0
#: Timeout for one ``rabbitmqctl`` command, which is slow to start on a busy machine.
CONTROL_SECONDS = 120
#: Disable Erlang's busy waiting for ``rabbitmqctl``, as for the server. It makes commands much slower under load.
CONTROL_ENVIRONMENT = {"RABBITMQ_CTL_ERL_ARGS": "+sbwt none +sbwtdcpu none +sbwtdio none"}

#: The AMQP 0-9-1 protocol header. A running broker replies with a method frame, whose first byte is 1.
_AMQP_HEADER = b"AMQP\x00\x00\x09\x01"


def is_broker_ready(host: str, port: int) -> bool:
    """Whether a broker at this address accepts AMQP 0-9-1 connections."""
    try:
        with socket.create_connection((host, port), timeout=2) as connection:
            connection.sendall(_AMQP_HEADER)
            return connection.recv(1) == b"\x01"
    except OSError:
        return False


@contextmanager
def running_node(folder: Path, server: Path) -> Iterator["PrivateNode"]:
    """Run a node on the data in ``folder`` for the duration of the context; see ``tools.servers.rabbitmq``.

    ``server`` is the program ``rabbitmq-server``. The folder lock distinguishes a node in use from an orphaned one,
    because the operating system releases the lock when its owner dies.
    """
    folder.mkdir(parents=True, exist_ok=True)
    with (folder / "owner.lock").open("a") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise BackendUnavailableError(
                f"Another process is running RabbitMQ in {folder}. Use that instance or a different folder."
            ) from None
        node = PrivateNode(folder.resolve(), server)
        node.stop_orphans()
        try:
            node.start()
            yield node
        finally:
            node.stop()


class PrivateNode:
    """A RabbitMQ node and its port mapper (epmd).

    ``port`` is the AMQP port and does not change across ``kill`` and ``start``.
    """

    def __init__(
        self, folder: Path, server: Path, *, name: str = "esrbridge", beside: "PrivateNode | None" = None
    ) -> None:
        """Configure the node.

        If ``beside`` is a running node, share its port mapper and cookie so that the two can form a cluster.
        """
        self.folder = folder
        self.name = f"{name}@localhost"
        self.port, self.epmd_port, self._distribution_port = free_ports(3)
        self._beside = beside
        if beside is not None:
            self.epmd_port = beside.epmd_port
        self._server = server
        self._marker = f"-esrbridge_folder {hashlib.sha256(bytes(folder)).hexdigest()[:16]}"
        self._processes: dict[str, subprocess.Popen[bytes]] = {}

    def stop_orphans(self) -> None:
        """Stop processes left in this folder by an owner that was killed."""
        for name, mark in (("server", self._marker), ("epmd", "epmd -port")):
            pid = read_pid(self._pid_file(name))
            if pid is not None:
                terminate_process(pid, mark, (signal.SIGTERM,), STOP_SECONDS)
                self._pid_file(name).unlink()

    def start(self) -> None:
        """Start the node and wait until it is ready.

        Raises ``BackendUnavailableError``, including the node's log, if it fails to start.
        """
        self._write_files()
        environment = self._environment()
        if "epmd" not in self._processes and self._beside is None:
            self._launch(
                "epmd", [_find_epmd(self._server), "-port", str(self.epmd_port), "-address", "127.0.0.1"], environment
            )
        server = self._launch("server", [str(self._server)], environment)
        wait_until(lambda: server.poll() is not None or is_broker_ready("127.0.0.1", self.port), START_SECONDS)
        if not is_broker_ready("127.0.0.1", self.port):
            self.stop()
            raise BackendUnavailableError(
                f"RabbitMQ did not start within {START_SECONDS:.0f} s. Last log lines:\n"
                f"{last_lines(self.folder / 'server.out')}\n{last_lines(self.folder / 'rabbitmq.log')}"
            )

    def kill(self) -> None:
        """Kill the node to simulate a power failure, leaving epmd running.

        First waits for quorum queue declarations to reach the disk. Before Ra 2.11 (RabbitMQ 3.13), they can be written
        up to 4 seconds late, and a queue whose declaration is lost never elects a leader again (rabbitmq/ra pull
        request 443). Messages are not affected.
        """
        if not wait_until(self._declarations_on_disk, STOP_SECONDS):
            raise BackendUnavailableError(f"RabbitMQ has not written its queue declarations in {self.folder}.")
        self._stop_process("server", signal.SIGKILL)

    def _declarations_on_disk(self) -> bool:
        """Whether every quorum queue's folder is listed in its node's registry file."""
        for register in (self.folder / "data").glob("*/quorum/*/names.dets"):
            known = register.read_bytes()
            queues = [path.name for path in register.parent.iterdir() if path.is_dir()]
            if any(queue.encode() not in known for queue in queues):
                return False
        return True

    def stop(self) -> None:
        """Stop the node and its epmd gracefully, if they are running."""
        self._stop_process("server", signal.SIGTERM)
        self._stop_process("epmd", signal.SIGTERM)

    def control(self, *arguments: str) -> str:
        """Run ``rabbitmqctl`` on the node and return its output. Raises CalledProcessError on failure."""
        result = subprocess.run(  # noqa: S603
            [self._server.with_name("rabbitmqctl"), "--node", self.name, *arguments],
            env=self._environment(),
            cwd=self.folder,
            capture_output=True,
            text=True,
            timeout=CONTROL_SECONDS,
            check=True,
        )
        return result.stdout

    def _stop_process(self, name: str, first: signal.Signals) -> None:
        process = self._processes.get(name)
        if process is None:
            return
        process.send_signal(first)
        try:
            process.wait(STOP_SECONDS)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()
        self._pid_file(name).unlink()
        del self._processes[name]

    def _launch(self, name: str, command: list[str], environment: dict[str, str]) -> subprocess.Popen[bytes]:
        with (self.folder / f"{name}.out").open("wb") as output:
            # A separate session, so that Ctrl-C reaches only this process, which stops the broker gracefully.
            process = subprocess.Popen(  # noqa: S603
                command,
                cwd=self.folder,
                env=environment,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=subprocess.STDOUT,
                start_new_session=True,
            )
        self._processes[name] = process
        self._pid_file(name).write_text(f"{process.pid}\n")
        return process

    def _pid_file(self, name: str) -> Path:
        return self.folder / f"{name}.pid"

    def _write_files(self) -> None:
        # In a network partition the minority pauses, because two active halves cannot be merged.
        (self.folder / "rabbitmq.conf").write_text(
            f"listeners.tcp.1 = 127.0.0.1:{self.port}\ncluster_partition_handling = pause_minority\n"
        )
        (self.folder / "enabled_plugins").write_text("[].\n")
        (self.folder / "env.conf").write_text("")
        cookie = self.folder / ".erlang.cookie"
        if not cookie.exists():
            cookie.touch(mode=0o600)
            shared = self._beside.folder / ".erlang.cookie" if self._beside else None
            cookie.write_text(shared.read_text() if shared else secrets.token_hex(20))

    def _environment(self) -> dict[str, str]:
        """Return the environment without inherited RabbitMQ or Erlang variables, plus the node's settings."""
        excluded_prefixes = ("RABBITMQ_", "ERL_", "XDG_", "NOTIFY_SOCKET")
        inherited = {name: value for name, value in os.environ.items() if not name.startswith(excluded_prefixes)}
        return inherited | {
            "HOME": str(self.folder),
            "ERL_EPMD_ADDRESS": "127.0.0.1",
            "ERL_EPMD_PORT": str(self.epmd_port),
            "RABBITMQ_NODENAME": self.name,
            "RABBITMQ_DIST_PORT": str(self._distribution_port),
            "RABBITMQ_MNESIA_BASE": str(self.folder / "data"),
            "RABBITMQ_LOG_BASE": str(self.folder),
            "RABBITMQ_LOGS": str(self.folder / "rabbitmq.log"),
            "RABBITMQ_CONFIG_FILE": str(self.folder / "rabbitmq.conf"),
            "RABBITMQ_ADVANCED_CONFIG_FILE": str(self.folder / "advanced.config"),
            "RABBITMQ_CONF_ENV_FILE": str(self.folder / "env.conf"),
            "RABBITMQ_ENABLED_PLUGINS_FILE": str(self.folder / "enabled_plugins"),
            # Use two schedulers to suit small machines. Erlang ignores the last flag, which identifies our process.
            "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS": (
                f"+S 2:2 -kernel inet_dist_use_interface {{127,0,0,1}} {self._marker}"
            ),
            **CONTROL_ENVIRONMENT,
            # Makes the start script exec the broker instead of forking it, so the PID we hold is the broker's.
            "RUNNING_UNDER_SYSTEMD": "true",
        }


def _find_epmd(server: Path) -> str:
    """Locate epmd, checking the server's folder first because a conda Erlang is not on PATH."""
    executable = shutil.which("epmd", path=server.parent) or shutil.which("epmd")
    if executable is None:
        raise BackendUnavailableError("RabbitMQ is installed, but Erlang's epmd was not found in PATH.")
    return executable
