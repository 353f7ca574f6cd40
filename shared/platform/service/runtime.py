"""Runs a service's consumers, background tasks and HTTP server in one process."""

import asyncio
import gc
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from typing import Final

import structlog
import uvicorn
from fastapi import FastAPI, Request, Response
from fastapi.responses import JSONResponse
from sqlalchemy.exc import DBAPIError
from sqlalchemy.exc import TimeoutError as PoolTimeoutError

from shared.common.release import RELEASE
from shared.common.structured_logging import configure_logging
from shared.common.transient_errors import classify_error, get_error_code, get_sqlstate, is_transient
from shared.config import BridgeConfig
from shared.db.engine import TrustReader, make_engine
from shared.db.idle_connections import close_idle_connections
from shared.db.releases import require_this_release
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import (
    BrokerUnavailableError,
    ConfigurationError,
    DatabasePoolingError,
    DatabaseRefusedError,
    StorageUnavailableError,
    TransientError,
    VirtualHostTakenError,
)
from shared.messaging.rabbitmq import RabbitBroker
from shared.messaging.tracing.tracer import TRACER
from shared.network.tls import describe_failure, find_verification_error
from shared.platform.service.component import Build, Component, Context
from shared.platform.service.loops import ServiceLoops
from shared.platform.service.memory import release_memory_daily
from shared.platform.service.ports import PublicPortMiddleware, bind_ports, create_public_filter
from shared.platform.service.reloader import ServiceReloader
from shared.platform.service.web import WakeTasksMiddleware, create_http_app
from shared.settings.config_source import ConfigSource, FileConfigSource, StaticConfigSource
from shared.settings.environment import Settings, load_settings
from shared.settings.installation import get_installation_id
from shared.settings.startup_check import require_usable_config

STARTUP_TIMEOUT_SECONDS: Final = 120
"""How long a service waits at start-up for its database and broker before exiting to be restarted."""

MIN_TAKEOVER_SECONDS: Final = 10.0
"""A process that is merely starved of CPU must keep its locks, however short its leases are."""

CONSUMER_CONCURRENCY: Final = 2
"""Batches in flight per busy consumer: one is processed while the other waits for the database and broker."""

ALLOCATIONS_PER_COLLECTION: Final = 50_000
"""At Python's default, the garbage collector scans a batch's objects many times while they are still in use."""

BROKER_ADVICE: Final = (
    ". Check that the broker runs, that its virtual host exists, and that the user has permissions there"
)

log = structlog.get_logger(__name__)


def serve(name: str, build: Build) -> None:
    """Run a service until it is stopped. Exits with a message if the settings are invalid."""
    try:
        settings = load_settings()
        configure_logging(name, settings.log_level)
        TRACER.start(name, settings.tracing)
        require_usable_config(settings)
        app = make_app(name, build, settings)
        server = uvicorn.Server(uvicorn.Config(app, log_config=None, access_log=False))
        app.state.is_stopping = lambda: server.should_exit
        freeze_loaded_code()
        app.state.on_started = gc.freeze  # features import their code when they are built
        with bind_ports(settings.host, filter(None, (settings.port, settings.public_port))) as sockets:
            server.run(sockets)
    except ConfigurationError as error:
        raise SystemExit(str(error)) from error
    if not server.started:
        raise SystemExit(f"{name} did not start. Check the log for details")


def freeze_loaded_code() -> None:
    """Keep modules and classes out of garbage collections, which would otherwise scan them during a large report."""
    gc.collect()
    gc.freeze()
    gc.set_threshold(ALLOCATIONS_PER_COLLECTION)


