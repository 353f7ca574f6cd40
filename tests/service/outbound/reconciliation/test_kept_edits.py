"""An edit that was put back, or whose repair was rejected, stays for as long as its value does."""

import pytest

from shared.common.person_numbers import refer_to
from shared.contracts.lms import reconciliation as contract
from tests.service.outbound.decisions import decide
from tests.service.outbound.reconciliation.conftest import FERN, IDNUMBER


async def undo(outbound, **selection):
    await outbound.finish((await outbound.call(contract.UNDO_REPAIRS, **selection)).run)


def get_names(outbound):
    account = outbound.site.account(IDNUMBER)
    return account.first_name, account.last_name


@pytest.mark.parametrize("together", [True, False])
async def test_edits_of_several_nights_are_put_back_and_stay_accepted(start, together):
    outbound, days = await start(), []
    await outbound.receive(outbound.person())
    for edit, news in (({"first_name": "Known-As"}, "Married"), ({"last_name": "Edited"}, "Remarried")):
        outbound.site.edit_account(IDNUMBER, **edit)
        await outbound.receive(outbound.person(last_name=news))
        days.append(outbound.clock.today())
        await outbound.next_night()
    await outbound.receive(outbound.person(last_name="Divorced"))

    for selection in [{"only": refer_to(FERN), "expected": 2}] if together else [{"day": day} for day in days]:
        await undo(outbound, **selection)
    await outbound.next_night()

    assert (get_names(outbound), await outbound.issues()) == (("Known-As", "Edited"), set())
    assert await outbound.call(contract.LIST_OVERWRITTEN) == []
    assert [entry.advice for entry in await outbound.entries("accepted")] == ["", ""]

    await outbound.receive(outbound.person(last_name="Widowed"))
    for _ in range(2):
        await outbound.next_night()

    assert (get_names(outbound), await outbound.issues()) == (("Known-As", "Widowed"), set())


async def test_undo_does_not_cover_a_later_edit(start):
    outbound = await start()
    await outbound.receive(outbound.person())
    outbound.site.edit_account(IDNUMBER, first_name="Known-As")
    await outbound.next_night()
    await undo(outbound, only=refer_to(FERN))

    outbound.site.edit_account(IDNUMBER, first_name="Mistyped")
    await outbound.next_night()

    assert [entry.reference for entry in await outbound.entries()] == ["first_name"]


async def test_rejected_repairs_stay_held_when_an_edit_is_taken_back(start):
    outbound = await start(reconciliation={"max_changes_always": 2})
    first, *others = people = ("9000001", "9000002", "9000003")
    await outbound.receive(*map(outbound.person, people))
    for person in people:
        outbound.site.edit_account(f"999-{person}", last_name="Edited")
    await outbound.next_night()
    await decide(outbound, "repairs", "reject")

    def list_names():
        return [outbound.site.account(f"999-{person}").last_name for person in others]

    outbound.site.edit_account(f"999-{first}", last_name="Placeholder")
    for _ in range(2):
        await outbound.next_night()
    assert (list_names(), await outbound.issues()) == (["Edited"] * 2, set())

    await decide(outbound, "repairs", "approve", *others)
    await outbound.run_job("reconcile")
    assert list_names() == ["Placeholder"] * 2
