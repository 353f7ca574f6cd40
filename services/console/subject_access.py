"""Assembles the subject access export: every service's data about a person, and their dead letters.

The export is never partial: an unavailable service is an error.
"""

import asyncio
import json
from collections.abc import Iterator, Mapping, Sequence
from datetime import datetime
from typing import Any, Final

from sqlalchemy import select
from sqlalchemy.ext.asyncio import AsyncConnection

from services.console import store
from services.console.dead_letters import views
from services.console.dead_letters.owners import find_letters, is_certainly_about
from shared.audit.hashes import get_staff_key, hash_person_id
from shared.audit.schema import AUDIT
from shared.audit.scope import note_people
from shared.common.clock import Clock
from shared.common.person_numbers import refer_to
from shared.contracts.administration.common import GET_PERSONAL_DATA, PersonalData, PersonalDataSection
from shared.contracts.administration.console import SubjectAccessExport
from shared.contracts.staff.erasure import GET_RECORDS
from shared.contracts.staff.lookup import PersonNumbers
from shared.db.engine import TrustReader
from shared.network.service_client import ServiceClient, ServiceError
from shared.platform.features.declaration import load_service
from shared.platform.subject_access import KEPT_INDEFINITELY, DataSubject
from shared.platform.subject_access_api import export_sections

SERVICES: Final = ("people", "competency", "outbound", "confirmations", "ingest")
"""The services to query, in the order in which they appear in the export."""
_MANAGER_COLUMNS: Final = ("supervisor_person_id", "manager_person_id")

NOT_INCLUDED: Final = (
    "Raw ESR and LMS files. They are not searched, and are deleted after the archive_days setting.",
    "Database and archive backups. The trust decides how long to keep them.",
    "Messages between services. They exist for a few seconds and contain the same data as the sections above.",
    "Mentions of this person in other people's records, for example as their manager.",
    "LMS accounts that were checked during the search for this person's account. They may belong to other people.",
    "Who viewed this export. This is recorded in the audit trail.",
    "Logs. They contain only record IDs, line numbers and codes, and no personal data.",
)


class IncompleteExportError(Exception):
    """A service did not respond."""

    def __init__(self, service: str) -> None:
        super().__init__(f"{service} did not respond, so the export would be incomplete")
        self.service = service


async def build_export(
    client: ServiceClient, reader: TrustReader, clock: Clock, vpd: str, person_id: str
) -> SubjectAccessExport:
    """Return the export of all the records that an erasure would cover. Raises IncompleteExportError."""
    try:
        records = await client.call(GET_RECORDS.at(vpd), person_id=refer_to(person_id))
    except ServiceError:
        raise IncompleteExportError("people") from None
    person_ids = sorted({person_id, *records.file_numbers})
    results = await asyncio.gather(*(_fetch_sections(client, service, vpd, person_ids) for service in SERVICES))
    parts = dict(zip(SERVICES, results, strict=True))
    async with reader.trust(vpd) as connection:
        letters = await export_dead_letters(connection, vpd, records.numbers)
        declared = await export_sections(
            connection, DataSubject(vpd, tuple(person_ids)), load_service("console").personal_data
        )
    services = [
        PersonalData(service=name, sections=sections)
        for name, sections in (*parts.items(), ("console", letters + declared))
        if sections
    ]
    return SubjectAccessExport(
        vpd=vpd, person_id=person_id, made_at=clock.now(), services=services, not_included=list(NOT_INCLUDED)
    )


def note_managers(export: Mapping[str, object]) -> None:
    """Add the managers whom an export's rows name to the audit entry of the request that hands it over."""
    note_people(_iter_managers(export["services"]))


def _iter_managers(value: object) -> Iterator[str]:
    if isinstance(value, dict):
        yield from (value[name] for name in _MANAGER_COLUMNS if isinstance(value.get(name), str))
        value = list(value.values())
    if isinstance(value, list):
        for item in value:
            yield from _iter_managers(item)


