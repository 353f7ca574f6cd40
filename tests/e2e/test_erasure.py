"""Erasure and retention on an embedded bridge: dead letters, late messages, interruptions, returns and the periods."""

import json
from datetime import UTC, date, datetime, timedelta

import asyncpg
import pytest

from services.console.issues.acknowledgements import acknowledge
from shared.contracts.administration import console, dead_letters
from shared.contracts.attention.issues import Issue, IssueKind
from shared.contracts.attention.tasks import SET_TASK_ASIDE
from shared.contracts.lms import approvals
from shared.contracts.reporting import exemptions
from shared.contracts.staff import erasure, people
from shared.messaging.topology import EVENTS, RECORDS
from shared.network.service_client import RefusedError, ServiceClient, ServiceError
from tests.e2e import feed
from tests.e2e.erasure_story import (
    APPLICANT,
    FAILED,
    LEFT,
    MANAGER,
    MERGED,
    OLD_RECORD,
    REASON,
    RECENT,
    RECORDS_OF_ALL,
    STAYS,
    VALUES,
    VPD,
    Trust,
)
from tests.e2e.trusts import (
    open_folder,
    write_settings,
)
from tests.support.embedded import reuse_database
from tests.support.personal_data import search_tables


@pytest.fixture
async def trust(tmp_path, request):
    write_settings(tmp_path, {VPD: getattr(request, "param", {})})
    with reuse_database(tmp_path) as server:
        async with open_folder(tmp_path, now="2026-03-02T06:00") as bridge:
            trust = Trust(bridge, server.url, bridge.clock)
            trust.messages = []
            publish = bridge.broker.publish

            async def record_and_publish(messages):
                trust.messages += messages
                await publish(messages)

            bridge.broker.publish = record_and_publish
            await trust.deliver(RECORDS_OF_ALL, full=True)
            for pair in ((MANAGER, MERGED), (STAYS, OLD_RECORD)):
                await trust.client.call(people.DECIDE_DUPLICATE.at(VPD, *pair), decision="same", **REASON)
            await trust.register("first.csv", "V-1", "2025-12-31")
            yield trust


