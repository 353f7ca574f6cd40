"""What a service is made of, and what it is made from: the terms in which every ``main.py`` wires its parts."""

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

from shared.attention.matters import Matter
from shared.audit import AuditEntry
from shared.clock import Clock
from shared.config import BridgeConfig, TrustConfig
from shared.db.engine import Reader
from shared.db.unit import Work
from shared.messaging.broker import Broker
from shared.messaging.consumer import Consumer
from shared.metrics.snapshot import Reading
from shared.nights.runner import Nights
from shared.retelling.retelling import Retelling


async def _nothing() -> None:
    """There is nothing to let go of."""


@dataclass(frozen=True, slots=True)
class Context:
    """Everything a service is built from."""

    config: BridgeConfig
    work: Work
    broker: Broker
    clock: Clock
    reader: Reader
    files: Path
    archive: Path
    embedded: bool = field(kw_only=True)
    """All services share one process, which works on a folder and ends when it is idle."""
    settle_seconds: float = 0.0
    claim_seconds: float = 15.0
    every_record: bool = False
    """Each record travels by itself, also one that is known."""
    lanes: int = 1
    """Batches that each busy consumer has in hand at once."""
    api_token: str = ""
    """The token that services show each other."""
    faults: Callable[[], Mapping[str, Sequence[str]]] = dict
    """What is wrong with settings, which keeps the former ones in force: by trust."""
    removals: Callable[[], Mapping[str, datetime]] = dict
    """When trusts were removed from the settings."""
    peers: Callable[[str], httpx2.AsyncClient] | None = None
    """Connects to another service in this process, by name. Without it, services are called over HTTP."""


@dataclass(frozen=True, slots=True)
class Job:
    """Background work that is not caused by a message. ``run`` returns how much it did, zero when idle."""

    name: str
    run: Callable[[], Awaitable[int]]
    waiting: Callable[[], Mapping[str, str]] = dict
    """Which of many things the work is about wait, and the code why. The service is ready all the same."""
    prompt: bool = False
    """Whether it looks for work as soon as a consumer, another job or a request to its service has done something."""
    seldom: bool = False
    """Whether it looks less often than others: for what only time brings, and nobody waits for."""


Attention = Callable[[AsyncConnection, Sequence[TrustConfig], datetime], Awaitable[Sequence[Matter]]]
"""Says what of a service needs somebody at that moment, for all of these trusts."""

Figures = Callable[[AsyncConnection, Sequence[TrustConfig], datetime], Awaitable[Reading]]
"""Reads further figures of these trusts for ``/metrics``."""


async def _no_matters(*_: object) -> Sequence[Matter]:
    return ()


async def _no_figures(*_: object) -> Reading:
    return {}


@dataclass(frozen=True)
class Component:
    """A service, built but not running."""

    name: str
    work: Work
    consumers: tuple[Consumer, ...] = ()
    jobs: tuple[Job, ...] = ()
    on_demand: tuple[Job, ...] = ()
    """Work that is done when asked for, not by the clock: the one-shot mode asks."""
    nights: Nights | None = None
    """The steps of its nights; running them is one of the jobs."""
    retelling: Retelling | None = None
    """What it tells again after the broker has forgotten it; doing so is one of the jobs."""
    attention: Attention = _no_matters
    figures: Figures = _no_figures
    build_router: Callable[[], APIRouter] = APIRouter
    leave: Callable[[], Awaitable[None]] = _nothing
    """Lets go of what its jobs still hold between two runs, once they are not run any more."""
    guard: Callable[..., Any] | None = None
    """A FastAPI dependency that decides who may use the router, in place of the check of the one token."""
    record_audit: Callable[[AuditEntry], Awaitable[None]] | None = None
    """Stores an audit entry, in the service that owns the trail. The others send theirs through the outbox."""
    sender_routes: frozenset[tuple[str, str]] = frozenset()
    """Method and path of the routes that a trust's sender token opens, and that the public port serves."""
    pages: ASGIApp | None = None
    """Pages for people, below the router; they see to themselves who may see them."""

    @cached_property
    def router(self) -> APIRouter:
        """The service's API, built on first use: that is slow, and most commands on a folder never need it."""
        return self.build_router()


class Build(Protocol):
    """What each service's ``main.py`` offers."""

    def __call__(self, context: Context) -> Component:
        """Wire the service."""
        ...