async def _fetch_sections(
    client: ServiceClient, service: str, vpd: str, person_ids: Sequence[str]
) -> list[PersonalDataSection]:
    """Return one service's data about all of a person's records. A row that is about several is listed once."""
    sections: dict[str, PersonalDataSection] = {}
    for person_id in person_ids:
        try:
            data = await client.call(GET_PERSONAL_DATA.on(service).at(vpd, refer_to(person_id)))
        except ServiceError:
            raise IncompleteExportError(service) from None
        for section in data.sections:
            earlier = sections[section.name].rows if section.name in sections else []
            added = [row for row in section.rows if row not in earlier]
            sections[section.name] = section.model_copy(update={"rows": earlier + added})
    return list(sections.values())


async def export_dead_letters(
    connection: AsyncConnection, vpd: str, person: PersonNumbers
) -> list[PersonalDataSection]:
    """Return a person's dead letters, as received and after each edit."""
    rows = [row for row in await find_letters(connection, vpd, [person]) if is_certainly_about(row, person)]
    about = [row.id for row in rows]
    letters, edits = [], []
    for row in rows:
        letters.append(views.to_summary(row).to_json() | {"record": _decode_body(store.decode_original(row).body)})
        for edit in await store.list_edits(connection, vpd, row.id):
            entry = {
                "letter": row.id,
                "number": edit.number,
                "at": edit.at.isoformat(),
                "record": _decode_body(edit.body),
            }
            edits.append(entry | {"columns": edit.columns})
    key = await get_staff_key(connection, vpd)
    hashes = [hash_person_id(key, vpd, person_id) for person_id in person.person_ids]
    is_about = (AUDIT.c.people.overlap(hashes) & (AUDIT.c.history != "letters")) | AUDIT.c.subject.in_(about)
    history = select(AUDIT).where(AUDIT.c.vpd == vpd, AUDIT.c.history != "", is_about).order_by(AUDIT.c.id)
    actions = [
        {"at": row.decided_at.isoformat(), "action": row.action, "about": row.subject, "why": row.why}
        for row in await connection.execute(history)
    ]
    sections = (
        ("dead_letters", "failed records about the person, as received", letters),
        ("edits", "operators' edits to those records", edits),
        (
            "actions",
            "what operators and rules decided about the person's records and account, with the reasons",
            actions,
        ),
    )
    return [
        PersonalDataSection(name=name, about=about, kept=KEPT_INDEFINITELY, rows=rows)
        for name, about, rows in sections
        if rows
    ]


def flatten(row: Mapping[str, Any], path: str = "") -> Iterator[tuple[str, str]]:
    """Yield a row's non-empty values, each with its path."""
    for name, value in row.items():
        value_path = f"{path}.{name}" if path else name
        if isinstance(value, Mapping):
            yield from flatten(value, value_path)
        elif isinstance(value, list):
            yield from flatten({str(index): item for index, item in enumerate(value, 1)}, value_path)
        elif value not in (None, ""):
            yield value_path, value if isinstance(value, str) else json.dumps(value)


def iter_values(file: Mapping[str, Any]) -> Iterator[tuple[str, str, int, str, str]]:
    """Yield every value of an export as service, section, row number, name and value."""
    for service in file["services"]:
        for section in service["sections"]:
            for number, row in enumerate(section["rows"], 1):
                for name, value in flatten(row):
                    yield service["service"], section["name"], number, name, value


def summarise_export(file: Mapping[str, Any]) -> list[dict[str, Any]]:
    """Return the export without values: each section's row count and field names."""
    return [
        {
            "service": service["service"],
            "sections": [
                {
                    "name": section["name"],
                    "about": section["about"],
                    "kept": section["kept"],
                    "rows": len(section["rows"]),
                    "names": sorted({name for row in section["rows"] for name, _ in flatten(row)}),
                }
                for section in service["sections"]
            ],
        }
        for service in file["services"]
    ]


def make_file_name(file: Mapping[str, Any], kind: str, today: datetime) -> str:
    """Return a download name that reveals nothing about the person."""
    return f"person-{file['vpd']}-{today:%Y%m%d-%H%M%S}.{kind}"


def _decode_body(body: bytes) -> Any:  # noqa: ANN401 - JSON
    try:
        return json.loads(body)
    except ValueError:
        return body.decode("utf-8", "replace")
