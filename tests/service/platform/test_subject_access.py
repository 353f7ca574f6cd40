"""A subject access export, and so an erasure, covers every table with personal data and includes no one else's."""

from collections.abc import Mapping, Sequence
from typing import Any, Final

import httpx2
import pytest
from fastapi import APIRouter, FastAPI
from sqlalchemy import Table, Text, insert

from esrbridge.embedded import as_role
from services.competency.schema import METADATA as COMPETENCY
from services.confirmations.schema import METADATA as CONFIRMATIONS
from services.console.schema import METADATA as CONSOLE
from services.console.subject_access import flatten
from services.ingest.schema import METADATA as INGEST
from services.outbound.store.schema import METADATA as OUTBOUND
from services.people.schema import DUPLICATES
from services.people.schema import METADATA as PEOPLE
from shared.db.engine import TrustReader, make_engine
from shared.platform.features.declaration import load_service
from shared.platform.subject_access import PersonalDataTable
from shared.platform.subject_access_api import add_export_route
from shared.warehouse.packing import pack
from shared.warehouse.tables import NameRow
from tests.support.tables import sample_row

SERVICES: Final = {
    "people": (PEOPLE, load_service("people").personal_data),
    "competency": (COMPETENCY, load_service("competency").personal_data),
    "outbound": (OUTBOUND, load_service("outbound").personal_data),
    "confirmations": (CONFIRMATIONS, load_service("confirmations").personal_data),
    "ingest": (INGEST, load_service("ingest").personal_data),
}

IMPERSONAL_TABLES: Final = {
    "people": {"hierarchy", "restrictions", "told"},
    "competency": {
        "open_months", "month_entries", "source_marks", "lms_checks",
        "mapping_versions", "mapping_state", "missing", "comparisons", "listings", "told", "gates",
        "waiting", "heard", "organisations", "month_ends", "figure_imports", "recalls", "competence_names",
        "competence_states", "catalogue_checks",
        "requirement_versions", "requirement_state", "edit_bases", "lms_assignment_reads",
        "org_unit_names", "full_files", "requirement_watch", "requirement_findings",
    },
    "outbound": {
        "outcome_checks",
        "gates", "waiting", "heard", "outfiles", "counters", "delivered", "hierarchy", "policies", "sites",
        "reconciliations", "observed_pages", "stages", "plans", "plan_totals", "erased_suspensions", "hold_lists",
    },
    "confirmations": {"sent_files", "cmc_files", "files_read"},
    "ingest": {
        "files", "line_codes", "answers", "requests", "actions", "feeds", "alarms", "collected", "moodle_reads",
        "totara_reads", "feed_findings", "column_choices", "lms_assignment_reads", "progress", "rereadings",
    },
}  # fmt: skip
"""Tables of org units, files, rules and counters. ``outfiles`` keeps whole files for a time, like the archive.

``observed_pages`` has rows only while an LMS is being read. ``erased_suspensions`` has only the IDs of erased people.
``hold_lists`` has only digests, for 30 days.
"""

COMMON_TABLES: Final = {"outbox", "line_fates", "nights", "night_runs", "retellings", "facts", "deletions"}
"""Tables that services have in common; the last two contain personal data."""

each_service = pytest.mark.parametrize("service", list(SERVICES))


@each_service
def test_every_table_is_classified_as_personal_or_not(service: str) -> None:
    metadata, tables = SERVICES[service]
    exported = {entry.table.name for entry in tables}
    impersonal = IMPERSONAL_TABLES[service] | (COMMON_TABLES - {"facts", "deletions"})
    assert exported & impersonal == set()
    assert {table.name for table in metadata.tables.values()} - exported - impersonal == set()


def test_every_table_of_the_console_is_erased_or_has_no_data_about_staff() -> None:
    erased = {"dead_letters", "edits", "letter_staff"}  # by services.console.erasure
    erased |= {entry.table.name for entry in load_service("console").personal_data}
    impersonal = COMMON_TABLES | {
        "operations", "operation_letters", "matters", "night_issues", "task_marks", "failing_files",
        "acknowledgements", "told",
        "comparisons", "listed_failures", "table_sets",
        "notices", "failing_recipients", "sessions", "sign_ins", "attempts", "scheduled_steps",
    }  # fmt: skip
    assert {table.name for table in CONSOLE.tables.values()} - impersonal == erased


