"""Previews and registers erasures. Each service then does its own part; see ``shared.platform.erasure``."""

import asyncio
import hashlib
import json
from collections.abc import Mapping, Sequence
from datetime import date
from typing import Final

from services.console import store
from services.console.dead_letters import owners
from services.console.erasure import dead_letters
from services.console.peers import SERVICES
from services.console.schema import FEED
from shared.audit.entry import Entry
from shared.audit.hashes import get_staff_key, hash_person_id
from shared.audit.trail import record
from shared.common.person_numbers import refer_to
from shared.contracts.staff import erasure as contract
from shared.contracts.staff.erasure import ErasureProgress, ErasureReport, PersonRecords, ServiceCheck
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import DecisionError
from shared.esr.specification.layout import SEQUENCE_SPAN
from shared.network.service_client import ServiceClient, ServiceError
from shared.platform.erasure import register
from shared.platform.erasure.rules import Tombstone
from shared.platform.features.declaration import load_service
from shared.platform.subject_access import DataSubject, count_rows

STILL_ACTIVE: Final = (
    "this person works for the trust, has an offer or is due to start, on this or a merged record, so the next file "
    "would bring them back. End their record in ESR or in the non-staff list first"
)
ALWAYS_REMAINS: Final = (
    "The person ID, the day and a few check digits, to ignore their records and to recognise them if they come back.",
    "Audit entries, under a keyed hash and without the reasons that operators typed, until they expire.",
    "Their records in ESR and their account and training in the LMS. Nothing is withdrawn; erase them there too.",
    "In the LMS plugin, the account's link and change feed, until up to 30 days after the account is deleted there.",
    "Backups, until the host deletes them. If one is restored, the bridge erases the person again from erasures.txt.",
)
SERVER_REMAINS: Final = (
    "Deleted rows in PostgreSQL's free space, statistics and log, until it overwrites them.",
    "Messages on the broker until they are received, and in its files until later traffic has replaced them.",
)
FETCHED_REMAINS: Final = "Tables that the trust has fetched. Its feed has the person ID, to erase them there too."
DECIDING_SERVICES: Final = ("people", "outbound")
"""Only these can object to an erasure, so it is not registered while one of them is down. The others catch up."""


