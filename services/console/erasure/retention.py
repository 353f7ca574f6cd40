"""Applies a trust's retention periods each night, or counts what they would remove."""

from collections import Counter
from collections.abc import AsyncIterator, Sequence
from datetime import date, timedelta
from typing import Final

from sqlalchemy import ColumnElement, Table, delete, func, select, text

from services.console.erasure import dead_letters
from services.console.erasure.requests import ErasureRequests
from services.console.schema import ACTIONS, AUDIT_EVENTS, LETTERS
from shared.config.bridge import BridgeConfig, TrustConfig
from shared.config.retention import RetentionSettings
from shared.contracts import erasure as contract
from shared.contracts.erasure import PersonRecords, RetentionQuery, RetentionReport
from shared.db.conditions import one_of
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.network.service_client import ServiceClient
from shared.platform.erasure import register
from shared.platform.scheduler.schedule import Step
from shared.platform.scheduler.tasks import StepRun

PERIODS: Final = ("leavers_days", "withdrawn_applicants_days", "dead_letters_days", "audit_days")
ROWS_PER_TRANSACTION: Final = 2_000
ACTOR: Final = "retention"

_COUNT_NAMES: Final = {"leaver": "leavers", "withdrawn applicant": "withdrawn_applicants"}
_AUDIT_TABLES: Final = (AUDIT_EVENTS, ACTIONS)


def retention_step(trust: TrustConfig) -> Step | None:
    """Return the schedule of the retention step, which exists only while a period is set."""
    return Step("retention", "02:00") if any(getattr(trust.retention, name) for name in PERIODS) else None