async def test_erasure_reaches_everything_and_nothing_brings_the_person_back(trust):
    client, bridge = trust.client, trust.bridge
    [letter] = await trust.query("SELECT id FROM console.dead_letters WHERE type = 'person.upsert'")
    [other] = await trust.query("SELECT id FROM console.dead_letters WHERE type = 'assignment.upsert'")
    for letter_id in (letter, other):
        await client.call(
            dead_letters.EDIT_LETTER.at(VPD, letter_id), columns={"effective_start": "2002-02-02"}, **REASON
        )
    await client.call(dead_letters.ADD_NOTE.at(VPD), ids=[letter], who="a test", why="rang Zebedee")
    assert (await client.call(people.FIND_PEOPLE.at(VPD), text="Quillfeather")).people
    assert {"console.dead_letters", "console.edits", "settings.audit"} <= (
        await search_tables(trust.url, VALUES)
    ).keys()
    earlier = [message for message in trust.messages if message.exchange in (EVENTS, RECORDS)]
    for person, reason in ((STAYS, "works for the trust"), (OLD_RECORD, "merged record"), (1, "Nobody in this trust")):
        with pytest.raises(RefusedError, match=reason):
            await trust.erase(person)

    report = await trust.erase(MERGED)

    assert (report.person_ids, report.rows["console"]) == ([str(MANAGER), str(MERGED)], {"dead_letters": 1, "edits": 1})
    assert any("as the manager" in note for note in report.remains)
    assert any("deleted on 2027-04-07" in note for note in report.remains)
    # As if every service but one had stopped here.
    await next(job for job in bridge.components["people"].jobs if job.name == "erase").run()
    progress = await client.call(erasure.GET_PROGRESS.at(VPD), person_id=str(MANAGER))
    assert progress.unfinished == ["competency", "confirmations", "console", "ingest", "outbound"]
    assert await trust.count_unfinished_erasures() == []
    trust.clock.set(trust.clock.now() + timedelta(days=1))
    assert await trust.count_unfinished_erasures() == [2]
    await bridge.until_idle()
    assert await trust.count_unfinished_erasures() == []
    assert (await client.call(erasure.GET_PROGRESS.at(VPD), person_id=str(MANAGER))).erased_on == date(2026, 3, 3)
    assert await search_tables(trust.url, VALUES) == {}
    assert not (await client.call(people.FIND_PEOPLE.at(VPD), text="Quillfeather")).people

    await bridge.broker.publish(earlier)
    await client.call(console.START_FULL_RESYNC.at(VPD), **REASON)
    await bridge.until_idle()
    await trust.deliver(RECORDS_OF_ALL, full=True)

    assert await search_tables(trust.url, VALUES) == {}
    assert not {str(MANAGER), str(MERGED)} & await trust.list_people()
    assert await trust.query("SELECT DISTINCT status FROM ingest.files") == ["complete"]
    for records, counts in zip(
        await trust.query("SELECT records FROM ingest.files ORDER BY name"),
        map(json.loads, await trust.query("SELECT fates FROM ingest.files ORDER BY name")),
        strict=True,
    ):
        assert sum(counts.values()) == records
        assert not [fate for fate, count in counts.items() if count and int(fate) >> 4 == 4]  # none is parked
    assert await trust.query("SELECT count(*) FROM outbound.waiting") == [0]
    erasures = "FROM settings.audit WHERE action = 'people: erase' AND outcome = 'done'"
    assert await trust.query(f"SELECT why || ' ' || cardinality(people) {erasures}") == ["a test 2"]

    # A rehire overtakes an erasure that has begun, and cancels one that has not.
    await trust.erase(RECENT)
    await next(job for job in bridge.components["people"].jobs if job.name == "erase").run()
    await trust.erase("n-v-1")
    rehired = {"effective_start": "2026-03-04", "hire_date": "2026-03-04"}
    await trust.deliver([feed.person(RECENT, **rehired), feed.assignment(RECENT, effective_start="2026-03-04")])
    await trust.register("second.csv", "v-1", "2026-01-31")
    assert await search_tables(trust.url, ["Vantongeren"]) == {}
    await trust.register("third.csv", "v-1", "")

    active = "SELECT person_id FROM outbound.accounts WHERE seen->>'suspended' = 'false'"
    assert {str(RECENT), "N-v-1"} <= set(await trust.query(active))


async def test_a_name_does_not_outlive_its_erasure_in_text_that_is_filed_elsewhere(trust):
    client, values = trust.client, [*VALUES, "QUILLFEATHER", "QQ 98 71 23 C", "17/05/1971"]
    await trust.deliver([feed.person(STAYS, first_name="Sam", last_name="Mockley", last_update="2026-03-02")])
    text = "Zebedee QUILLFEATHER's case (QQ 98 71 23 C, born 17/05/1971, zq@trust.example), says Sam Mockley"
    typed = {"who": "a test", "why": text}
    [other] = await trust.query("SELECT id FROM console.dead_letters WHERE type = 'assignment.upsert'")
    await client.call(dead_letters.EDIT_LETTER.at(VPD, other), columns={"effective_start": "2002-02-02"}, **typed)
    await client.call(dead_letters.LINK_TICKET.at(VPD), ids=[other], ticket="INC1 Quillfeather", **typed)
    await client.call(SET_TASK_ASIDE.at(VPD), key="dead-letters", **typed)
    async with trust.bridge.components["console"].work.engine.begin() as connection:
        lost = Issue(VPD, IssueKind.FILE_LOST, 1)
        await acknowledge(connection, [lost], lost.what, None, "a test", text, trust.clock.now())
    await client.call(console.RUN_STEP_EVERYWHERE.at(VPD, "purge", "2026-03-02"), **typed)
    await client.call(console.START_FULL_RESYNC.at(VPD), **typed)
    await client.call(people.DECIDE_DUPLICATE.at(VPD, RECENT, FAILED), decision="different", **typed)
    exemption = {"person_id": str(STAYS), "subject": "fire_safety", "ends_on": "2026-12-31"}
    await client.call(exemptions.ADD_EXEMPTION.at(VPD), **exemption, who="a test", reason=text)
    for why in ("Zebedee Quillfeather's request", "for quillfeather.", "NI qq 98 71 23 c", "number 27700002"):
        with pytest.raises(RefusedError, match="name out of it"):
            await client.call(erasure.ERASE_PERSON.at(VPD), person_id=str(MANAGER), who="a test", why=why)
    with pytest.raises(RefusedError, match="works for the trust"):
        await client.call(erasure.ERASE_PERSON.at(VPD), person_id=str(STAYS), **typed)
    with_text = (await search_tables(trust.url, ["QUILLFEATHER's case"])).keys()
    assert {"settings.audit", "console.edits", "console.acknowledgements", "competency.exemptions"} <= with_text
    assert "console.task_marks" in with_text

    await trust.erase(MANAGER)
    await trust.bridge.until_idle()

    assert await search_tables(trust.url, values) == {}
    redacted = "[erased]'s case ([erased], born [erased], [erased]), says Sam Mockley"
    assert await trust.query("SELECT why FROM console.edits") == [redacted]
    assert "INC1 [erased]" in await trust.query("SELECT ticket FROM console.dead_letters")


