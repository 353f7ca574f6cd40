"""A private RabbitMQ node: own ports, own data, own cookie, nothing outside its folder, only on 127.0.0.1."""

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

#: Seconds until the node has to answer; it takes four to six on two cores.
START_SECONDS = 90.0
#: Seconds for an orderly stop, which takes about two.
STOP_SECONDS = 30.0
#: Seconds for one command; on a busy machine its start alone takes many.
CONTROL_SECONDS = 120
#: For ``rabbitmqctl``, as the server has it: Erlang's busy waiting makes a command many times slower on a busy machine.
CONTROL_ENVIRONMENT = {"RABBITMQ_CTL_ERL_ARGS": "+sbwt none +sbwtdcpu none +sbwtdio none"}

#: How an AMQP 0-9-1 client opens; a broker that is up answers with a method frame, whose first byte is 1.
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
    """Run a node on the data in ``folder`` for the duration of the context; see ``esrbridge.local.rabbitmq``.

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
    """One node and its port mapper (epmd). ``port`` is the AMQP port, the same over ``kill`` and ``start``."""

    def __init__(
        self, folder: Path, server: Path, *, name: str = "esrbridge", beside: "PrivateNode | None" = None
    ) -> None:
        """``beside``: a node that runs, whose port mapper and cookie this one shares, so that it may join it."""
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
        """Start the node and return when it answers; raise ``BackendUnavailableError`` with its log when not."""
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
        """End the node at once, as a power cut would; epmd stays.

        Waits before that until the declarations of quorum queues are on disk: before Ra 2.11 (RabbitMQ 3.13) they get
        there up to four seconds late, and a queue whose declaration is lost comes back without a leader for ever
        (rabbitmq/ra pull request 443). Messages need no such care.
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
        """Run ``rabbitmqctl`` on the node and return what it prints. Raises CalledProcessError."""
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
            # Two schedulers, for small machines; the last flag means nothing to Erlang, it marks the process as ours.
            "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS": (
                f"+S 2:2 -kernel inet_dist_use_interface {{127,0,0,1}} {self._marker}"
            ),
            **CONTROL_ENVIRONMENT,
            # Makes the start script become the broker instead of staying above it, so the pid we hold is the broker's.
            "RUNNING_UNDER_SYSTEMD": "true",
        }


def _find_epmd(server: Path) -> str:
    """Look beside the server first: a conda environment has its own Erlang, which is not on the PATH."""
    executable = shutil.which("epmd", path=server.parent) or shutil.which("epmd")
    if executable is None:
        raise BackendUnavailableError("RabbitMQ is installed, but Erlang's epmd was not found in PATH.")
    return executable
