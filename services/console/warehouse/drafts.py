"""Collects from the services what has changed since a trust's last set of tables."""

import asyncio
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import date
from itertools import islice
from typing import Final

from services.console.attention import build_issue_check
from services.console.issues.collection import collect_issues
from services.console.tasks.collection import collect_tasks
from services.console.warehouse import rows, store
from services.console.warehouse.store import StampedRows, StoredSet
from shared.common.release import RELEASE
from shared.config import TrustConfig
from shared.contracts.attention.outcomes import LIST_MISSES
from shared.contracts.choices import MAX_ROWS
from shared.contracts.warehouse import sources
from shared.network.service_client import ServiceClient, ServiceUnavailableError
from shared.platform.service.component import Context
from shared.warehouse.packing import from_text, make_stamp, pack
from shared.warehouse.tables import Row, TableName

PAGE_SIZE: Final = 500
"""The number of people whose rows are unpacked at a time."""

_FROM_PEOPLE: Final[tuple[TableName, ...]] = ("people", "posts", "names")


def iter_pages(person_ids: Iterable[str]) -> Iterator[list[str]]:
    """Yield people a page at a time."""
    remaining = iter(person_ids)
    while page := list(islice(remaining, PAGE_SIZE)):
        yield page


@dataclass(slots=True)
class Draft:
    """A set that is being made, as its changes from ``previous``. None stands for rows that have ended."""

    trust: TrustConfig
    day: date
    night: sources.NightState
    previous: StoredSet | None
    changes: dict[TableName, dict[str, StampedRows | None]] = field(default_factory=lambda: defaultdict(dict))
    unread_training: dict[str, str] = field(default_factory=dict)
    """The new stamp of each person whose training has yet to be read. That takes minutes for a first set."""
    merged: Mapping[str, list[str]] = field(default_factory=dict)


class DraftCollector:
    """Fills in one draft. Its methods raise ServiceError."""

    def __init__(self, context: Context, client: ServiceClient, draft: Draft) -> None:
        self._context = context
        self._client = client
        self._vpd = draft.trust.vpd
        self.draft = draft

    async def collect_all_but_training(self) -> bool:
        """Return False if a file is only partly applied, so that the set has to wait."""
        found, places = await asyncio.gather(
            self._collect_requirements(), self._client.call(sources.GET_DELIVERY_STAMPS.at(self._vpd))
        )
        if found.is_loading:
            return False
        await asyncio.gather(
            self._collect_people(), self._choose_training(found, places), self._collect_misses(), self._collect_tasks()
        )
        return True

    async def collect_some_training(self) -> None:
        """Read a page of the training that has changed."""
        unread = self.draft.unread_training
        page = next(iter_pages(unread))
        records = [self.draft.merged.get(person_id, [person_id]) for person_id in page]
        training, all_answers = await asyncio.gather(
            self._client.call(sources.LIST_TRAINING.at(self._vpd), person_ids=page),
            self._client.call(sources.LIST_ANSWERS.at(self._vpd), groups=records),
        )
        for person_id, answers in zip(page, all_answers, strict=True):
            stamp = unread.pop(person_id)
            own = [rows.build_training_row(item, answers) for item in training.get(person_id, ())]
            self.draft.changes["training"][person_id] = StampedRows(stamp if rows.is_settled(own) else "", pack(own))

    async def _collect_requirements(self) -> sources.ComplianceChanges:
        known = await self._load_stamps("requirements")
        found = await self._client.call(sources.GET_COMPLIANCE_CHANGES.at(self._vpd), stamps=known)
        self._end_others("requirements", known, found.requirement_stamps)
        for person_id, content in from_text(found.requirements).items():
            self.draft.changes["requirements"][person_id] = StampedRows(found.requirement_stamps[person_id], content)
        return found

    async def _collect_people(self) -> None:
        known = await self._load_stamps("people")
        revisions = await self._client.call(sources.GET_PEOPLE_STAMPS.at(self._vpd))
        stamps = {person_id: f"{RELEASE} {revision}" for person_id, revision in revisions.items()}
        for name in _FROM_PEOPLE:
            self._end_others(name, known, stamps)
        for page in iter_pages(person_id for person_id, stamp in stamps.items() if stamp != known.get(person_id)):
            tables = await self._client.call(sources.GET_PEOPLE_ROWS.at(self._vpd), person_ids=page)
            for name, sent in tables.items():
                for person_id, content in from_text(sent).items():
                    self.draft.changes[name][person_id] = StampedRows(stamps[person_id], content)

    async def _choose_training(self, found: sources.ComplianceChanges, places: sources.Stamps) -> None:
        known = await self._load_stamps("training")
        self.draft.merged = found.merged
        self._end_others("training", known, found.training_stamps)
        for person_id, decided in found.training_stamps.items():
            records = found.merged.get(person_id, [person_id])
            stamp = make_stamp((decided, [places.get(record) for record in records]))
            if stamp != known.get(person_id):
                self.draft.unread_training[person_id] = stamp

    async def _collect_misses(self) -> None:
        by_person: dict[str, list[Row]] = defaultdict(list)
        after = ""
        while True:
            page = await self._client.call(LIST_MISSES.at(self._vpd), after=after)
            for miss in page:
                by_person[miss.person_id].append(rows.build_miss_row(miss))
            if len(page) < MAX_ROWS:
                break
            after = page[-1].cursor
        await self._replace_table("misses", by_person)

    async def _collect_tasks(self) -> None:
        context, trust = self._context, self.draft.trust
        async with context.work.reading() as connection:
            own_issues = await context.share(build_issue_check)(connection, [trust], context.clock.now())
            issues = await collect_issues(self._client, own_issues, connection, [trust])
        report = await collect_tasks(self._client, context.work, trust, issues)
        if report.unread:
            raise ServiceUnavailableError(f"{report.unread[0]} did not respond", report.unread[0])
        by_person: dict[str, list[Row]] = defaultdict(list)
        for task in report.tasks:
            by_person[task.person_id].append(rows.build_task_row(task))
        await self._replace_table("tasks", by_person)

    async def _replace_table(self, name: TableName, by_person: Mapping[str, Sequence[Row]]) -> None:
        known = await self._load_stamps(name)
        self._end_others(name, known, by_person)
        for person_id, own in by_person.items():
            if (stamp := make_stamp(own)) != known.get(person_id):
                self.draft.changes[name][person_id] = StampedRows(stamp, pack(own))

    def _end_others(self, name: TableName, known: Mapping[str, object], current: Mapping[str, object]) -> None:
        self.draft.changes[name] |= dict.fromkeys(known.keys() - current.keys())

    async def _load_stamps(self, name: TableName) -> dict[str, str]:
        async with self._context.work.reading() as connection:
            return await store.load_stamps(connection, self._vpd, name)
