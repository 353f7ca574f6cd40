"""The parts of which a running service is made, and what they are built from. A folder's status imports this too."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from enum import Enum, auto
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, Protocol, Self, TypeVar, cast

from sqlalchemy.ext.asyncio import AsyncConnection

from shared.common.clock import Clock
from shared.config import BridgeConfig, TrustConfig
from shared.contracts.attention.issues import Issue
from shared.db.conditions import ALWAYS
from shared.db.engine import TrustReader
from shared.platform.progress.model import Backlog, Direction

if TYPE_CHECKING:
    import httpx2
    from fastapi import APIRouter
    from starlette.types import ASGIApp

    from shared.common.metrics.snapshot import GaugeReading
    from shared.db.unit_of_work import UnitOfWorkFactory
    from shared.messaging.broker import Broker
    from shared.messaging.consumer import Consumer
    from shared.platform.republish.republisher import StatePublisher, StateRepublisher
    from shared.platform.scheduler.runner import Scheduler
    from shared.platform.service.person_lookup import PersonLookup
    from shared.platform.task_causes import CauseReader
    from shared.settings.service_faults import ServiceFault

Shared = TypeVar("Shared")


@dataclass(frozen=True, slots=True)
class Context:
    """The dependencies needed to build a service."""

    config: BridgeConfig
    work: UnitOfWorkFactory
    broker: Broker
    clock: Clock
    reader: TrustReader
    files: Path
    archive: Path
    embedded: bool = field(kw_only=True)
    """Whether all services run in one process, which works on a folder and exits when idle."""
    settle_seconds: float = 0.0
    claim_seconds: float = 15.0
    every_record: bool = False
    """Send every record as its own message, even one that is already known."""
    lanes: int = 1
    """Batches in flight per busy consumer."""
    api_token: str = ""
    """The token with which services authenticate to each other. See ``list_shared_tokens``."""
    relay_key: str = ""
    """The key with which the console vouches for the callers that it has verified."""
    faults: Callable[[], Mapping[str, Sequence[str]]] = dict
    """Settings errors by trust, which leave the previous settings active."""
    removals: Callable[[], Mapping[str, datetime]] = dict
    """The removal time of each trust that was removed from the settings."""
    peers: Callable[[str], httpx2.AsyncClient] | None = None
    """Returns an in-process client for the named service. If None, services are called over HTTP."""
    find_site: Callable[[str], httpx2.AsyncBaseTransport | None] = lambda _: None
    """Returns the simulated LMS that a URL names, if it names one."""
    components: Mapping[str, Component] = field(default_factory=dict)
    """All services, if they are embedded. Unlike ``peers``, they need no routes, which are slow to build."""
    built: dict[Callable[[Context], object], object] = field(default_factory=dict, repr=False, compare=False)
    """What ``share`` has built. Each build of a service starts with a copy, so a caller can supply a stand-in."""

    def share(self, build: Callable[[Context], Shared]) -> Shared:
        """Return the service's one result of ``build``, so that its features can use the same object."""
        if build not in self.built:
            self.built[build] = build(self)
        return cast("Shared", self.built[build])


class Phase(Enum):
    """When a folder's run does a task. A phase starts only when the earlier ones have nothing to do.

    A running service does its tasks side by side instead.
    """

    RECOVER = auto()
    """Once, when the folder is opened. Never in a running service."""
    MAIN = auto()
    REREAD = auto()
    """Fetching what a running service would get from its next poll."""
    ANNOUNCE = auto()
    """Telling the other services how far the input has been applied."""
    COMPARE = auto()
    DEADLINES = auto()
    """Acting on the absence of something from ESR. It also runs between passes, once no input is waiting."""
    CONCLUDE = auto()
    """Work that needs the night's final state."""
    SEND_EARLY = auto()
    """Sending what would wait for its cut-off, if the run was asked to. Never in a running service."""
    RESEND = auto()
    VERIFY = auto()
    """Reading back what the run has written."""
    REPORT = auto()
    """Storing how the night has ended."""


REQUESTED_PHASES: Final = (Phase.RECOVER, Phase.SEND_EARLY)


@dataclass(frozen=True, slots=True)
class BackgroundTask:
    """A background task that is not triggered by messages. ``run`` returns the amount of work done, 0 if idle."""

    name: str
    run: Callable[[], Awaitable[int]]
    waiting: Callable[[], Mapping[str, str]] = dict
    """Returns the blocked parts of the work, with reason codes. They do not affect readiness."""
    direction: Direction | Mapping[str, Direction] | None = field(default=None, kw_only=True)
    """The direction that ``waiting`` blocks, or that of each folder in keys such as ``999/esr``. None means both."""
    has_own_issue: bool = field(default=False, kw_only=True)
    """Whether another issue reports what ``waiting`` does. Otherwise it stops the trust's mark."""
    prompt: bool = False
    """Whether it polls as soon as a consumer, another task or a request has done something."""
    seldom: bool = False
    """Whether it polls less often: for time-driven work that is not urgent."""
    phase: Phase = field(default=Phase.MAIN, kw_only=True)
    gives_way: bool = field(default=False, kw_only=True)
    """Whether a folder's run lets the other tasks work after each of its steps, instead of running it until idle."""
    retries_lms: bool = field(default=False, kw_only=True)
    """Whether a folder's run tries it again a few times while the LMS is unavailable."""
    when: str | Callable[[], str] = ALWAYS
    """An SQL condition that holds whenever ``run`` may have something to do, or a function that returns one.

    Those of all tasks are checked in one statement, and only the tasks whose condition holds are run.
    """

    def get_condition(self) -> str:
        """Return the current ``when``. A task with blocked work always runs, so that ``waiting`` stays current."""
        if self.waiting():
            return ALWAYS
        return self.when if isinstance(self.when, str) else self.when()