def make_app(name: str, build: Build, settings: Settings, config: BridgeConfig | None = None) -> FastAPI:
    """Return the service as an application whose lifespan starts and stops its consumers and tasks.

    It reloads ``bridge.yaml`` on change, unless a fixed ``config`` is given.
    """
    engine = make_engine(
        settings.database_url,
        name=f"esrbridge-{name} {RELEASE}",  # a later release's migration waits for these sessions to end
        takeover_seconds=max(2 * settings.claim_seconds, MIN_TAKEOVER_SECONDS),
    )
    close_idle_connections(engine)
    broker = RabbitBroker(settings.broker_url)
    clock = settings.clock()
    follower = (
        StaticConfigSource(config) if config else FileConfigSource(settings.config, engine, settings.scan_seconds)
    )
    context = Context(
        config=follower.config,
        work=UnitOfWorkFactory(name, engine, broker, clock),
        broker=broker,
        clock=clock,
        reader=TrustReader(engine, name),
        files=settings.files,
        archive=settings.archive,
        settle_seconds=settings.settle_seconds,
        claim_seconds=settings.claim_seconds,
        embedded=False,
        every_record=settings.every_record,
        api_token=settings.api_token,
        lanes=CONSUMER_CONCURRENCY,
        faults=lambda: follower.faults,
        removals=lambda: follower.removals,
    )

    def install_routes(component: Component, loops: ServiceLoops) -> None:
        """Replace the routes with those of the rebuilt component. In-flight requests keep the old ones."""
        http_app = create_http_app(context, component, loops, follower, settings.api_token)
        app.router.routes = http_app.routes
        app.state.is_public = create_public_filter(component, http_app.routes)

    reloader = ServiceReloader(build, context, follower, settings.scan_seconds, install_routes)

    @asynccontextmanager
    async def lifespan(_: FastAPI) -> AsyncIterator[None]:
        memory_task = asyncio.create_task(release_memory_daily(clock), name="memory")
        try:
            await _wait_for_backends(context, app.state.is_stopping)
            if config is None:  # a fixed configuration is not stored, so it identifies no installation
                await _load_settings_and_claim_broker(context, broker, follower)
            async with reloader.running():
                app.state.on_started()
                log.info("started", port=settings.port)
                yield
        except (ConfigurationError, DatabasePoolingError, VirtualHostTakenError) as error:
            log.error("startup failed", code=error.code, error=error.sentence)  # noqa: TRY400 - keeps the advice
            raise
        finally:
            memory_task.cancel()
            await broker.stop()
            await engine.dispose()
            await asyncio.to_thread(TRACER.stop)

    app = FastAPI(title=f"ESR Bridge: {name}", lifespan=lifespan, openapi_url=None, redirect_slashes=False)
    app.state.is_stopping = lambda: False
    app.state.on_started = lambda: None
    app.add_middleware(WakeTasksMiddleware, wake=reloader.wake)
    if settings.public_port is not None:
        app.add_middleware(
            PublicPortMiddleware,
            port=settings.public_port,
            is_public=lambda scope: app.state.is_public(scope),  # noqa: PLW0108 - late binding is needed
        )
    for kind in (DBAPIError, PoolTimeoutError, TransientError, OSError):
        app.add_exception_handler(kind, _handle_backend_error)
    return app


async def _handle_backend_error(_: Request, error: Exception) -> Response:
    """Return 503 for an unavailable dependency or 422 for an unstorable value. Re-raise anything else."""
    if isinstance(error, DatabasePoolingError):
        return JSONResponse({"detail": error.sentence, "code": error.code}, 503)
    if is_transient(error):
        what = "disk is full or" if isinstance(error, StorageUnavailableError) else "database or broker is"
        return JSONResponse({"detail": f"the {what} unavailable. Try again later", "code": get_error_code(error)}, 503)
    if get_sqlstate(error).startswith(
        "22"
    ):  # PostgreSQL's "data exception" class, such as a NUL in text or an out-of-range number
        return JSONResponse({"detail": "a value is out of range or contains a character that cannot be stored"}, 422)
    raise error


async def _wait_for_backends(context: Context, is_stopping: Callable[[], bool]) -> None:
    """Wait for the database, its migration and the broker, so that a slow dependency does not crash the service.

    The server does not interrupt its start-up for a signal, so ``is_stopping`` says whether one has come.
    """
    deadline = asyncio.get_running_loop().time() + STARTUP_TIMEOUT_SECONDS
    while True:
        try:
            async with context.work.reading() as connection:
                await require_this_release(connection)
            await context.broker.start()
        except (ConfigurationError, DatabasePoolingError):
            raise
        except Exception as error:
            # Fail fast on bad credentials, while the person starting the service is still watching.
            is_permanent = classify_error(error) in {None, DatabaseRefusedError}
            if is_permanent or is_stopping() or asyncio.get_running_loop().time() > deadline:
                log.exception("startup failed", code=_root_cause(error))
                raise
            cause = describe_failure(error) + (BROKER_ADVICE if isinstance(error, BrokerUnavailableError) else "")
            log.warning("waiting for database and broker", code=get_error_code(error), error=cause)
            await asyncio.sleep(1)
        else:
            return


async def _load_settings_and_claim_broker(context: Context, broker: RabbitBroker, source: ConfigSource) -> None:
    """Load the settings, and raise VirtualHostTakenError if another installation uses the broker."""
    await source.load()
    async with context.work.reading() as connection:
        installation = await get_installation_id(connection)
    await broker.claim(installation)


def _root_cause(error: BaseException) -> str:
    """Return the root cause's class name: "InvalidPasswordError" helps an operator, "DBAPIError" does not."""
    if find_verification_error(error):
        return describe_failure(error)
    while error.__cause__ is not None:
        error = error.__cause__
    return type(error).__name__
