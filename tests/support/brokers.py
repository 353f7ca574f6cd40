"""RabbitMQ for tests: one node per worker and one virtual host per module, started only when a test needs them."""

import fcntl
import os
import secrets
from contextlib import contextmanager, suppress
from itertools import chain

import aio_pika
import httpx2
import pytest
from aio_pika.exceptions import AMQPError, ChannelNotFoundEntity
from yarl import URL

from shared.db.releases import SERVICES
from shared.messaging.topology import INSTALLATION, QUEUES
from tests.support.prerequisites import report_missing
from tests.support.waiting import TIMEOUT_SECONDS, run_in_thread
from tools.servers import rabbitmq
from tools.servers.docker import is_docker_available
from tools.servers.rabbitmq import find_server

_ADD_VHOST = (
    'ok = rabbit_vhost:add(<<"{name}">>, <<"tests">>), '
    'ok = rabbit_auth_backend_internal:set_permissions(<<"{user}">>, <<"{name}">>, '
    '<<".*">>, <<".*">>, <<".*">>, <<"tests">>)'
)


def require_installed_rabbitmq():
    """Return the ``rabbitmq-server`` program, for tests that a container cannot serve."""
    return find_server() or report_missing("rabbitmq-server", "Install micromamba or RabbitMQ.")


def start_broker(folder):
    """Return a context manager for a new node that the test may kill: an installed server, else a container."""
    if find_server() is None and not is_docker_available():
        report_missing(
            "RabbitMQ", "Install micromamba or RabbitMQ, or start Docker. docs/development/tests.md lists all options."
        )
    return rabbitmq(folder, prefer_installed=True)


@pytest.fixture(scope="session")
def rabbitmq_server(tmp_path_factory):
    """This worker's node. Tests may run ``rabbitmqctl`` on it, and must leave it as they found it."""
    with start_broker(tmp_path_factory.mktemp("rabbitmq")) as server:
        yield server


@pytest.fixture
def disposable_broker(tmp_path):
    """A node for this test alone, which it may kill, empty or reconfigure."""
    with start_broker(tmp_path / "rabbitmq") as server:
        yield server


@pytest.fixture
def rabbitmq_url(module_vhost):
    """The URL of the module's virtual host, without the messages and the claim that earlier tests left."""
    run_in_thread(_purge_queues(module_vhost))
    return module_vhost


@pytest.fixture(scope="module")
def purged_vhost(module_vhost):
    """Like ``rabbitmq_url``, for services that a whole file shares."""
    run_in_thread(_purge_queues(module_vhost))
    return module_vhost


@pytest.fixture(scope="module")
def module_vhost(request, tmp_path_factory):
    url, api = os.environ.get("ESRBRIDGE_TEST_BROKER_URL"), os.environ.get("ESRBRIDGE_TEST_BROKER_API")
    if not url:
        yield next(request.getfixturevalue("fresh_vhosts"))
        return
    if problem := run_in_thread(_try_connection(url)):
        pytest.fail(f"Cannot connect to RabbitMQ: {problem}. Check ESRBRIDGE_TEST_BROKER_URL.", pytrace=False)
    if api:
        with _external_vhost(URL(url), api) as vhost_url:
            yield vhost_url
    else:
        # There is only the virtual host in the URL, so the workers use it one at a time.
        with (tmp_path_factory.getbasetemp().parent / "vhost.lock").open("w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            yield url


@pytest.fixture(scope="session")
def fresh_vhosts(rabbitmq_server):
    """An iterator of URLs of unused virtual hosts on this worker's node.

    They are created ten at a time, because each start of ``rabbitmqctl`` takes a second or two. They are not deleted:
    the node ends with the session, and RabbitMQ 3.10 stops dead-lettering for good when a queue is deleted while its
    dead-letter worker starts.
    """
    url = URL(rabbitmq_server.url)

    def create_batch():
        names = [_make_vhost_name() for _ in range(10)]
        rabbitmq_server.control("eval", ", ".join(_ADD_VHOST.format(name=name, user=url.user) for name in names) + ".")
        return [str(url.with_path(name)) for name in names]

    return chain.from_iterable(iter(create_batch, None))


async def _try_connection(url):
    """Return why a connection fails, or None. Raising would print a traceback with the password in it."""
    try:
        await (await aio_pika.connect(url, timeout=TIMEOUT_SECONDS)).close()
    except (AMQPError, OSError, ValueError) as error:
        return type(error).__name__
    return None


async def _purge_queues(url):
    async with await aio_pika.connect(url) as connection:
        channel = await (await connection.channel()).get_underlay_channel()
        for exchange in (INSTALLATION, *(f"{service}.mark" for service in SERVICES)):
            await channel.exchange_delete(exchange)
        with suppress(ChannelNotFoundEntity):  # no service has declared them
            for queue in QUEUES:
                await channel.queue_purge(queue.name)
                await channel.queue_purge(queue.dead)


@contextmanager
def _external_vhost(url, api):
    """AMQP cannot create a virtual host, so a broker that runs elsewhere needs its management API."""
    name = _make_vhost_name()
    with httpx2.Client(
        base_url=api, auth=(url.user or "guest", url.password or "guest"), timeout=TIMEOUT_SECONDS
    ) as client:
        try:
            client.put(f"/api/vhosts/{name}", json={}).raise_for_status()  # its creator gets all permissions
        except httpx2.HTTPError as error:
            raise pytest.fail.Exception(
                f"Cannot create a virtual host at {api}: {error}. Put an administrator in ESRBRIDGE_TEST_BROKER_URL "
                "and the URL of the management API in ESRBRIDGE_TEST_BROKER_API.",
                pytrace=False,
            ) from None
        try:
            yield str(url.with_path(name))
        finally:
            client.delete(f"/api/vhosts/{name}").raise_for_status()


def _make_vhost_name():
    return f"test-{secrets.token_hex(6)}"
