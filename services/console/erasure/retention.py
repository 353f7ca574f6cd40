"""Applies a trust's retention periods each night, or counts what they would remove."""

from collections import Counter
from collections.abc import AsyncIterator, Sequence
from datetime import date, datetime, timedelta
from typing import Final, NamedTuple

from sqlalchemy import ColumnElement, delete, func, select

from services.console.erasure import dead_letters
from services.console.erasure.requests import ErasureRequests
from services.console.schema import LETTERS
from shared.audit.entry import STATE_HISTORIES
from shared.audit.schema import AUDIT
from shared.config.bridge import BridgeConfig
from shared.config.retention import PERIODS, RetentionSettings
from shared.contracts.staff import erasure as contract
from shared.contracts.staff.erasure import PersonRecords, RetentionQuery, RetentionReport
from shared.db.conditions import check_condition, one_of
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import DecisionError
from shared.network.service_client import ServiceClient
from shared.platform.erasure import history, register
from shared.platform.scheduler.tasks import StepRun
from shared.settings import leaver_periods

ROWS_PER_TRANSACTION: Final = 2_000
PEOPLE_PER_PAGE: Final = 100
MAX_PERCENT: Final = 2
"""The share of the stored people that a day may erase without approval, if that is more than ``max_erasures``."""
ACTOR: Final = "retention"

_COUNT_NAMES: Final = {"leaver": "leavers", "withdrawn applicant": "withdrawn_applicants"}


def compute_due_day(person: PersonRecords, period_days: int, today: date) -> date:
    """Return the first day on which retention erases a person. An applicant's period counts from the news already."""
    day = (person.ended_on or today) + timedelta(days=period_days + 1)
    if person.status != "leaver":
        return day
    return max(day, (person.learnt_on or today) + timedelta(days=contract.NOTICE_DAYS))