class ErasureRequests:
    """Handles requests to erase people. ``is_embedded``: the database is a folder's, whose files are rewritten too."""

    def __init__(self, work: UnitOfWorkFactory, client: ServiceClient, *, is_embedded: bool) -> None:
        self._work = work
        self._client = client
        self._is_embedded = is_embedded

    @property
    def remains(self) -> tuple[str, ...]:
        """The data that every erasure leaves."""
        return ALWAYS_REMAINS if self._is_embedded else (*ALWAYS_REMAINS, *SERVER_REMAINS)

    async def preview(self, vpd: str, person_id: str) -> tuple[PersonRecords, ErasureReport]:
        """Return a person's records and what erasing them would do. Raises DecisionError if nothing is stored."""
        person = await self._client.call(contract.GET_RECORDS.at(vpd), person_id=refer_to(person_id))
        person_ids = sorted(person.file_numbers)
        checks = await self.check_services(vpd, person_ids)
        rows = {service: check.rows for service, check in checks.items() if check.rows}
        if own_rows := await self._count_own_rows(vpd, person):
            rows["console"] = own_rows
        progress = await self.get_progress(vpd, person_ids[0])
        if not (rows or progress.erased_on):
            raise DecisionError("no data is stored for that person ID. Look it up with 'esrbridge people find'")
        refusals: set[str] = set()
        waits: set[str] = set()
        for check in checks.values():
            refusals.update(check.refusals.values())
            waits.update(check.waits.values())
        checksum = hashlib.sha256(json.dumps([person_ids, sorted(waits)]).encode()).hexdigest()[:32]
        if person.status == "active":
            refusals = {STILL_ACTIVE}
            waits = set()
        return person, ErasureReport(
            erased_on=progress.erased_on,
            unfinished=progress.unfinished,
            person_ids=person_ids,
            status=person.status,
            ended_on=person.ended_on,
            rows=rows,
            refusals=sorted(refusals),
            waits=sorted(waits),
            remains=[*_list_remains(checks), *self.remains, *([FETCHED_REMAINS] if FEED.name in own_rows else [])],
            checksum=checksum,
        )

    async def _count_own_rows(self, vpd: str, person: PersonRecords) -> dict[str, int]:
        letters = await self.find_letters(vpd, person)
        counts = {"dead_letters": len(letters), "edits": sum(row.edits for row in letters)}
        async with self._work.reading() as connection:
            counts |= await count_rows(connection, _to_subject(vpd, [person]), load_service("console").personal_data)
        return {name: count for name, count in counts.items() if count}

    async def erase(self, vpd: str, request: contract.EraseRequest) -> ErasureReport:
        """Register a person's erasure, and return what it covers. Raises DecisionError if they cannot be erased."""
        if not request.why.strip():
            raise DecisionError("a reason is required")
        person, report = await self.preview(vpd, request.person_id)
        if report.refusals:
            raise DecisionError(f"not erased: {'; '.join(report.refusals)}")
        if request.checksum and request.checksum != report.checksum:
            raise DecisionError("not erased: the person's records have changed since the preview. Check them again")
        if report.waits and not request.force:
            raise DecisionError(
                f"not erased: {'; '.join(report.waits)}. Try again later, or use --force to leave that undone"
            )
        reason = await self._client.call(contract.CHECK_REASON.at(vpd), person_ids=report.person_ids, text=request.why)
        if reason.mentions_person:
            raise DecisionError("the reason stays in the audit trail, so leave the person's details and name out of it")
        action = contract.FORCED_ERASE_ACTION if report.waits else contract.ERASE_ACTION
        await self.register(vpd, [person], request.who, action, request.why)
        return report.model_copy(update=dict(await self.get_progress(vpd, report.person_ids[0])))

    async def readmit(self, vpd: str, person_id: str) -> ErasureProgress:
        """Accept records under an erased person's ID again. Raises DecisionError if it is not erased."""
        today = self._work.clock.today()
        async with self._work.engine.begin() as connection:
            tombstone = (await register.find(connection, [(vpd, person_id)])).get((vpd, person_id))
            if tombstone is None:
                raise DecisionError("nobody with that person ID is erased. A non-staff ID is N- and the reference")
            await register.remove(connection, vpd, [tombstone.person_id], int(f"{today:%Y%m%d}") * SEQUENCE_SPAN)
        return await self.get_progress(vpd, tombstone.person_id)

    async def check_services(self, vpd: str, person_ids: Sequence[str]) -> dict[str, ServiceCheck]:
        """Ask the other services about these records. Raises ServiceError if one that could object does not respond."""

        async def check(service: str) -> ServiceCheck | None:
            try:
                return await self._client.call(contract.CHECK_ERASURE.at(vpd).on(service), person_ids=list(person_ids))
            except ServiceError:
                if service in DECIDING_SERVICES:
                    raise
                return None

        results = zip(SERVICES, await asyncio.gather(*map(check, SERVICES)), strict=True)
        return {service: result for service, result in results if result}

    async def check_people(self, vpd: str, people: Sequence[PersonRecords]) -> list[ServiceCheck]:
        """Return the services' checks of any number of people."""
        person_ids = _to_subject(vpd, people).person_ids
        checks = list[ServiceCheck]()
        for start in range(0, len(person_ids), contract.MAX_PEOPLE):
            checks += (await self.check_services(vpd, person_ids[start : start + contract.MAX_PEOPLE])).values()
        return checks

    async def find_letters(self, vpd: str, person: PersonRecords) -> Sequence[store.AnyRow]:
        """Return a person's dead letters."""
        async with self._work.reading() as connection:
            return await owners.find_letters(connection, vpd, [person.numbers])

    async def register(
        self,
        vpd: str,
        people: Sequence[PersonRecords],
        who: str,
        action: str,
        why: str,
        days: Mapping[str, date] | None = None,
    ) -> None:
        """Register and audit erasures in one transaction. ``days`` has the first day of those that are repeated.

        Dead letters are deleted here already, because the staff numbers that find some of them are not stored.
        """
        subject = _to_subject(vpd, people)
        tombstones = []
        for person in people:
            tombstones += _build_tombstones(person, days or {}, self._work.clock.today())
        async with self._work.engine.begin() as connection:
            await register.add(connection, vpd, tombstones, storage=self._is_embedded)
            letters = await owners.find_letters(connection, vpd, [person.numbers for person in people])
            await register.add_details(connection, vpd, dead_letters.list_details(letters, subject))
            await dead_letters.delete_letters(connection, vpd, [row.id for row in letters])
            await record(connection, Entry(vpd=vpd, who=who, action=action, why=why, person_ids=subject.person_ids))

    async def find_erased(self, vpd: str, person_hash: str) -> str:
        """Return the erased person ID that has this keyed hash; empty if there is none."""
        async with self._work.reading() as connection:
            key = await get_staff_key(connection, vpd)
            person_ids = await register.list_erased(connection, vpd)
        return next((erased for erased in person_ids if hash_person_id(key, vpd, erased) == person_hash), "")

    async def get_progress(self, vpd: str, person_id: str) -> ErasureProgress:
        """Return whether a person is erased, and which services have not finished."""
        async with self._work.reading() as connection:
            tombstone = (await register.find(connection, [(vpd, person_id)])).get((vpd, person_id))
            unfinished = (await register.list_unfinished(connection, vpd)).get(person_id, [])
            if not unfinished and self._is_embedded and await register.awaits_rewrite(connection, vpd, person_id):
                unfinished = [register.STORAGE]
        if tombstone is None:
            return ErasureProgress(erased_on=None, unfinished=unfinished)
        finished_on = None if unfinished else tombstone.finished_on
        return ErasureProgress(erased_on=finished_on or tombstone.erased_on, unfinished=unfinished)


def _to_subject(vpd: str, people: Sequence[PersonRecords]) -> DataSubject:
    return DataSubject(vpd, tuple(person_id for person in people for person_id in person.file_numbers))


def _build_tombstones(person: PersonRecords, days: Mapping[str, date], today: date) -> list[Tombstone]:
    return [
        Tombstone(person_id, days.get(person_id, today), file_number, person.numbers.identities.get(person_id, ""))
        for person_id, file_number in person.file_numbers.items()
    ]


def _list_remains(checks: Mapping[str, ServiceCheck]) -> list[str]:
    """Return what the services would keep, and which of them could not say."""
    remains: list[str] = []
    for check in checks.values():
        remains += check.remains
    silent = [name for name in SERVICES if name not in checks]
    return remains + [f"Not counted: the rows in {name}, which did not respond." for name in silent]
