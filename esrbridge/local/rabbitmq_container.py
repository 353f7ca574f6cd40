"""A RabbitMQ node in a Docker container, with the same controls as a private node."""

import subprocess

from esrbridge.local.docker import RunningContainer
from esrbridge.local.rabbitmq_node import CONTROL_ENVIRONMENT


class ContainerNode:
    """A containerised node whose data and port survive ``kill`` and ``start``."""

    def __init__(self, container: RunningContainer) -> None:
        self._container = container

    def kill(self) -> None:
        """Kill the node immediately to simulate a power failure."""
        self._container.handle.kill()
        self._container.handle.wait()

    def start(self) -> None:
        """Restart a killed node and wait until it accepts connections.

        Raises ``ContainerError`` on failure.
        """
        self._container.handle.start()
        self._container.wait_until_ready()

    def control(self, *arguments: str) -> str:
        """Run ``rabbitmqctl`` on the node and return its output. Raises CalledProcessError."""
        command = ["rabbitmqctl", *arguments]
        exit_code, output = self._container.handle.exec_run(command, environment=CONTROL_ENVIRONMENT)
        if exit_code:
            raise subprocess.CalledProcessError(exit_code, command, output)
        return str(output.decode())
