"""Installs RabbitMQ with apt on Debian or Ubuntu, for CI machines running as root."""

import logging
import os
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from esrbridge.local.processes import last_lines
from shared.errors import BackendUnavailableError

#: Debian packages run this script before starting a service. Exit code 101 forbids the start.
POLICY = Path("/usr/sbin/policy-rc.d")
_FORBID = b"#!/bin/sh\nexit 101\n"

#: Timeout for one apt-get call. A slow mirror can take a few minutes.
APT_TIMEOUT_SECONDS = 600

#: Wait for the dpkg lock, which another installation may hold on a freshly booted machine.
LOCK_WAIT_OPTIONS = ("-o", "DPkg::Lock::Timeout=300")

_log = logging.getLogger(__name__)


def install_rabbitmq(apt_get: Path, log: Path, policy: Path = POLICY) -> None:
    """Install the package ``rabbitmq-server`` without starting the system's own broker.

    The package manager's output goes to ``log``. Debian's package still enables its service for the next boot; on a
    long-lived machine, disable it with ``systemctl disable rabbitmq-server``.

    Raises ``BackendUnavailableError`` with the end of apt-get's output on failure.
    """
    _log.warning("RabbitMQ is not installed; installing the package rabbitmq-server.")
    with _services_forbidden(policy), log.open("wb") as output:
        for command in (
            ["update"],
            ["install", *LOCK_WAIT_OPTIONS, "--yes", "--no-install-recommends", "rabbitmq-server"],
        ):
            try:
                subprocess.run(  # noqa: S603
                    [apt_get, "--quiet", *command],
                    env={**os.environ, "DEBIAN_FRONTEND": "noninteractive"},
                    stdin=subprocess.DEVNULL,
                    stdout=output,
                    stderr=subprocess.STDOUT,
                    timeout=APT_TIMEOUT_SECONDS,
                    check=True,
                )
            except (subprocess.CalledProcessError, subprocess.TimeoutExpired) as error:
                raise BackendUnavailableError(
                    f"apt-get {command[0]} failed, so RabbitMQ is not installed:\n{last_lines(log)}"
                ) from error


@contextmanager
def _services_forbidden(policy: Path) -> Iterator[None]:
    """Prevent packages from starting services, and restore the previous policy afterwards."""
    before = (policy.read_bytes(), policy.stat().st_mode) if policy.exists() else None
    policy.write_bytes(_FORBID)
    policy.chmod(0o755)
    try:
        yield
    finally:
        if before is None:
            policy.unlink()
        else:
            policy.write_bytes(before[0])
            policy.chmod(before[1])
