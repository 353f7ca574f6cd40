"""ESR's texts are personal data: masked until revealed, exported, erased and never published."""

import pytest
from sqlalchemy import select

from services.confirmations import store
from services.confirmations.ledger.completions import load_ledger
from services.confirmations.subject_access import PERSONAL_DATA
from services.confirmations.texts import load_text
from shared.contracts.completions.confirmations import TextQuery
from shared.platform.subject_access import DataSubject
from tests.service.confirmations.rig import OTHER, SENT, VPD, answer_file, cmc, completion_sent, running_rigs

FAILED = {"load_status": "FAIL", "message_code": "X200"}

STANDING = {"X200": ["R1", "R2", "R3", "R4"]}


@pytest.fixture
async def rig(module_database, passwords):
    lines = [
        {"confirmed_file": SENT, "file_status": "PARTIAL"},
        FAILED | {"record_position": "1", "message_text": "Ada Sampleton left on 01-MAR-2026"},
        FAILED | {"record_position": "1", "message_text": "Record\x1bskipped"},
        FAILED | {"record_position": "2", "message_text": "Mockford left on 09-FEB-2026"},
        FAILED | {"record_position": "3", "message_text": "No such competence", "message_code": "B204"},
        FAILED | {"employee_number": "E1", "competence_id": "9", "message_text": "Sampleton is unknown"},
        {"confirmed_file": OTHER, "file_status": "FAIL", "message_code": "X200", "message_text": "Ends at Sampleton"},
    ]
    items = [completion_sent(f"R{n}", n, person_id=str(n), employee_number=f"E{n}") for n in (1, 2, 3)]
    async with running_rigs(module_database, passwords) as (rig,):
        await rig.deliver(*items, completion_sent("R4", file=OTHER, person_id="1"), *answer_file(1, *lines))
        await rig.run_monitor()
        yield rig


@pytest.mark.parametrize("reveal", [False, True])
async def test_every_view_has_the_text_only_if_it_is_revealed(rig, reveal) -> None:
    async with rig.reader.trust(VPD) as connection:
        views = [
            await store.list_items(connection, VPD, {}, reveal=reveal),
            await store.list_sent_files(connection, VPD, reveal=reveal),
            await store.list_anomalies(connection, VPD, reveal=reveal),
            await store.summarise_refusals(connection, VPD, STANDING, reveal=reveal),
            await load_ledger(connection, VPD, {}, reveal=reveal),
            await load_text(connection, VPD, TextQuery(file=cmc(1), line=8, reveal=reveal)),
            await load_text(connection, VPD, TextQuery(file=cmc(1), line=3, reveal=reveal)),
        ]
    assert {("Sampleton" in repr(view), "***" in repr(view)) for view in views} == {(reveal, not reveal)}
    assert ("skipped" in views[-1].text) == reveal
    assert "Sampleton" not in repr(rig.published)


async def test_only_unknown_texts_are_grouped(rig) -> None:
    unknown, known = await rig.read(lambda connection: store.summarise_refusals(connection, VPD, STANDING, reveal=True))
    assert [(group.references, group.text) for group in unknown.texts] == [
        (["R1", "R2"], "Ada Sampleton left on 01-MAR-2026 / Record skipped"),
        (["R4"], "Ends at Sampleton"),
    ]
    assert (known.texts, "`messages`" in unknown.advice) == ([], True)


async def test_texts_are_exported_and_erased_with_their_person(rig) -> None:
    queries = [select(source.table).where(source.matches(DataSubject(VPD, ("1",)))) for source in PERSONAL_DATA]
    async with rig.reader.trust(VPD) as connection:
        export = repr([(await connection.execute(query)).all() for query in queries])
    assert (export.count("Sampleton"), export.count("Mockford")) == (3, 0)
    await rig.erase("1")
    left = repr([await rig.rows(f"TABLE confirmations.{table}") for table in ("answers", "file_answers")])
    assert (left.count("Sampleton"), left.count("Mockford"), await rig.anomalies()) == (0, 1, [])
