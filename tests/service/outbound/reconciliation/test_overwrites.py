"""Every overwrite is listed under its day, and can be undone by it."""

from datetime import date

import pytest

from shared import events
from shared.common.person_numbers import refer_to
from shared.contracts.lms import reconciliation as contract
from tests.service.outbound.reconciliation.conftest import FERN, IDNUMBER, OWNS_IDNUMBERS


async def overwrite(outbound, **edits):
    """Have an edit repaired today. The second check sees the repair last, so the next edit has not "returned"."""
    outbound.site.edit_account(IDNUMBER, **edits)
    await outbound.reconcile()
    await outbound.reconcile()


async def list_overwritten(outbound, **query):
    return sorted(value.before for value in await outbound.call(contract.LIST_OVERWRITTEN, reveal=True, **query))


async def undo(outbound, **selection):
    await outbound.finish((await outbound.call(contract.UNDO_REPAIRS, **selection)).run)


async def test_same_edits_are_listed_on_each_day(start):
    outbound = await start(accounts=OWNS_IDNUMBERS | {"jobs": True})
    site = outbound.site
    employee = outbound.person(jobs=(events.Job("41", "29000001", position_name="Porter"),))
    await outbound.receive(employee, outbound.achieved(certification=""), outbound.person("9000002"))
    await outbound.receive(outbound.person("9000002", "leaver"))
    days = []
    for _ in range(2):
        await outbound.next_night()
        days.append(outbound.clock.today())
        site.edit_job(IDNUMBER, "999-41", name="Acting sister")
        site.edit_evidence_expiry(IDNUMBER, "1", date(2030, 1, 1))
        site.edit_account("999-9000002", suspended=False)
        site.edit_account(IDNUMBER, first_name="Fee", idnumber="typed")
        await outbound.reconcile()
    edits = [
        "expires_on: 2030-01-01",
        "first_name: Fee",
        "full_name: Acting sister",
        "idnumber: typed",
        "suspended: no",
    ]
    assert [await list_overwritten(outbound, day=day) for day in days] == [edits, edits]


@pytest.mark.parametrize(
    ("names", "undone", "left"),
    [("AA", 0, []), ("AA", 1, []), ("AB", 0, ["first_name: B"]), ("AB", 1, ["first_name: A"])],
)
async def test_either_day_can_be_undone(start, names, undone, left):
    outbound = await start()
    await outbound.receive(outbound.person())
    days = []
    for name in names:
        outbound.site.edit_account(IDNUMBER, first_name=name)
        await outbound.receive(outbound.person(last_name=f"Married{len(days)}"))
        days.append(outbound.clock.today())
        await outbound.next_night()
    await undo(outbound, day=days[undone])
    assert outbound.site.account(IDNUMBER).first_name == names[undone]
    assert await list_overwritten(outbound) == left


@pytest.mark.parametrize("names", ["AB", "BAB", "BA"])
async def test_undo_of_a_day_puts_back_its_last_edit(start, names):
    outbound = await start()
    await outbound.receive(outbound.person())
    await overwrite(outbound, first_name="Earliest", last_name="Edited")
    for name in names:
        await overwrite(outbound, first_name=name)
    await undo(outbound, only=refer_to(FERN), expected=3)
    account = outbound.site.account(IDNUMBER)
    assert (account.first_name, account.last_name) == (names[-1], "Edited")


async def test_repair_that_is_refused_every_night_is_listed_once(start):
    outbound = await start()
    await outbound.receive(outbound.person())
    username = outbound.site.account(IDNUMBER).username
    outbound.site.edit_account(IDNUMBER, username="edited")
    outbound.site.add_account("other", username, "Ann", "Other", "other@lms.example")
    for _ in range(2):
        await outbound.next_night()
    assert [entry.state for entry in await outbound.entries()] == ["refused"]
    assert await list_overwritten(outbound) == ["username: edited"]


async def test_undone_job_title_outlasts_a_return_to_the_same_job(start):
    outbound = await start(accounts={"jobs": True})
    jobs = (events.Job("41", "29000001", position_name="Porter"),)
    await outbound.receive(outbound.person(jobs=jobs))
    outbound.site.edit_job(IDNUMBER, "999-41", name="Head porter")
    await outbound.reconcile()
    await undo(outbound, only=refer_to(FERN))
    for news in (outbound.person(state="leaver", termination_date="2026-01-01"), outbound.person(jobs=jobs)):
        await outbound.receive(news)
        await outbound.next_night()
    assert [job.name for job in outbound.site.jobs(IDNUMBER)] == ["Head porter"]
    assert await outbound.issues() == set()


async def test_undone_idnumber_is_settled_in_an_account_that_was_created_again(start):
    outbound = await start(accounts=OWNS_IDNUMBERS)
    await outbound.receive(outbound.person())
    await overwrite(outbound, idnumber="typed")
    await outbound.receive(outbound.person(state="leaver"))
    outbound.site.delete_account(IDNUMBER)
    await outbound.reconcile()
    await outbound.receive(outbound.person())
    await undo(outbound, only=refer_to(FERN))
    assert (outbound.site.account("typed").first_name, await outbound.issues()) == ("Fern", set())


async def test_undo_of_a_job_title_leaves_a_later_edit_of_its_dates(start):
    outbound = await start(accounts={"jobs": True})
    await outbound.receive(outbound.person(jobs=(events.Job("41", position_name="Porter", start="2020-01-01"),)))
    outbound.site.edit_job(IDNUMBER, "999-41", name="Head porter")
    await outbound.reconcile()
    outbound.site.edit_job(IDNUMBER, "999-41", start=date(2019, 1, 1))
    await undo(outbound, only=refer_to(FERN))
    await outbound.next_night()
    assert [(job.name, job.start) for job in outbound.site.jobs(IDNUMBER)] == [("Head porter", date(2019, 1, 1))]
    assert (await list_overwritten(outbound), await outbound.issues()) == ([], {("repairs", 1, "")})
