"""A rejected repair is settled, and an ID number that a sync pass finds changed is a repair like any other."""

import pytest

from shared import events
from shared.common.person_numbers import refer_to
from shared.contracts.lms import reconciliation as contract
from shared.errors import DecisionError
from tests.service.outbound.decisions import decide
from tests.service.outbound.reconciliation.conftest import OWNS_IDNUMBERS

STAFF = ("9000001", "9000002", "9000003")
ACCOUNTS = tuple(f"999-{person}" for person in STAFF)
LIMIT_OF_2 = {"max_changes_always": 2}


async def test_rejected_repairs_need_no_attention_and_hold_no_other_back(start):
    outbound = await start(reconciliation=LIMIT_OF_2)
    site = outbound.site
    await outbound.receive(*map(outbound.person, STAFF))
    for account in ACCOUNTS:
        site.edit_account(account, last_name="Edited")
    await outbound.next_night()
    await decide(outbound, "repairs", "reject")
    with pytest.raises(DecisionError, match="have been rejected"):
        await decide(outbound, "repairs", "approve")

    site.edit_account(ACCOUNTS[0], first_name="Mistyped")
    await outbound.receive(outbound.person(STAFF[1], first_name="Ivy"))
    await outbound.next_night()
    assert [site.account(account).first_name for account in ACCOUNTS] == ["Fern", "Ivy", "Fern"]
    assert [site.account(account).last_name for account in ACCOUNTS] == ["Edited"] * 3
    assert await outbound.issues() == set()

    first, second, _ = await outbound.entries("accepted")
    await outbound.call(contract.DECIDE_DIFFERENCES, decision="accept", id=first.id)
    await outbound.call(contract.DECIDE_DIFFERENCES, decision="repair", id=second.id)
    await outbound.next_night()
    assert [site.account(account).last_name for account in ACCOUNTS] == ["Edited", "Placeholder", "Edited"]


@pytest.mark.parametrize(("changed", "is_linked"), [(2, False), (3, False), (3, True)])
async def test_changed_idnumbers_are_limited_and_can_be_put_back(start, changed, is_linked):
    outbound = await start(accounts=OWNS_IDNUMBERS, reconciliation=LIMIT_OF_2)
    site = outbound.site
    await outbound.receive(*map(outbound.person, STAFF))
    if not is_linked:
        site.totara.plugin.reinstall()
    for person in STAFF[:changed]:
        site.edit_account(f"999-{person}", idnumber=f"HR{person}")
    await outbound.receive(*(outbound.person(person, first_name="Ivy") for person in STAFF))
    if is_linked:  # otherwise the update has found them changed
        await outbound.reconcile()
    if changed > 2:
        assert [site.account(account) for account in ACCOUNTS] == [None] * 3
        assert ("repairs", 3, "") in await outbound.issues()
        await decide(outbound, "repairs", "approve")
        await outbound.run_job("reconcile")
    assert [site.account(account).first_name for account in ACCOUNTS] == ["Ivy"] * 3
    overwritten = await outbound.call(contract.LIST_OVERWRITTEN)
    assert [value.before for value in overwritten] == [f"idnumber: HR{person}" for person in STAFF[:changed]]

    await outbound.finish((await outbound.call(contract.UNDO_REPAIRS, only=refer_to(STAFF[0]), expected=1)).run)
    await outbound.receive(outbound.person(first_name="Iris"))
    assert site.account("HR9000001").first_name == "Iris"  # the undo's check has linked every account


async def test_typed_idnumber_stays_in_an_account_that_had_no_link(start):
    outbound = await start()
    await outbound.receive(outbound.person())
    outbound.site.totara.plugin.reinstall()
    await outbound.reconcile()

    outbound.site.edit_account(ACCOUNTS[0], idnumber="typed")
    assert (await outbound.reconcile()).repaired == 0
    await outbound.receive(outbound.person(first_name="Ivy"))
    assert outbound.site.account("typed").first_name == "Ivy"


async def test_no_repair_ends_a_job_while_the_suspension_waits(start):
    outbound = await start(accounts={"jobs": True, "max_suspensions_always": 1})
    await outbound.receive(*(outbound.person(person, jobs=(events.Job(person, end="2026-01-01"),)) for person in STAFF))
    outbound.site.edit_job(ACCOUNTS[0], ACCOUNTS[0], end=None)  # as a rehire's write does if its reply is lost
    await outbound.receive(*(outbound.person(person, "leaver", termination_date="2026-02-01") for person in STAFF))
    assert (await outbound.reconcile()).repaired == 0
    assert await outbound.issues() == {("suspensions", 3, "")}
