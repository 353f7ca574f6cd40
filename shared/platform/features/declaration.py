"""The declaration of a feature. Both runtimes, the status and the list of tasks work from these, and name no feature.

A folder's status imports every declaration and builds nothing. So a declaration's module imports its handlers and
routes inside the functions that build them.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from importlib import import_module
from typing import TYPE_CHECKING, Any, NamedTuple

from sqlalchemy import Column, MetaData
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.common.feature_lists import SERVICE_NAMES, read_feature_list
from shared.common.json_types import Json
from shared.config import TrustConfig
from shared.contracts.attention.issues import Issue, IssueKind
from shared.db.conditions import ALWAYS
from shared.errors import ConfigurationError
from shared.platform.progress.model import Backlog
from shared.platform.scheduler.tasks import ScheduledTask, StepSchedule
from shared.platform.service.component import Context, IssueReader, Parts
from shared.platform.subject_access import PersonalDataTable
from shared.platform.task_causes import CauseReader, TaskQuery

if TYPE_CHECKING:
    from fastapi import APIRouter

    from shared.platform.erasure.api import Inspect
    from shared.platform.erasure.eraser import EraseAction
    from shared.platform.service.person_lookup import PersonLookup


@dataclass(frozen=True, slots=True)
class NightlyStep:
    """A step that runs once a day for each trust."""

    schedule: StepSchedule
    build: Callable[[Context], ScheduledTask]


@dataclass(frozen=True, slots=True)
class IssueQuery:
    """Finds issues with SQL. All features' queries are sent as one statement."""

    kind: IssueKind | None
    """None if the query names each row's kind, in the column ``what``."""
    sql: str
    """Selects ``vpd`` and ``number``, and perhaps ``code``, ``since`` and ``latest``.

    It may use :vpds, :planning (the trusts in plan mode), :now and :day.
    """
    parameters: Callable[[Sequence[TrustConfig], datetime], Mapping[str, object]] | None = None
    """Returns the values of any further parameters."""


@dataclass(frozen=True, slots=True)
class IssueCheck:
    """Finds the issues that a query cannot."""

    find: IssueReader
    when: str = ALWAYS
    """An SQL condition that holds whenever there may be any. A folder's status otherwise skips the check."""


class StatusRequest(NamedTuple):
    """What a part of a trust's status is read from."""

    connection: AsyncConnection
    trust: TrustConfig
    issues: Sequence[Issue]
    now: datetime

    @property
    def vpd(self) -> str:
        """The trust's VPD."""
        return self.trust.vpd


@dataclass(frozen=True, slots=True)
class StatusPart:
    """Some keys of a trust's status in a folder. Lists that several features give under one key are joined."""

    read: Callable[[StatusRequest], Awaitable[Json]]
    when: str = ALWAYS
    """An SQL condition that holds whenever ``read`` may return anything but ``otherwise``."""
    otherwise: Json = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Erasure:
    """What erasing a person means for a feature, besides deleting the rows of its ``personal_data``."""

    action: EraseAction
    inspect: Inspect | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Feature:
    """Everything that a feature adds to its service."""

    build_parts: Callable[[Context], Parts] | None = None
    """Returns its consumers and background tasks. It is called again whenever the settings change."""
    steps: tuple[NightlyStep, ...] = ()
    issues: tuple[TaskQuery | IssueQuery | IssueCheck, ...] = ()
    """Its incidents, tasks and notes, counted by kind and code."""
    task_causes: tuple[CauseReader, ...] = ()
    """Divide the issues that no ``TaskQuery`` finds into tasks. Otherwise such an issue is one task."""
    backlogs: tuple[Backlog, ...] = ()
    """Where its work waits, each with a deadline."""
    status: tuple[StatusPart, ...] = ()
    add_routes: Callable[[APIRouter, Context], None] | None = None
    sender_routes: tuple[tuple[str, str], ...] = ()
    """The (method, path) of each route that accepts a sender token and is served on the public port."""
    personal_data: tuple[PersonalDataTable, ...] = ()
    """The tables that a subject access export reads, and from which an erasure deletes."""
    typed_text: tuple[Column[Any], ...] = ()
    """The columns with typed text from which an erasure removes a person, besides its service's columns ``why``."""
    build_erasure: Callable[[Context], Erasure] | None = None
    build_lookup: Callable[[Context], PersonLookup] | None = None
    """Replaces the service's usual way to look a person up, which is to ask ``people`` and then its own tables."""


@dataclass(frozen=True, slots=True)
class Service:
    """A service's tables and features."""

    name: str
    metadata: MetaData
    features: tuple[Feature, ...]

    @property
    def steps(self) -> tuple[NightlyStep, ...]:
        """The steps of all its features."""
        return tuple(step for feature in self.features for step in feature.steps)

    @property
    def issues(self) -> tuple[IssueQuery | IssueCheck, ...]:
        """The issues of all its features."""
        return tuple(
            IssueQuery(source.kind, source.counting_sql, source.parameters) if isinstance(source, TaskQuery) else source
            for feature in self.features
            for source in feature.issues
        )

    @property
    def task_causes(self) -> tuple[CauseReader, ...]:
        """What finds the tasks of all its features."""
        queries = [source for feature in self.features for source in feature.issues if isinstance(source, TaskQuery)]
        return (*queries, *(reader for feature in self.features for reader in feature.task_causes))

    @property
    def backlogs(self) -> tuple[Backlog, ...]:
        """The backlogs of all its features."""
        return tuple(backlog for feature in self.features for backlog in feature.backlogs)

    @property
    def status(self) -> tuple[StatusPart, ...]:
        """The status of all its features."""
        return tuple(part for feature in self.features for part in feature.status)

    @property
    def sender_routes(self) -> frozenset[tuple[str, str]]:
        """The sender routes of all its features."""
        return frozenset(route for feature in self.features for route in feature.sender_routes)

    @property
    def personal_data(self) -> tuple[PersonalDataTable, ...]:
        """The personal data of all its features."""
        return tuple(table for feature in self.features for table in feature.personal_data)

    @property
    def typed_text(self) -> tuple[Column[Any], ...]:
        """The typed text of all its features."""
        return tuple(column for feature in self.features for column in feature.typed_text)

    @property
    def erasure_builders(self) -> tuple[Callable[[Context], Erasure], ...]:
        """The ``build_erasure`` of the features that have one."""
        return tuple(feature.build_erasure for feature in self.features if feature.build_erasure)


def load_service(name: str) -> Service:
    """Import the declarations that a service lists."""
    listed = read_feature_list(name)
    features = tuple(_import_feature(name, module) for module in listed.features)
    return Service(name, import_module(listed.schema).METADATA, features)


def load_services() -> list[Service]:
    """Import the declarations of every service, in the order in which work flows through them."""
    return [load_service(name) for name in SERVICE_NAMES]


def _import_feature(service: str, module: str) -> Feature:
    advice = f"Correct FEATURES in services/{service}/features/__init__.py"
    try:
        feature = getattr(import_module(module), "FEATURE", None)
    except ModuleNotFoundError as error:
        raise ConfigurationError(f"{module} cannot be imported: {error}. {advice}, or that module's imports") from error
    if not isinstance(feature, Feature):
        raise ConfigurationError(f"{module} has no FEATURE. {advice} to name the module that has")
    return feature