async def test_an_interrupted_erasure_can_be_requested_again(trust, monkeypatch):
    assert await search_tables(trust.url, VALUES)
    call, down = ServiceClient.call, {"outbound"}

    async def call_unless_down(client, operation, *args, **fields):
        if operation.service in down:
            raise ServiceError("no response", operation.service)
        return await call(client, operation, *args, **fields)

    monkeypatch.setattr(ServiceClient, "call", call_unless_down)
    with pytest.raises(ServiceError, match="503"):
        await trust.erase(MANAGER)
    down = {"competency"}  # which cannot object
    assert "competency" in (await trust.erase(MANAGER)).unfinished
    down = set()
    await next(job for job in trust.bridge.components["people"].jobs if job.name == "erase").run()

    assert (await trust.erase(MANAGER)).unfinished
    await trust.bridge.until_idle()

    assert (await trust.client.call(erasure.GET_PROGRESS.at(VPD), person_id=str(MANAGER))).unfinished == []
    assert await search_tables(trust.url, VALUES) == {}


PERIODS = {"leavers_days": 62, "withdrawn_applicants_days": 7, "dead_letters_days": 7, "audit_days": 365}
APRIL = date(2026, 4, 1)


@pytest.mark.parametrize("trust", [{"retention": PERIODS}], indirect=True)
async def test_retention_removes_what_its_preview_counts(trust):
    client, everyone = trust.client, await trust.list_people()
    [letter] = await trust.query("SELECT id FROM console.dead_letters WHERE type = 'person.upsert'")
    await client.call(dead_letters.DISCARD_LETTER.at(VPD, letter), **REASON)
    [other] = await trust.query("SELECT id FROM console.dead_letters WHERE type = 'assignment.upsert'")
    await client.call(dead_letters.DISCARD_LETTER.at(VPD, other), **REASON)
    await trust.deliver([("ASD", {"assignment_id": str(APPLICANT + 40_000_000)})])
    await trust.query(
        "INSERT INTO settings.audit (vpd, at, who, action, subject, key, why) "
        f"SELECT vpd, '2001-01-01', 'old', '', '', '', '' FROM unnest(ARRAY['{VPD}', '992', '']) AS vpd"
    )
    # The leavers' period ends today, but the bridge has only just learnt of them.
    assert await trust.list_people() == everyone
    coming = (await client.call(erasure.PREVIEW_RETENTION.at(VPD))).coming
    assert coming == {str(APPLICANT): date(2026, 3, 11)} | dict.fromkeys((str(MANAGER), str(FAILED), "N-V-1"), APRIL)
    trust.clock.set(datetime(2026, 4, 1, 6, tzinfo=UTC))

    preview = await client.call(erasure.PREVIEW_RETENTION.at(VPD))
    shorter = await client.call(erasure.PREVIEW_RETENTION.at(VPD), leavers_days=5)
    assert await trust.list_people() == everyone
    await trust.bridge.until_idle()

    expected = {"leavers": 2, "withdrawn_applicants": 1, "postponed": 1, "dead_letters": 1, "audit_entries": 1}
    assert preview.counts == expected | {"dead_letters": 2}  # one goes with its person
    assert (preview.postponed, shorter.counts["leavers"]) == ({str(FAILED): "they have an open dead letter"}, 3)
    [result] = await trust.query("SELECT result FROM console.scheduled_steps WHERE day = '2026-04-01'")
    assert json.loads(result) == expected
    assert await trust.list_people() == set(map(str, (STAYS, OLD_RECORD, RECENT, FAILED)))
    assert await search_tables(trust.url, [*VALUES, "Vantongeren", "A5551234"]) == {}
    assert await trust.query("SELECT vpd FROM settings.audit WHERE who = 'old'") == ["992"]

    await client.call(console.START_FULL_RESYNC.at(VPD), **REASON)
    await trust.bridge.until_idle()
    assert await trust.query("SELECT type FROM console.dead_letters") == ["competency_element.upsert"]

    allow = "SELECT set_config('esrbridge.erasing', 'on', true)"
    for change in ("DELETE FROM settings.audit", "UPDATE settings.audit SET who = 'x', why = '[erased]'"):
        with pytest.raises(asyncpg.PostgresError, match="append-only"):
            await trust.query(f"{change} WHERE action = 'people: erase' AND ({allow}) = 'on'")


