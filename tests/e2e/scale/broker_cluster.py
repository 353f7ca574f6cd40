"""A local three-node RabbitMQ cluster behind one port, like a production cluster behind a load balancer."""

import asyncio
import secrets
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from threading import Thread

from tests.support.brokers import require_installed_rabbitmq
from tools.servers import LocalRabbitMQ
from tools.servers.rabbitmq_node import PrivateNode, running_node


@dataclass
class BrokerCluster:
    """The nodes, and a broker URL that reaches any responsive one."""

    nodes: list[PrivateNode]
    broker: LocalRabbitMQ

    def partition(self, number: int) -> None:
        """Cut the network between one node and the others; clients still reach all."""
        node = self.nodes[number]
        for other in self.nodes:
            if other is not node:
                node.control(
                    "eval",
                    f"erlang:set_cookie('{other.name}', {_random_cookie()}), erlang:disconnect_node('{other.name}').",
                )

    def heal(self, number: int) -> None:
        """Heal the partition."""
        node = self.nodes[number]
        for other in self.nodes:
            if other is not node:
                node.control(
                    "eval", f"erlang:set_cookie('{other.name}', erlang:get_cookie()), net_adm:ping('{other.name}')."
                )


@contextmanager
def broker_cluster(folder: Path) -> Iterator[BrokerCluster]:
    """Start a cluster of three nodes."""
    server = require_installed_rabbitmq()
    with ExitStack() as stack:
        first = stack.enter_context(running_node(folder / "one", server))
        nodes = [first]
        for name in ("two", "three"):
            (folder / name).mkdir(parents=True)
            node = PrivateNode((folder / name).resolve(), server, name=name, beside=first)
            stack.callback(node.stop)
            node.start()
            for command in (["stop_app"], ["join_cluster", first.name], ["start_app"]):
                node.control(*command)
            nodes.append(node)
        port = stack.enter_context(_balancer([node.port for node in nodes]))
        yield BrokerCluster(nodes, LocalRabbitMQ(f"amqp://guest:guest@127.0.0.1:{port}/", "given"))


@contextmanager
def _balancer(ports: list[int]) -> Iterator[int]:
    """Yield a port that forwards to the first of these ports that speaks AMQP. Runs in its own thread."""
    loop = asyncio.new_event_loop()
    thread = Thread(target=loop.run_forever)
    thread.start()

    async def pipe(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with suppress(OSError):
            while data := await reader.read(65536):
                writer.write(data)
                await writer.drain()
        writer.transport.abort()

    async def accept(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        header = await reader.read(8)
        for port in ports:
            with suppress(OSError, TimeoutError):
                upstream_reader, upstream_writer = await asyncio.open_connection("127.0.0.1", port)
                upstream_writer.write(header)
                if first := await asyncio.wait_for(upstream_reader.read(65536), 5):
                    writer.write(first)
                    await asyncio.gather(pipe(reader, upstream_writer), pipe(upstream_reader, writer))
                    return
                upstream_writer.transport.abort()
        writer.transport.abort()

    async def serve() -> asyncio.Server:
        return await asyncio.start_server(accept, "127.0.0.1")

    async def shut_down() -> None:
        server.close()
        others = asyncio.all_tasks() - {asyncio.current_task()}
        for task in others:
            task.cancel()
        await asyncio.gather(*others, return_exceptions=True)

    server = asyncio.run_coroutine_threadsafe(serve(), loop).result()
    try:
        yield server.sockets[0].getsockname()[1]
    finally:
        asyncio.run_coroutine_threadsafe(shut_down(), loop).result()
        loop.call_soon_threadsafe(loop.stop)
        thread.join()
        loop.close()


def _random_cookie() -> str:
    return f"c{secrets.token_hex(8)}"