class _DuePeople(NamedTuple):
    people: list[PersonRecords]
    coming: list[tuple[date, str]]
    limit: int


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
        due = await self._find_due(vpd, settings)
        admitted = await self._admit(vpd, due)
        counts = Counter(held=len(due.people) - len(admitted))
        async for people, postponed in self._iter_pages(vpd, admitted):
            for status, name in _COUNT_NAMES.items():
                chosen = [person for person in people if person.status == status]
                if chosen:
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
        due = await self._find_due(vpd, settings, contract.NOTICE_DAYS)
        async for people, postponed in self._iter_pages(vpd, due.people):
            for person in people:
                counts[_COUNT_NAMES[person.status]] += 1
                person_ids += person.file_numbers
            reasons |= postponed
        counts["postponed"] = len(reasons)
        async with self._work.reading() as connection:
            if settings.dead_letters_days:
                closed = select(func.count()).where(self._is_expired_letter(vpd, settings.dead_letters_days))
                counts["dead_letters"] = await connection.scalar(closed) or 0
            if settings.audit_days:
                old = select(func.count()).where(_is_expired_entry(vpd, settings.audit_days, self._work.clock.now()))
                counts["audit_entries"] = await connection.scalar(old) or 0
            unfinished = await register.list_unfinished(connection, vpd)
            has_history = await check_condition(connection, history.HAS_ANY, self._work.clock.now())
        recorded = (await self._client.call(contract.LIST_RESTORED.at(vpd))).states if has_history else {}
        return RetentionReport(
            days=settings.model_dump(include=set(PERIODS)),
            counts=counts,
            person_ids=person_ids[: query.limit],
            postponed=dict(list(reasons.items())[: query.limit]),
            unfinished=unfinished,
            coming={person_id: day for day, person_id in due.coming[: query.limit]},
            coming_count=len(due.coming),
            held=len(due.people) - len(await self._admit(vpd, due, is_preview=True)),
            recorded=dict(sorted(recorded.items())[: query.limit]),
            unfinished_count=len(unfinished),
            restored_count=list(recorded.values()).count("restored"),
        )

    async def set_leavers_period(self, vpd: str, answer: contract.LeaversAnswer) -> None:
        """Store a trust's answer. Raises DecisionError if there is none, or its settings decide."""
        trust = self._config.trust(vpd)
        if trust is None:
            raise DecisionError("the bridge does not serve this trust")
        if not answer.is_given:
            raise DecisionError("say how long leavers are kept. Give --leavers-days or --keep-leavers")
        async with self._work.engine.begin() as connection:
            await leaver_periods.save(connection, trust, answer.leavers_days, answer.who, answer.why)

    def _get_settings(self, vpd: str) -> RetentionSettings:
        trust = self._config.trust(vpd)
        return trust.retention if trust else RetentionSettings()

    async def _find_due(self, vpd: str, settings: RetentionSettings, days_ahead: int = 0) -> _DuePeople:
        """Return the people who are due by today or within some days, and how many a day may erase."""
        today = self._work.clock.today()
        periods = {"leaver": settings.leavers_days, "withdrawn applicant": settings.withdrawn_applicants_days}
        last_day = today + timedelta(days_ahead)
        leavers = _find_cut_off(last_day, settings.leavers_days)
        applicants = _find_cut_off(last_day, settings.withdrawn_applicants_days)
        due: list[PersonRecords] = []
        coming: list[tuple[date, str]] = []
        after, stored = "", 0
        while leavers or applicants:
            page = await self._client.call(
                contract.LIST_EXPIRED.at(vpd), leavers_before=leavers, applicants_before=applicants, after=after
            )
            async with self._work.reading() as connection:
                erased = await register.find(connection, [(vpd, min(person.file_numbers)) for person in page.people])
            for person in page.people:
                person_id = min(person.file_numbers)
                if (vpd, person_id) in erased:
                    continue
                day = compute_due_day(person, periods[person.status] or 0, today)
                if day <= today:
                    due.append(person)
                else:
                    coming.append((day, person_id))
            stored += page.stored
            after = page.next
            if not after:
                break
        return _DuePeople(due, sorted(coming), max(settings.max_erasures, stored * MAX_PERCENT // 100))

    async def _admit(self, vpd: str, due: _DuePeople, *, is_preview: bool = False) -> list[PersonRecords]:
        """Return who may be erased now. ``outbound`` holds the others, and drops those who are no longer due."""
        from shared.contracts.lms.approvals import ADMIT_ERASURES  # noqa: PLC0415

        people = {min(person.file_numbers): person for person in due.people}
        reasons = {person_id: str(person.status) for person_id, person in people.items()}
        result = await self._client.call(ADMIT_ERASURES.at(vpd), people=reasons, limit=due.limit, is_preview=is_preview)
        return [people[person_id] for person_id in result.person_ids]

    async def _iter_pages(
        self, vpd: str, people: Sequence[PersonRecords]
    ) -> AsyncIterator[tuple[list[PersonRecords], dict[str, str]]]:
        """Yield pages of the people to erase, each with the reasons for postponing others by person ID."""
        for start in range(0, len(people), PEOPLE_PER_PAGE):
            page = people[start : start + PEOPLE_PER_PAGE]
            postponed = await self._find_postponed(vpd, page)
            yield [person for person in page if min(person.file_numbers) not in postponed], postponed

    async def _find_postponed(self, vpd: str, people: Sequence[PersonRecords]) -> dict[str, str]:
        reasons: dict[str, str] = {}
        for check in await self._requests.check_people(vpd, people):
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

    def _is_expired_letter(self, vpd: str, days: int) -> ColumnElement[bool]:
        is_closed = (LETTERS.c.vpd == vpd) & LETTERS.c.state.in_(("resolved", "discarded"))
        return is_closed & (LETTERS.c.closed_at < self._work.clock.now() - timedelta(days=days))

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
        page = (
            select(AUDIT.c.id).where(_is_expired_entry(vpd, days, self._work.clock.now())).limit(ROWS_PER_TRANSACTION)
        )
        while True:
            async with self._work.engine.begin() as connection:
                numbers = list(await connection.scalars(page))
                await connection.execute(dead_letters.ALLOW_ERASING)
                await connection.execute(delete(AUDIT).where(AUDIT.c.vpd == vpd, one_of(AUDIT.c.id, numbers)))
            count += len(numbers)
            if len(numbers) < ROWS_PER_TRANSACTION:
                return count


def _is_expired_entry(vpd: str, days: int, now: datetime) -> ColumnElement[bool]:
    """What a service's rules may still read has no period. The trigger refuses what is less than a year old."""
    is_old = (AUDIT.c.at < now - timedelta(days=days)) & (AUDIT.c.at < func.now() - timedelta(days=365))
    return (AUDIT.c.vpd == vpd) & is_old & AUDIT.c.history.not_in(STATE_HISTORIES)


def _find_cut_off(day: date, period_days: int | None) -> date | None:
    """Return the day on which a period that ends on ``day`` began, if one is set."""
    return day - timedelta(period_days) if period_days else None
