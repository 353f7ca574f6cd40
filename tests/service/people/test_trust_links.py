"""Records of two trusts are linked only under a mutual agreement: for a shared site, or for placements."""

import asyncio
from collections.abc import AsyncIterator, Mapping
from datetime import date
from typing import Any

import pytest
from sqlalchemy import event, text

from services.people import views
from services.people.commands import PairVerdict
from services.people.handlers import PeopleHandlers
from services.people.schema import METADATA
from services.people.views import list_links
from shared.config import BridgeConfig
from shared.db.engine import TrustReader
from shared.db.facts import FactStore
from shared.errors import DecisionError
from shared.events import PersonEvent, RecordLink
from tests.service.people.rig import PeopleRig, RawRecord, deletion, non_staff_record, people_rigs, person
from tests.support.audit import read_entries
from tests.support.features import find_issues
from tests.support.people.duplicates import WHO, same_person
from tests.support.trust_settings import build_bridge_config

OURS, THEIRS, THIRD = "991", "992", "993"
SHARED_SITE = {OURS: {"trust": THEIRS, "purpose": "shared-site"}, THEIRS: {"trust": OURS, "purpose": "shared-site"}}
PLACEMENTS = {
    OURS: {"trust": THEIRS, "purpose": "placements", "role": "host"},
    THEIRS: {"trust": OURS, "purpose": "placements", "role": "employer"},
}
DOCTOR = same_person("7", employee_number="12345678")


def build_config(halves: Mapping[str, Any], vpds: tuple[str, ...] = (OURS, THEIRS, THIRD)) -> BridgeConfig:
    trusts = [{"vpd": vpd, "agreements": [halves[vpd]] if vpd in halves else []} for vpd in vpds]
    return build_bridge_config({"trusts": trusts})


async def configure(rig: PeopleRig, halves: Mapping[str, Any]) -> None:
    rig.people = PeopleHandlers(rig.work, build_config(halves))
    await rig.run_until_idle()


@pytest.fixture
async def rig(database: str, passwords: Mapping[str, str]) -> AsyncIterator[PeopleRig]:
    async with people_rigs(database, passwords) as rigs:
        await configure(rigs[0], SHARED_SITE)
        yield rigs[0]


@pytest.fixture
async def host(rig: PeopleRig) -> PeopleRig:
    await configure(rig, PLACEMENTS)
    return rig


def person_events(rig: PeopleRig) -> list[PersonEvent]:
    return [published for published in rig.published if isinstance(published, PersonEvent)]


def cross_links(rig: PeopleRig) -> dict[str, list[str]]:
    """Return the links to other trusts in each record's latest event, for the records that have any."""
    latest = {
        published.person.person_id: [
            f"{link.person_id} {link.state} {link.start} {link.end}".strip()
            for link in published.person.links
            if link.purpose != "duplicate"
        ]
        for published in person_events(rig)
    }
    return {person_id: links for person_id, links in latest.items() if links}


def both(state: str, first: str = "1", second: str = "2") -> dict[str, list[str]]:
    return {first: [f"{second} {state}"], second: [f"{first} {state}"]}


def placed(dates: str, state: str = "active") -> dict[str, list[str]]:
    return both(f"{state} {dates}", "N-D1", "7")


def placement(**overrides: str) -> RawRecord:
    columns = {"last_name": "Mockford", "employer_vpd": THEIRS, "employee_number": "12345678", "end": "2026-06-30"}
    return non_staff_record("D1", **(columns | {"first_name": "Zoe"} | overrides))


async def decide(rig: PeopleRig, decision: PairVerdict, own: str = "1", other: str = "2") -> None:
    await rig.commands.decide_shared_site((OURS, own), (THEIRS, other), decision, **WHO)


async def issues(rig: PeopleRig) -> set[tuple[str, str, str]]:
    async with rig.work.engine.connect() as connection:
        found = await find_issues("people", connection, build_config({}).trusts, rig.clock.now())
    return {(issue.vpd, issue.what.value, issue.code) for issue in found}


# --- shared site ------------------------------------------------------------------------------------------------


