"""The types with which each ``main.py`` wires a service: its dependencies and its parts."""

from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from functools import cached_property
from pathlib import Path
from typing import Any, Protocol

import httpx2
from fastapi import APIRouter
from sqlalchemy.ext.asyncio import AsyncConnection
from starlette.types import ASGIApp

from shared.common.clock import Clock
from shared.common.metrics.snapshot import GaugeReading
from shared.config import BridgeConfig, TrustConfig
from shared.contracts.issues import Issue
from shared.db.engine import TrustReader
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.messaging.audit import AuditEntry
from shared.messaging.broker import Broker
from shared.messaging.consumer import Consumer
from shared.platform.republish.republisher import StateRepublisher
from shared.platform.scheduler.runner import Scheduler


async def _release_nothing() -> None:
    """Do nothing: there are no resources to release."""


@dataclass(frozen=True, slots=True)
class Context:
    """Everything a service is built from."""

    config: BridgeConfig
    work: UnitOfWorkFactory
    broker: Broker
    clock: Clock
    reader: TrustReader
    files: Path
    archive: Path
    embedded: bool = field(kw_only=True)
    """All services share one process, which works on a folder and ends when it is idle."""
    settle_seconds: float = 0.0
    claim_seconds: float = 15.0
    every_record: bool = False
    """Send every record as its own message, even one that is already known."""
    lanes: int = 1
    """Batches in flight per busy consumer."""
    api_token: str = ""
    """The token with which services authenticate to each other."""
    faults: Callable[[], Mapping[str, Sequence[str]]] = dict
    """Settings errors by trust, which leave the previous settings active."""
    removals: Callable[[], Mapping[str, datetime]] = dict
    """When trusts were removed from the settings."""
    peers: Callable[[str], httpx2.AsyncClient] | None = None
    """Connects to another service in this process, by name. Without it, services are called over HTTP."""


@dataclass(frozen=True, slots=True)
class BackgroundTask:
    """Background work that is not caused by a message. ``run`` returns how much it did, zero when idle."""

    name: str
    run: Callable[[], Awaitable[int]]
    waiting: Callable[[], Mapping[str, str]] = dict
    """Returns the blocked parts of the work, with reason codes. They do not affect readiness."""
    prompt: bool = False
    """Whether it polls as soon as a consumer, another task or a request has done something."""
    seldom: bool = False
    """Whether it polls less often: for time-driven work that is not urgent."""


IssueReader = Callable[[AsyncConnection, Sequence[TrustConfig], datetime], Awaitable[Sequence[Issue]]]
"""Returns a service's issues for these trusts at the given time."""

MetricsReader = Callable[[AsyncConnection, Sequence[TrustConfig], datetime], Awaitable[GaugeReading]]
"""Reads additional metrics for these trusts."""


async def _no_issues(*_: object) -> Sequence[Issue]:
    return ()


async def _no_metrics(*_: object) -> GaugeReading:
    return {}


@dataclass(frozen=True)
class Component:
    """A service, built but not running."""

    name: str
    work: UnitOfWorkFactory
    consumers: tuple[Consumer, ...] = ()
    jobs: tuple[BackgroundTask, ...] = ()
    on_demand: tuple[BackgroundTask, ...] = ()
    """Tasks that run on request instead of on a schedule, as in one-shot mode."""
    nights: Scheduler | None = None
    """The scheduler of its nightly steps, which runs as one of the tasks."""
    retelling: StateRepublisher | None = None
    """Republishes its state after the broker has lost messages; runs as one of the tasks."""
    attention: IssueReader = _no_issues
    figures: MetricsReader = _no_metrics
    build_router: Callable[[], APIRouter] = APIRouter
    leave: Callable[[], Awaitable[None]] = _release_nothing
    """Releases the resources that tasks hold between runs, after they have stopped."""
    guard: Callable[..., Any] | None = None
    """A FastAPI dependency that decides who may use the router, in place of the check of the one token."""
    record_audit: Callable[[AuditEntry], Awaitable[None]] | None = None
    """Stores an audit entry, in the service that owns the trail. The others send theirs through the outbox."""
    sender_routes: frozenset[tuple[str, str]] = frozenset()
    """Method and path of the routes that a trust's sender token opens, and that the public port serves."""
    pages: ASGIApp | None = None
    """Web pages, mounted below the router. They do their own authorisation."""

    @cached_property
    def router(self) -> APIRouter:
        """The service's API, built on first use: that is slow, and most commands on a folder never need it."""
        return self.build_router()


class Build(Protocol):
    """The factory that each service's ``main.py`` provides."""

    def __call__(self, context: Context) -> Component:
        """Wire the service."""
        ...
