"""Certification statuses from the Totara plugin are imported as files: everything once, then only changes."""

from datetime import date, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest
from sqlalchemy import delete, select, update

from services.ingest.lms.reader_store import save_mapped
from services.ingest.schema import TOTARA_READS
from shared.common.clock import LONDON
from shared.events import CertificationsListed, CertificationsMapped, MappedCompetence, decode
from shared.events.terms import NO_CAUSE
from shared.lms.files import read_completions, status_profile
from tests.support.ingest.report_rig import ReportRig, ingest
from tests.support.ingest.totara_rig import TODAY, TotaraRig, change_link

__all__ = ["ingest"]

EARLIER = int(datetime(2026, 1, 5, 12, tzinfo=LONDON).timestamp())


@pytest.fixture
def site(ingest: ReportRig, tmp_path: Path) -> TotaraRig:
    return TotaraRig(ingest, tmp_path)


async def test_first_poll_publishes_everything_then_only_changes(site: TotaraRig) -> None:
    for user in ("u1", "u2", "other"):
        site.totara.assign(user, "FIRE")
    site.totara.learner_completes("u1", "FIRE")
    first = [("999-1", "certified", "2026-03-02"), ("999-2", "assigned", "")]
    assert await site.poll() == first
    assert await site.poll() == []
    site.clock.set(site.clock.now() + timedelta(days=340))
    site.totara.cron()
    assert await site.poll() == [("999-1", "history", "2026-03-02"), ("999-1", "window-open", "2026-03-02")]
    site.totara.unassign("u2", "FIRE")
    assert await site.poll() == [("999-2", "gone", "")]


async def test_unknown_cursor_causes_a_full_read_that_finds_removals(site: TotaraRig) -> None:
    for user in ("u1", "u2"):
        site.totara.assign(user, "FIRE")
    assert len(await site.poll()) == 2
    site.totara.unassign("u2", "FIRE")
    site.totara.plugin.reinstall()
    assert await site.poll() == [("999-1", "assigned", ""), ("999-2", "gone", "")]
    assert [record.get("relisted") for record in site.records] == ["yes", None]


async def test_cursor_with_too_few_numbers_causes_a_full_read(site: TotaraRig) -> None:
    site.totara.assign("u1", "FIRE")
    await site.poll()
    async with site.rig.work.engine.begin() as connection:
        cursor = await connection.scalar(select(TOTARA_READS.c.cursor))
        await connection.execute(update(TOTARA_READS).values(cursor=cursor.rpartition(".")[0]))
    site.totara.assign("u2", "FIRE")
    assert await site.poll() == [("999-1", "assigned", ""), ("999-2", "assigned", "")]
    assert await site.poll() == []


async def test_edit_is_published_before_the_removal_of_its_old_day(site: TotaraRig) -> None:
    site.totara.learner_completes("u1", "FIRE")
    await site.poll()
    assert [(record["origin"], record.get("relisted")) for record in site.records] == [("lms", None)]
    site.totara.redate_completion("u1", "FIRE", TODAY, EARLIER)
    assert await site.poll() == [("999-1", "certified", "2026-01-05"), ("999-1", "removed", "2026-03-02")]
    assert [record.get("replaces") for record in site.records] == ["2026-03-02", None]


async def test_history_can_be_removed_and_entered_again_repeatedly(site: TotaraRig) -> None:
    for _ in range(2):
        site.totara.add_completion("u1", "FIRE", EARLIER, history=True)
        assert await site.poll() == [("999-1", "history", "2026-01-05")]
        site.totara.remove_completion("u1", "FIRE", date(2026, 1, 5))
        assert await site.poll() == [("999-1", "removed", "2026-01-05")]


async def test_account_can_be_linked_and_retracted_repeatedly(site: TotaraRig) -> None:
    userid = site.totara.add_user(username="old")
    site.totara.learner_completes("old", "FIRE")
    for _ in range(2):
        change_link(site, "link", userid)
        assert await site.poll() == [("999-7", "certified", "2026-03-02")]
        change_link(site, "unlink", userid)
        assert await site.poll() == [("999-7", "gone", ""), ("999-7", "removed", "2026-03-02")]