@pytest.mark.parametrize("trust", [{"retention": {"leavers_days": 2190, "max_erasures": 1}}], indirect=True)
async def test_mistyped_leaving_years_wait_30_days_and_then_for_approval_because_they_are_too_many(trust):
    async def list_held():
        issues = (await trust.client.call(console.GET_ATTENTION.at(VPD))).needs_somebody
        return [issue.number for issue in issues if issue.what == "erasures-held"]

    everyone, mistyped = (
        await trust.list_people(),
        LEFT | {"actual_termination_date": "2006-02-27", "hire_date": "2001-01-01"},
    )
    await trust.deliver([feed.person(key, **mistyped) for key in (RECENT, FAILED)], days_late=40)  # leavers since March
    for days, held in ((29, []), (1, [2])):
        trust.clock.set(trust.clock.now() + timedelta(days=days))
        await trust.bridge.until_idle()
        assert (await trust.list_people(), await list_held()) == (everyone, held)
    checksum = (await trust.client.call(approvals.GET_HOLD.at(VPD, "erasures"))).checksum

    async def run_night():
        trust.clock.set(trust.clock.now() + timedelta(days=1))
        await trust.bridge.until_idle()
        return everyone - await trust.list_people(), await list_held()

    await trust.client.call(
        approvals.APPROVE_HOLD.at(VPD, "erasures"),
        checksum=checksum,
        only=[feed.person(RECENT)[1]["employee_number"]],
        **REASON,
    )
    assert (await trust.client.call(erasure.PREVIEW_RETENTION.at(VPD))).held == 1
    assert await run_night() == ({str(RECENT)}, [1])
    assert await run_night() == ({str(RECENT)}, [1])  # the one who is left would be within the limit
    assert await trust.query("SELECT person_id FROM outbound.held_changes WHERE kind = 'erasures'") == [str(FAILED)]

    await trust.deliver([feed.person(FAILED, last_update="2026-05-01")], days_late=80)
    assert await run_night() == ({str(RECENT)}, [])


async def test_nobody_is_erased_while_a_file_that_may_correct_them_is_on_hold(trust):
    trust.sequence += 1  # the file before it is missing
    await trust.deliver([feed.person(RECENT)])
    with pytest.raises(RefusedError, match="a file from ESR is on hold"):
        await trust.erase(RECENT)
