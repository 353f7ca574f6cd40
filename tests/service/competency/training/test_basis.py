"""A basis that is reported after its completion was published."""

from sqlalchemy import text

from shared import events
from shared.contracts.attention.issues import Issue, IssueKind
from tests.support.competency.confirmations import SECOND, confirmation, deliver_events
from tests.support.competency.mapping_rig import VPD, running_rig
from tests.support.features import find_issues
from tests.support.trust_settings import build_trust_config

DAY, OTHER_DAY = "2026-03-02", "2026-03-01"


def status(person, day=DAY, **fields):
    names = {"user_idnumber": f"{VPD}-{person}", "certification_idnumber": "FIRE"}
    return "certification.upsert", names | {"completed_at": f"{day}T10:00:00"} | fields


async def list_counted(rig, day):
    query = text("SELECT person_id FROM competency.holdings WHERE CAST(achieved_on AS text) = :day")
    async with rig.work.reading() as connection:
        return set(await connection.scalars(query, {"day": day}))


async def test_only_what_esr_does_not_have_waits_and_it_counts_once_confirmed(database, passwords):
    async with running_rig(database, passwords) as rig:
        await rig.hire("7", "8")
        await rig.deliver_records(status("7"), status("8"))
        await deliver_events(rig, confirmation(rig, "7"))
        rig.published.clear()
        await rig.deliver_records(status("7", basis="prior-learning"), status("8", basis="prior-learning"))
        (event,) = [item for item in rig.published if not isinstance(item, events.TrainingHistoryChanged)]
        assert (event.person_id, bool(event.doubt), await list_counted(rig, DAY) - {"3"}) == ("8", True, {"7"})

        await deliver_events(rig, confirmation(rig, "8", achieved_on=DAY))
        assert "8" in await list_counted(rig, DAY)

        for _ in range(2):
            await rig.deliver_records(status("8", OTHER_DAY, replaces=DAY))
            assert "8" not in await list_counted(rig, OTHER_DAY)
        await deliver_events(rig, confirmation(rig, "8", file=SECOND, change="correction", achieved_on=OTHER_DAY))
        assert "8" in await list_counted(rig, OTHER_DAY)


async def test_what_esr_got_before_it_was_found_to_be_unexplained_needs_attention(database, passwords):
    async with running_rig(database, passwords) as rig:
        sent, unsent, approved, explained = people = ("6", "7", "8", "9")
        await rig.hire(*people)
        await rig.deliver_records(status(sent), status(unsent), status(approved, basis="unknown"), status(explained))
        await deliver_events(
            rig, *(confirmation(rig, person, achieved_on=DAY) for person in people if person != unsent)
        )
        await rig.deliver_records(
            status(sent, basis="unknown"), status(unsent, basis="unknown"), status(explained, basis="attempt")
        )
        async with rig.work.reading() as connection:
            issues = await find_issues("competency", connection, [build_trust_config(vpd=VPD)], rig.work.clock.now())
        assert Issue(VPD, IssueKind.UNEXPLAINED_IN_ESR, 1) in issues