class Retention:
    """Finds and removes what is past its retention period."""

    def __init__(
        self, work: UnitOfWorkFactory, config: BridgeConfig, client: ServiceClient, requests: ErasureRequests
    ) -> None:
        self._work = work
        self._config = config
        self._client = client
        self._requests = requests

    async def apply(self, run: StepRun) -> dict[str, int]:
        """Run the nightly step. Each page is committed on its own, so an interrupted run continues where it stopped."""
        vpd, settings = run.vpd, self._get_settings(run.vpd)
        counts = Counter[str]()
        async for people, postponed in self._iter_expired(vpd, settings):
            for status, name in _COUNT_NAMES.items():
                if chosen := [person for person in people if person.status == status]:
                    why = f"retention.{name}_days is {getattr(settings, f'{name}_days')}"
                    await self._requests.register(vpd, chosen, ACTOR, contract.ERASE_ACTION, why)
                    counts[name] += len(chosen)
            counts["postponed"] += len(postponed)
        if settings.dead_letters_days:
            counts["dead_letters"] = await self._delete_letters(vpd, settings.dead_letters_days)
        if settings.audit_days:
            counts["audit_entries"] = await self._delete_audit_entries(vpd, settings.audit_days)
        periods = [trust.retention.audit_days or 0 for trust in self._config.trusts]
        if all(periods):  # sign-ins belong to no trust, so the longest period applies
            await self._delete_audit_entries("", max(periods))
        return dict(+counts)

    async def preview(self, vpd: str, query: RetentionQuery) -> RetentionReport:
        """Count what the step would remove now, with the query's periods in place of the trust's."""
        settings = self._get_settings(vpd).model_copy(update=query.model_dump(include=set(PERIODS), exclude_none=True))
        counts = dict.fromkeys((*_COUNT_NAMES.values(), "postponed", "dead_letters", "audit_entries"), 0)
        person_ids: list[str] = []
        reasons: dict[str, str] = {}
        async for people, postponed in self._iter_expired(vpd, settings):
            for person in people:
                counts[_COUNT_NAMES[person.status]] += 1
                person_ids += person.file_numbers
            reasons |= postponed
        counts["postponed"] = len(reasons)
        async with self._work.reading() as connection:
            if settings.dead_letters_days:
                closed = select(func.count()).where(self._is_expired_letter(vpd, settings.dead_letters_days))
                counts["dead_letters"] = await connection.scalar(closed) or 0
            for table in _AUDIT_TABLES if settings.audit_days else ():
                old = select(func.count()).where(self._is_expired_entry(table, vpd, settings.audit_days or 0))
                counts["audit_entries"] += await connection.scalar(old) or 0
            unfinished = await register.list_unfinished(connection, vpd)
        return RetentionReport(
            days=settings.model_dump(include=set(PERIODS)),
            counts=counts,
            person_ids=person_ids[: query.limit],
            postponed=dict(list(reasons.items())[: query.limit]),
            unfinished=unfinished,
        )

    def _get_settings(self, vpd: str) -> RetentionSettings:
        trust = self._config.trust(vpd)
        return trust.retention if trust else RetentionSettings()

    async def _iter_expired(
        self, vpd: str, settings: RetentionSettings
    ) -> AsyncIterator[tuple[list[PersonRecords], dict[str, str]]]:
        """Yield pages of the people to erase, each with the reasons for postponing others by person ID."""
        leavers, applicants = self._go_back(settings.leavers_days), self._go_back(settings.withdrawn_applicants_days)
        after = ""
        while leavers or applicants:
            page = await self._client.call(
                contract.LIST_EXPIRED.at(vpd), leavers_before=leavers, applicants_before=applicants, after=after
            )
            async with self._work.reading() as connection:
                erased = await register.find(connection, [(vpd, min(person.file_numbers)) for person in page.people])
            people = [person for person in page.people if (vpd, min(person.file_numbers)) not in erased]
            postponed = await self._find_postponed(vpd, people)
            yield [person for person in people if min(person.file_numbers) not in postponed], postponed
            if not (after := page.next):
                return

    async def _find_postponed(self, vpd: str, people: Sequence[PersonRecords]) -> dict[str, str]:
        person_ids = [person_id for person in people for person_id in person.file_numbers]
        reasons: dict[str, str] = {}
        for start in range(0, len(person_ids), contract.MAX_PEOPLE):
            checks = await self._requests.check_services(vpd, person_ids[start : start + contract.MAX_PEOPLE])
            for check in checks.values():
                reasons |= check.waits | check.refusals
        postponed = {}
        for person in people:
            reason = next((reasons[key] for key in person.file_numbers if key in reasons), "")
            # It may be the record that rehires them, or a completion that ESR should get.
            if not reason and any(row.closed_at is None for row in await self._requests.find_letters(vpd, person)):
                reason = "they have an open dead letter"
            if reason:
                postponed[min(person.file_numbers)] = reason
        return postponed

    def _go_back(self, days: int | None) -> date | None:
        return self._work.clock.today() - timedelta(days=days) if days else None

    def _is_expired_letter(self, vpd: str, days: int) -> ColumnElement[bool]:
        is_closed = (LETTERS.c.vpd == vpd) & LETTERS.c.state.in_(("resolved", "discarded"))
        return is_closed & (LETTERS.c.closed_at < self._work.clock.now() - timedelta(days=days))

    def _is_expired_entry(self, table: Table, vpd: str, days: int) -> ColumnElement[bool]:
        # The triggers refuse anything younger than a year by the database's own clock.
        is_old = (table.c.at < self._work.clock.now() - timedelta(days=days)) & (
            table.c.at < func.now() - text("interval '365 days'")
        )
        return (table.c.vpd == vpd) & is_old

    async def _delete_letters(self, vpd: str, days: int) -> int:
        page = select(LETTERS.c.id).where(self._is_expired_letter(vpd, days)).limit(ROWS_PER_TRANSACTION)
        count = 0
        while True:
            async with self._work.engine.begin() as connection:
                letter_ids = list(await connection.scalars(page.with_for_update(skip_locked=True)))
                await dead_letters.delete_letters(connection, vpd, letter_ids)
            count += len(letter_ids)
            if len(letter_ids) < ROWS_PER_TRANSACTION:
                return count

    async def _delete_audit_entries(self, vpd: str, days: int) -> int:
        count = 0
        for table in _AUDIT_TABLES:
            page = select(table.c.id).where(self._is_expired_entry(table, vpd, days)).limit(ROWS_PER_TRANSACTION)
            while True:
                async with self._work.engine.begin() as connection:
                    numbers = list(await connection.scalars(page))
                    await connection.execute(dead_letters.ALLOW_ERASING)
                    await connection.execute(delete(table).where(table.c.vpd == vpd, one_of(table.c.id, numbers)))
                count += len(numbers)
                if len(numbers) < ROWS_PER_TRANSACTION:
                    break
        return count