async def test_full_agreement_links_in_the_first_event_under_each_trusts_own_file(rig: PeopleRig) -> None:
    await rig.process(same_person("1"), file_no=3)
    await rig.process(same_person("3"), vpd=THIRD, file_no=5)
    rig.published.clear()
    await rig.process(same_person("2"), vpd=THEIRS, file_no=80)
    assert [(sent.vpd, sent.cause.file_no, sent.person.links) for sent in person_events(rig)] == [
        (OURS, 3, (RecordLink(THEIRS, "2", "shared-site", "active"),)),
        (THEIRS, 80, (RecordLink(OURS, "1", "shared-site", "active"),)),
    ]


@pytest.mark.parametrize("halves", [{}, {OURS: SHARED_SITE[OURS]}])
async def test_without_a_mutual_agreement_no_query_names_the_other_trust(rig: PeopleRig, halves: Any) -> None:
    await configure(rig, halves)
    await rig.process(same_person("2", employee_number="12345678"), vpd=THEIRS)
    statements: list[str] = []
    event.listen(rig.work.engine.sync_engine, "before_cursor_execute", lambda *call: statements.append(str(call[2:4])))
    await rig.process(same_person("1"))
    assert statements
    assert not [statement for statement in statements if f"'{THEIRS}'" in statement or "people.links" in statement]
    assert cross_links(rig) == {}
    with pytest.raises(DecisionError, match="no shared-site agreement"):
        await decide(rig, "same")


async def test_weaker_agreement_is_proposed_and_either_trust_decides(rig: PeopleRig) -> None:
    await rig.process(same_person("1"))
    await rig.process(same_person("2", ni_number="", first_name="Secret"), vpd=THEIRS)
    assert cross_links(rig) == both("proposed")
    assert await issues(rig) == {(OURS, "duplicates", ""), (THEIRS, "duplicates", "")}
    decision = ((THEIRS, "2"), (OURS, "1"), "same", "kim", "Secret told me")
    with pytest.raises(DecisionError, match=r"\(not the same: first name\)"):
        await rig.commands.decide_shared_site(*decision)
    await rig.commands.decide_shared_site(*decision, is_confirmed=True)
    assert (cross_links(rig), await issues(rig)) == (both("active"), set())
    async with TrustReader(rig.work.engine, "people").trust(OURS) as connection:
        [pair] = await views.list_duplicates(connection, FactStore("people"), OURS, "", 10, reveal=True)
        assert list(await connection.scalars(text("SELECT vpd FROM people.links"))) == [OURS]
    assert (pair.other_trust, pair.other_person_id, pair.agree) == (THEIRS, "2", ["birth_date", "last_name"])
    assert "Secret" not in str(pair)
    await decide(rig, "different")
    assert cross_links(rig) == {}


async def test_twins_leavers_and_records_out_of_scope_are_not_linked_until_that_changes(rig: PeopleRig) -> None:
    await rig.process(same_person("1", "EX_EMP"))
    await rig.process(
        same_person("2", "EX_EMP"), same_person("3", "APL"), same_person("4", ni_number="QQ999999D"), vpd=THEIRS
    )
    assert (cross_links(rig), await rig.rows("links", "state")) == ({}, [])
    await rig.process(same_person("1"))
    assert cross_links(rig) == both("active")


async def test_twin_who_was_given_the_same_ni_number_is_only_proposed(rig: PeopleRig) -> None:
    await rig.process(same_person("1", first_name="Anna Maria"))
    await rig.process(same_person("2", first_name="Anna Sofia"), vpd=THEIRS)
    assert cross_links(rig) == both("proposed")


async def test_rival_is_asked_about_and_links_extend_to_confirmed_duplicates(rig: PeopleRig) -> None:
    await rig.process(same_person("2"), same_person("3", "EX_EMP"), vpd=THEIRS)
    await rig.process(same_person("1"))
    assert cross_links(rig)["1"] == ["2 proposed", "3 proposed"]
    await rig.commands.decide_duplicate(THEIRS, "2", "3", "same", **WHO)
    assert cross_links(rig) == {"1": ["2 active", "3 active"], "2": ["1 active"], "3": ["1 active"]}
    assert await issues(rig) == set()
    await decide(rig, "different", other="3")
    assert cross_links(rig) == {}