def row_about(table: Table, person: str) -> dict[str, Any]:
    """Return a row about a person, using whichever identifying columns the table has."""
    identifiers = {
        name: f"{name}-{person}" for name in ("reference", "key", "sent_file", "file", "lms_id", "certification")
    }
    identifiers |= {"person_id": person, "owner": person, "human": person, "user_idnumber": f"991-{person}"}
    identifiers |= {"key": f"user/991-{person}"} if table.name == "site_memory" else {}
    identifiers |= {"position": len(person) + ord(person[0])} if table.name == "plan_items" else {}
    if table.name == "month_rows":
        identifiers |= {"name": "names", "content": pack([NameRow(person, "", "", "")])}
    if table.schema == "confirmations":  # a summary is about those whose items it rejected
        identifiers |= {"state": "rejected", "answer_file": f"file-{person}", "answer_line": 2, "line": 2}
        identifiers |= {"message_text": person}
    subject = f"0 {person}" if table.name == "actions" else person
    values = sample_row(table, "991") | {name: value for name, value in identifiers.items() if name in table.c}
    return values | ({"subject": subject} if "subject" in table.c else {})


async def insert_rows(database: str, tables: Sequence[PersonalDataTable], *person_ids: str) -> None:
    engine = make_engine(database, name="test", pool=2)
    async with engine.begin() as connection:
        for entry in tables:
            for person in person_ids:
                await connection.execute(insert(entry.table).values(row_about(entry.table, person)))
    await engine.dispose()


async def fetch_export(database: str, password: str, service: str, vpd: str, person: str) -> dict[str, Any]:
    """Fetch a person's export from a service's route."""
    engine = make_engine(as_role(database, service, password), name="test", pool=2)
    app = FastAPI()
    app.include_router(add_export_route(APIRouter(), service, TrustReader(engine, service), SERVICES[service][1]))
    try:
        async with httpx2.AsyncClient(transport=httpx2.ASGITransport(app), base_url="http://x") as client:
            response = await client.get(f"/v1/trusts/{vpd}/people/{person}/file")
        assert response.status_code == 200
        return dict(response.json())
    finally:
        await engine.dispose()


@each_service
async def test_export_has_every_row_about_the_person_and_no_others(
    database: str, passwords: Mapping[str, str], service: str
) -> None:
    tables = SERVICES[service][1]
    await insert_rows(database, tables, "seven", "eight")
    export = await fetch_export(database, passwords[service], service, "991", "seven")
    assert export["service"] == service
    assert [(entry["name"], len(entry["rows"])) for entry in export["sections"]] == [
        (entry.table.name, 1) for entry in tables
    ]
    assert "eight" not in str(export)
    for entry, section in zip(tables, export["sections"], strict=True):
        texts = {column.name for column in entry.table.c if isinstance(column.type, Text)} - {
            "vpd",
            *entry.excluded_columns,
        }
        assert texts <= section["rows"][0].keys()
        assert not {"vpd", *entry.excluded_columns} & section["rows"][0].keys()
    assert (await fetch_export(database, passwords[service], service, "991", "nobody"))["sections"] == []
    assert (await fetch_export(database, passwords[service], service, "991", "no%2Fbody"))["sections"] == []
    assert (await fetch_export(database, passwords[service], service, "992", "seven"))["sections"] == []


async def test_export_omits_candidate_accounts_of_other_people(database: str, passwords: Mapping[str, str]) -> None:
    await insert_rows(database, load_service("outbound").personal_data, "seven")
    export = await fetch_export(database, passwords["outbound"], "outbound", "991", "seven")
    rows = {entry["name"]: entry["rows"][0] for entry in export["sections"]}
    assert rows["matches"]["reason"] == "x"
    assert not {"candidates", "excluded"} & rows["matches"].keys()


async def test_duplicate_pair_is_in_the_export_of_both_people(database: str, passwords: Mapping[str, str]) -> None:
    engine = make_engine(database, name="test", pool=2)
    async with engine.begin() as connection:
        await connection.execute(insert(DUPLICATES).values(row_about(DUPLICATES, "1") | {"other_person_id": "2"}))
    await engine.dispose()
    for person, number in (("1", 1), ("2", 1), ("12", 0), ("1 2", 0)):
        export = await fetch_export(database, passwords["people"], "people", "991", person)
        assert (person, len(export["sections"])) == (person, number)


def test_flatten_lists_each_value_and_skips_empty_ones() -> None:
    values = {"a": "x", "b": {"c": [1, {"d": "y"}], "e": {}}, "f": None, "g": "", "h": False}
    assert list(flatten(values)) == [("a", "x"), ("b.c.1", "1"), ("b.c.2.d", "y"), ("h", "false")]