@pytest.mark.parametrize("is_read_again", [False, True])
async def test_right_account_replaces_the_wrong_one_between_two_polls(site: TotaraRig, *, is_read_again: bool) -> None:
    right, wrong = site.totara.add_user(username="right"), site.totara.add_user(username="wrong")
    site.totara.learner_completes("wrong", "FIRE")
    site.totara.learner_completes("right", "FIRE", EARLIER)
    change_link(site, "link", wrong)
    await site.poll()
    change_link(site, "unlink", wrong)
    change_link(site, "link", right)
    if is_read_again:
        async with site.rig.work.engine.begin() as connection:
            await connection.execute(delete(TOTARA_READS))
    await site.poll()
    assert [record["status"] for record in site.records if record["status"] != "removed"] == ["certified"]
    assert [record["completed_at"][:10] for record in site.records if record["status"] == "removed"] == ["2026-03-02"]


def test_file_without_the_optional_columns_parses(tmp_path: Path) -> None:
    path = tmp_path / "statuses.csv"
    path.write_text(
        "user_idnumber,certification_idnumber,status,completed_at,expires_on,window_opens_on,read\n"
        "999-1,FIRE,history,2026-01-05T00:00:00+00:00,2027-01-05,,token.7\n"
        "999-1,FIRE,removed,,,,token.7\n",
        encoding="utf-8",
    )
    rows = read_completions(path, status_profile(), "999")
    assert [[fault.code for fault in row.faults] for row in rows] == [[], ["L101"]]


async def test_certification_list_is_published_when_it_changes(site: TotaraRig) -> None:
    async def listed() -> list[tuple[int, list[str]]]:
        decoded = [decode(message.type, message.body) for message in site.rig.broker.events]
        site.rig.broker.events.clear()
        return [
            (event.number, [certification.idnumber for certification in event.certifications])
            for event in decoded
            if isinstance(event, CertificationsListed)
        ]

    await site.poll()
    assert await listed() == [(1, ["FIRE"])]
    site.totara.add_certification("MOVING")
    await site.poll()
    await site.poll()
    assert await listed() == [(2, ["FIRE", "MOVING"])]


async def test_removal_that_is_undone_during_a_read_is_not_published(
    site: TotaraRig, monkeypatch: pytest.MonkeyPatch
) -> None:
    site.totara.add_completion("u1", "FIRE", EARLIER, history=True)
    await site.poll()
    site.totara.remove_completion("u1", "FIRE", date(2026, 1, 5))
    monkeypatch.setattr("sandbox.totara.plugin.feed.MAX_ROWS_PER_PAGE", 1)
    call = site.totara.call

    def undo_after_removal(authorization: str, body: object) -> Any:
        response = call(authorization, body)
        if "'removed'" in str(response):
            site.totara.add_completion("u1", "FIRE", EARLIER, history=True)
            site.totara.plugin.resolvers["local_esrbridge_training_list"](input={})  # as reconciliation would
        return response

    monkeypatch.setattr(site.totara, "call", undo_after_removal)
    assert await site.poll() == []


async def test_late_list_of_mapped_certifications_is_ignored(ingest: ReportRig) -> None:
    async with ingest.work.engine.begin() as connection:
        for number, name in ((1, "FIRE"), (3, "IG"), (2, "RESUS")):
            event = CertificationsMapped(vpd="999", cause=NO_CAUSE, number=number, certifications=(name,))
            await save_mapped(connection, event)
        assert await connection.scalar(select(TOTARA_READS.c.mapped)) == ["IG"]


async def test_mappings_are_sent_once_and_a_refusal_does_not_fail_the_poll(site: TotaraRig, monkeypatch) -> None:
    competences = (MappedCompetence("FIRE", "NHS|CSTF|Fire Safety - 1 Year|", "both"),)
    event = CertificationsMapped(vpd="999", cause=NO_CAUSE, number=1, certifications=("FIRE",), competences=competences)
    async with site.rig.work.engine.begin() as connection:
        await save_mapped(connection, event)
    attempts = []
    call = site.totara.call

    def refuse_first(authorization: str, body: object) -> Any:
        if "set_mappings" in str(body):
            attempts.append(body)
            if len(attempts) == 1:
                return [{"errors": [{"message": "Internal server error"}]}]
        return call(authorization, body)

    monkeypatch.setattr(site.totara, "call", refuse_first)
    for _ in range(3):
        await site.poll()
    assert len(attempts) == 2