async def test_undone_link_is_not_made_again(rig: PeopleRig) -> None:
    await rig.process(same_person("1"))
    await rig.process(same_person("2"), vpd=THEIRS)
    await decide(rig, "undo")
    for identity in ({"ni_number": "QQ999999D"}, {}):
        await rig.process(same_person("1", **identity))
    assert cross_links(rig) == both("proposed")


async def test_automatic_link_survives_a_deletion_but_not_a_contradiction(rig: PeopleRig) -> None:
    await rig.process(same_person("1"))
    await rig.process(same_person("2"), vpd=THEIRS)
    await rig.process(deletion("person", "person_id", "1"))
    assert cross_links(rig) == both("active")
    await rig.process(same_person("1", ni_number="QQ999999D"))
    assert cross_links(rig) == {}


async def test_stranger_cannot_be_linked_and_is_refused_like_an_unknown_id(rig: PeopleRig) -> None:
    await rig.process(same_person("1"))
    await rig.process(person("2"), vpd=THEIRS)
    before, messages = await rig.snapshot(), set()
    for other in ("2", "nobody"):
        with pytest.raises(DecisionError) as refusal:
            await decide(rig, "same", other=other)
        messages.add(str(refusal.value))
    assert (len(messages), await rig.snapshot()) == (1, before)


async def test_links_follow_the_agreement_and_each_change_is_recorded_in_both_trusts(rig: PeopleRig) -> None:
    await configure(rig, {})
    await rig.process(same_person("1"))
    await rig.process(same_person("2"), vpd=THEIRS)
    for halves, state in ((SHARED_SITE, "active"), ({THEIRS: SHARED_SITE[THEIRS]}, "ended"), (SHARED_SITE, "active")):
        await configure(rig, halves)
        assert cross_links(rig) == both(state)
    await decide(rig, "different")
    changes = ["link started", "link ended", "link started", "link removed"]
    entries = await read_entries(rig.work.engine)
    for vpd in (OURS, THEIRS):
        assert [row.verb for row in entries if row.vpd == vpd and row.verb.startswith("link")] == changes


async def test_proposals_end_with_the_agreement(rig: PeopleRig) -> None:
    await rig.process(same_person("1"))
    await rig.process(same_person("2", ni_number=""), vpd=THEIRS)
    await configure(rig, {})
    assert (cross_links(rig), await issues(rig)) == ({}, set())
    await configure(rig, SHARED_SITE)
    assert cross_links(rig) == both("proposed")


async def test_replica_with_earlier_settings_does_not_revive_a_link(rig: PeopleRig) -> None:
    await rig.process(same_person("1"))
    await rig.process(same_person("2"), vpd=THEIRS)
    stale = rig.people
    await configure(rig, {})
    await stale.on_records(rig.messages(same_person("1", first_name="Fern")))
    assert cross_links(rig) == both("ended")


async def test_partner_keeps_working_after_a_trust_is_purged(rig: PeopleRig) -> None:
    await rig.process(same_person("1"))
    await rig.process(same_person("2"), vpd=THEIRS)
    rig.people = PeopleHandlers(rig.work, build_config({}, (OURS,)))
    async with rig.work.engine.begin() as connection:
        for table in METADATA.tables.values():
            if "vpd" in table.c:
                await connection.execute(table.delete().where(table.c.vpd == THEIRS))
    await rig.process(same_person("1", first_name="Fern"))
    assert cross_links(rig)["1"] == ["2 ended"]
    assert await rig.rows("people", "vpd") == [(OURS,)]


async def test_two_trusts_loading_at_once_find_every_link(rig: PeopleRig) -> None:
    await configure(rig, SHARED_SITE)
    for number, letter in enumerate("abcdefghij"):
        identity = {"last_name": f"Mock{letter}", "ni_number": f"QQ12345{number}C"}
        await asyncio.gather(
            rig.people.on_records(rig.messages(same_person(f"1{number}", **identity))),
            rig.people.on_records(rig.messages(same_person(f"2{number}", **identity), vpd=THEIRS)),
        )
    assert [state for (state,) in await rig.rows("links", "state")] == ["same"] * 20