class Reloadable(Protocol):
    """A part of a service whose state outlives a change of settings."""

    def inherit(self, previous: Self) -> None:
        """Take over whatever the change does not affect. Neither part's background task is running."""
        ...


IssueReader = Callable[[AsyncConnection, Sequence[TrustConfig], datetime], Awaitable[Sequence[Issue]]]
"""Returns a service's issues for these trusts at the given time."""

MetricsReader = Callable[[AsyncConnection, Sequence[TrustConfig], datetime], Awaitable["GaugeReading"]]
"""Reads additional metrics for these trusts."""


ProgressReader = Callable[[], Awaitable[Sequence[tuple[str, str, int, int]]]]
"""Returns (trust, file, records accounted for, records) for each file."""


async def _no_issues(*_: object) -> Sequence[Issue]:
    return ()


def _build_empty_router() -> APIRouter:
    from fastapi import APIRouter  # noqa: PLC0415

    return APIRouter()


@dataclass(frozen=True, kw_only=True)
class Parts:
    """What a feature adds to a running service."""

    consumers: tuple[Consumer, ...] = ()
    jobs: tuple[BackgroundTask, ...] = ()
    publishers: Mapping[str, StatePublisher] = field(default_factory=dict)
    """Each republishes a part of its state after the broker has lost messages."""
    reloadables: Mapping[str, Reloadable] = field(default_factory=dict)
    """Each inherits from the part of the same name, in the component that this one replaces."""
    releases: tuple[Callable[[], Awaitable[None]], ...] = ()
    """Each releases resources that tasks hold between runs, after they have stopped."""
    metrics: tuple[MetricsReader, ...] = ()
    feed_resets: tuple[Callable[[], None], ...] = ()
    """Each makes an LMS feed due at once, for a folder's run, which cannot wait for the next poll."""
    waiting_input: tuple[str, ...] = ()
    """SQL conditions under which input has arrived and is not yet applied. See ``Phase.DEADLINES``."""
    progress: tuple[ProgressReader, ...] = ()


@dataclass(frozen=True)
class Component(Parts):
    """A service, built but not running: the parts of all its features, and what they have in common."""

    name: str
    work: UnitOfWorkFactory
    on_demand: tuple[BackgroundTask, ...] = ()
    """The tasks of ``REQUESTED_PHASES``."""
    when_idle: tuple[BackgroundTask, ...] = ()
    """In a folder's run, the other tasks that wait until ``jobs`` are idle. A running service has them in ``jobs``."""
    nights: Scheduler | None = None
    """The scheduler of its nightly steps, which runs as one of the tasks."""
    retelling: StateRepublisher | None = None
    """Runs the ``publishers``, as one of the tasks."""
    attention: IssueReader = _no_issues
    task_causes: tuple[CauseReader, ...] = ()
    backlogs: tuple[Backlog, ...] = ()
    """Where its work waits, besides the outbox."""
    build_router: Callable[[], APIRouter] = _build_empty_router
    build_lookup: Callable[[], PersonLookup] | None = None
    """Returns what says whom the names and numbers in its requests mean."""
    guard: Callable[..., Any] | None = None
    """A FastAPI dependency that authorises access to the router, replacing the shared token check."""
    sender_routes: frozenset[tuple[str, str]] = frozenset()
    """The (method, path) of each route that accepts a sender token and is served on the public port."""
    public_tokens: tuple[str, ...] = ()
    """The tokens with which the whole API is served on the public port."""
    pages: ASGIApp | None = None
    """Web pages, mounted below the router. They do their own authorisation."""
    find_faults: Callable[[], Sequence[ServiceFault]] = tuple
    """Returns the settings that it runs without, because it cannot use them."""

    @property
    def tasks(self) -> tuple[BackgroundTask, ...]:
        """The tasks of every phase."""
        return (*self.jobs, *self.on_demand, *self.when_idle)

    async def leave(self) -> None:
        """Release the resources that the tasks hold between runs."""
        for release in self.releases:
            await release()

    @cached_property
    def router(self) -> APIRouter:
        """The service's API router, built lazily because it is slow and most folder commands never need it."""
        return self.build_router()


class Build(Protocol):
    """The factory that each service's ``main.py`` provides."""

    def __call__(self, context: Context) -> Component:
        """Wire the service."""
        ...