# --- placements -------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("host_first", [True, False])
async def test_placement_is_linked_whichever_record_arrives_first(host: PeopleRig, *, host_first: bool) -> None:
    arrivals = [(placement(), OURS), (DOCTOR, THEIRS)]
    for record, vpd in arrivals if host_first else reversed(arrivals):
        await host.process(record, vpd=vpd)
    dates = ("2026-01-01", "2026-06-30")
    assert (await host.person("N-D1")).links == (RecordLink(THEIRS, "7", "placement", "active", *dates, is_host=True),)
    assert (await host.person("7", THEIRS)).links == (RecordLink(OURS, "N-D1", "placement", "active", *dates),)
    assert await issues(host) == set()


async def test_placement_links_from_its_start_and_a_second_one_extends_the_dates(host: PeopleRig) -> None:
    await host.process(DOCTOR, vpd=THEIRS)
    await host.process(placement(start="2026-04-01"))
    assert cross_links(host) == {}
    await host.advance_to(date(2026, 7, 10))
    assert cross_links(host) == placed("2026-04-01 2026-06-30")
    await host.process(placement(start="2026-09-01", end="2026-12-31"))
    assert cross_links(host) == placed("2026-04-01 2026-06-30")
    await host.advance_to(date(2026, 9, 1))
    assert cross_links(host) == placed("2026-04-01 2026-12-31")
    await host.process(placement(start="2026-09-01", end="2026-10-31"))
    assert cross_links(host) == placed("2026-04-01 2026-10-31")


async def test_dropped_entry_keeps_its_link_up_to_that_day(host: PeopleRig) -> None:
    await host.process(DOCTOR, vpd=THEIRS)
    await host.process(placement())
    await host.process(deletion("non_staff", "reference", "D1"))
    await host.advance_to(date(2026, 3, 20))
    await configure(host, {})
    assert cross_links(host) == placed("2026-01-01 2026-03-03", "ended")
    await configure(host, PLACEMENTS)
    assert cross_links(host) == placed("2026-01-01 2026-03-03")


async def test_corrected_number_removes_the_link_but_a_later_engagement_does_not(host: PeopleRig) -> None:
    await host.process(DOCTOR, person("8", last_name="Mockford", employee_number="012345679"), vpd=THEIRS)
    await host.process(placement(employee_number="12345679"))
    assert cross_links(host).keys() == {"N-D1", "8"}
    await host.process(placement())
    assert cross_links(host) == placed("2026-01-01 2026-06-30")
    await host.process(placement(start="2026-08-01", end="2026-09-30", employer_vpd="", employee_number=""))
    await host.advance_to(date(2026, 8, 1))
    assert cross_links(host) == placed("2026-01-01 2026-06-30")


@pytest.mark.parametrize(
    ("columns", "reason"),
    [
        ({"employer_vpd": THIRD}, "no-agreement"),
        ({"employer_vpd": ""}, "no-agreement"),
        ({"employee_number": "87654321"}, "unknown-number"),
        ({"employee_number": ""}, "unknown-number"),
        ({"last_name": "Rowan"}, "details-differ"),
        ({"last_name": "Rowan", "date_of_birth": "1990-01-15"}, "details-differ"),
        ({"date_of_birth": "1991-02-02"}, "details-differ"),
        ({"first_name": "Basil"}, "details-differ"),
    ],
)
async def test_entry_that_cannot_be_linked_is_published_and_needs_attention(
    host: PeopleRig, columns: dict[str, str], reason: str
) -> None:
    await host.process(DOCTOR, vpd=THEIRS)
    await host.process(DOCTOR, vpd=THIRD)
    await host.process(placement(**columns))
    assert (cross_links(host), host.take_events()[-1]) == ({}, "NonStaffRegistered N-D1")
    assert await issues(host) == {(OURS, "placements", reason)}
    async with host.work.engine.connect() as connection:
        [listed] = await list_links(connection, OURS, "unlinked", 10, "")
    assert (listed.person_id, listed.reason, bool(listed.advice)) == ("N-D1", reason, True)
    await host.process(placement(date_of_birth="1990-01-15"))
    assert (cross_links(host), await issues(host)) == (placed("2026-01-01 2026-06-30"), set())
