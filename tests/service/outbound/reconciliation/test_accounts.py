"""Reconciliation of accounts, judged by what the LMS holds."""

from datetime import date

from sandbox.lms.operations import Suspend
from services.outbound.model.changes import Outcome
from services.outbound.sync.execute import execute
from shared import events
from shared.contracts.lms import accounts as accounts_contract
from shared.contracts.lms import reconciliation as contract
from shared.contracts.lms.approvals import APPROVE_HOLD, REJECT_HOLD
from shared.lms.writer_port import OperationResult
from tests.service.outbound.bench import FEED, VPD
from tests.service.outbound.reconciliation.conftest import FERN, IDNUMBER, OWNS_IDNUMBERS

LEFT = {"state": "leaver", "termination_date": "2026-01-31"}
STAFF = [str(9_000_001 + number) for number in range(8)]


async def test_site_without_drift_needs_nothing(start) -> None:
    fields = [{"from": "account_type", "to": "kind"}]
    outbound = await start("sandbox", accounts={"fields": fields})
    await outbound.receive(outbound.person(), outbound.achieved(), outbound.achieved(key="2", certification=""))
    run = await outbound.reconcile()
    assert run.summary == "1 account and 2 training records checked; 0 repaired; 0 need attention"
    assert await outbound.issues() == set()


async def test_driver_that_cannot_read_is_not_verified(start) -> None:
    outbound = await start("files")
    await outbound.receive(outbound.person(), outbound.achieved())
    run = await outbound.reconcile()
    assert run.summary == "accounts and training records not verified; 0 need attention"
    assert run.accounts.reason == "driver 'files' cannot read accounts"


async def test_leavers_that_a_restore_reopened_are_suspended_the_next_night(start) -> None:
    outbound = await start(accounts={"max_suspensions_always": 8})
    await outbound.receive(*map(outbound.person, STAFF))
    backup = outbound.site.back_up()
    await outbound.receive(*(outbound.person(person_id, **LEFT) for person_id in STAFF))
    outbound.site.restore(backup)
    run = await outbound.next_night()
    assert (run.repaired, run.repairs) == (8, {"account-open": 8})
    assert all(outbound.site.account(f"999-{person_id}").suspended for person_id in STAFF)


async def test_dry_run_changes_nothing_and_status_is_not_green(start) -> None:
    outbound = await start()
    await outbound.receive(outbound.person())
    outbound.site.edit_account(IDNUMBER, last_name="Other")
    run = await outbound.reconcile(dry_run=True)
    assert run.summary == "1 account and 0 training records checked; 0 repaired; 1 to repair; 0 need attention"
    assert outbound.site.account(IDNUMBER).last_name == "Other"
    assert await outbound.issues() == {("lms-differs", 1, "")}
    assert (await outbound.reconcile()).repaired == 1
    assert outbound.site.account(IDNUMBER).last_name == "Placeholder"
    assert await outbound.issues() == set()


async def test_what_administrators_own_is_left_alone(start) -> None:
    outbound = await start(accounts={"link": {"by": "email"}})
    site = outbound.site
    site.add_account("own", "fern", "Fern", "Placeholder", "p9000001@trust.example")
    site.add_account("999-stranger")
    await outbound.receive(outbound.person(), outbound.person("2"), outbound.person("3", email=""))
    site.edit_account("own", username="fern.p")
    site.edit_account("999-2", suspended=True)
    site.edit_account("999-3", email="real@trust.example")
    site.complete("own", "FIRE", date(2026, 2, 2))
    before = [site.account(idnumber) for idnumber in ("own", "999-2", "999-3", "999-stranger")]
    run = await outbound.reconcile()
    assert (run.repairs, run.needs_attention, site.account(IDNUMBER)) == ({}, 0, None)
    assert [site.account(account.idnumber) for account in before] == before


async def test_account_lost_in_a_restore_is_created_again_with_its_training(start) -> None:
    outbound = await start()
    backup = outbound.site.back_up()
    await outbound.receive(outbound.person(), outbound.achieved())
    outbound.site.complete(IDNUMBER, "FIRE", date(2026, 2, 2))
    await outbound.receive(outbound.history(["2026-02-02"]))
    outbound.site.restore(backup)
    run = await outbound.reconcile()
    assert (run.repaired, run.repairs) == (3, {"account-missing": 1, "copy-missing": 1, "completion-missing": 1})
    assert outbound.site.completions(IDNUMBER, "FIRE") == {date(2026, 1, 5), date(2026, 2, 2)}


async def test_account_whose_idnumber_was_changed_is_found_not_duplicated(start) -> None:
    outbound = await start(accounts=OWNS_IDNUMBERS)
    await outbound.receive(outbound.person(), outbound.achieved())
    outbound.site.edit_account(IDNUMBER, idnumber="29900001")
    run = await outbound.reconcile()
    assert (run.repaired, run.repairs) == (1, {"idnumber-changed": 1})
    assert outbound.site.account("29900001") is None
    assert outbound.site.certified_on(IDNUMBER, "FIRE") == date(2026, 1, 5)


async def test_similar_account_is_referred_to_an_operator(start) -> None:
    outbound = await start()
    await outbound.receive(outbound.person())
    outbound.site.delete_account(IDNUMBER)
    outbound.site.add_account("", "fern", email="p9000001@trust.example")
    assert (await outbound.reconcile()).repaired == 0
    assert outbound.site.account(IDNUMBER) is None
    assert await outbound.issues() == {("matches", 1, "")}


async def test_deleted_leaver_gets_an_account_only_on_rehire(start) -> None:
    outbound = await start()
    await outbound.receive(outbound.person(), outbound.achieved())
    await outbound.receive(outbound.person(**LEFT))
    outbound.site.delete_account(IDNUMBER)
    assert (await outbound.reconcile()).repairs == {}
    assert outbound.site.account(IDNUMBER) is None
    await outbound.receive(outbound.person())
    assert outbound.site.certified_on(IDNUMBER, "FIRE") == date(2026, 1, 5)


async def test_rehire_that_a_restore_suspended_is_listed_and_can_be_repaired(start) -> None:
    outbound = await start()
    await outbound.receive(outbound.person())
    await outbound.receive(outbound.person(**LEFT))
    backup = outbound.site.back_up()
    await outbound.receive(outbound.person())
    outbound.site.restore(backup)
    await outbound.reconcile()
    assert await outbound.issues() == {("differences", 1, "rehire-suspended")}
    await outbound.decide("repair")
    assert not outbound.site.account(IDNUMBER).suspended
    assert await outbound.issues() == set()


async def test_rehire_whose_deleted_account_a_restore_brought_back_is_listed(start) -> None:
    outbound = await start(accounts={"link": {"by": "nothing"}})  # matching would find it and reopen it
    await outbound.receive(outbound.person())
    await outbound.receive(outbound.person(**LEFT))
    backup = outbound.site.back_up()
    outbound.site.delete_account(IDNUMBER)
    await outbound.reconcile()
    outbound.site.restore(backup)
    await outbound.receive(outbound.person())
    await outbound.next_night()
    assert await outbound.issues() == {("differences", 1, "rehire-suspended")}


async def test_rehire_whose_suspension_was_not_confirmed_is_listed(start, monkeypatch) -> None:
    async def lose_replies(context, changes):
        unknown = OperationResult("unknown", "outcome-unknown")
        return [Outcome(outcome.change, unknown) for outcome in await execute(context, changes)]

    outbound = await start()
    await outbound.receive(outbound.person())
    with monkeypatch.context() as patch:
        patch.setattr("services.outbound.sync.accounts.execute", lose_replies)
        await outbound.receive(outbound.person(**LEFT))
        await outbound.receive(outbound.person())
    await outbound.next_night()
    assert outbound.site.account(IDNUMBER).suspended
    assert await outbound.issues() == {("differences", 1, "rehire-suspended")}


async def test_difference_that_returns_is_reported_and_not_repaired_again(start) -> None:
    outbound = await start()
    await outbound.receive(outbound.person())
    for repaired in (1, 0, 0):
        outbound.site.edit_account(IDNUMBER, last_name="Other")
        assert (await outbound.next_night()).repaired == repaired
    assert outbound.site.account(IDNUMBER).last_name == "Other"
    assert [(entry.state, entry.reference) for entry in await outbound.entries()] == [("returned", "last_name")]
    await outbound.decide("repair")
    assert outbound.site.account(IDNUMBER).last_name == "Placeholder"


async def test_two_restores_with_a_clean_check_between_are_two_repairs(start) -> None:
    outbound = await start()
    await outbound.receive(outbound.person())
    backup = outbound.site.back_up()
    await outbound.receive(outbound.person(**LEFT))
    for _ in range(2):
        outbound.site.restore(backup)
        assert (await outbound.next_night()).repaired == 1
        assert outbound.site.account(IDNUMBER).suspended
        assert (await outbound.next_night()).repaired == 0


async def test_new_empty_lms_is_filled_after_one_approval(start) -> None:
    outbound = await start(reconciliation={"max_changes_always": 5})
    site = outbound.site
    await outbound.receive(*map(outbound.person, STAFF), *(outbound.achieved(person_id=key) for key in STAFF))
    site.empty()
    await outbound.receive(outbound.person(last_name="Renamed"))  # tonight's file finds the account gone
    run = await outbound.next_night()
    assert (run.held, run.repaired, site.account(IDNUMBER)) == (16, 0, None)
    assert ("repairs", 16, "") in await outbound.issues()
    assert (await outbound.call(contract.GET_RECONCILIATION)).rejection is None
    assert await outbound.decide_repairs(REJECT_HOLD) == 16
    assert "0 repaired; 16 left as rejected" in (await outbound.next_night()).summary
    assert (await outbound.call(contract.GET_RECONCILIATION)).rejection.who == "a.nother"
    assert await outbound.decide_repairs(APPROVE_HOLD, *STAFF) == 16
    run = await outbound.finish_latest()
    assert (run.repaired, run.held) == (16, 0)
    assert (await outbound.call(contract.GET_RECONCILIATION)).rejection is None
    assert {site.certified_on(f"999-{key}", "FIRE") for key in STAFF} == {date(2026, 1, 5)}
    assert await outbound.issues() == set()
    decisions = await outbound.call(accounts_contract.LIST_DECISIONS, subject="repairs")
    assert [(item.decision, item.who) for item in decisions] == [("approve", "a.nother"), ("reject", "a.nother")]


async def test_limit_counts_all_of_a_days_runs(start) -> None:
    outbound = await start(reconciliation={"max_changes_always": 1})
    await outbound.receive(outbound.person(), outbound.person("2"))
    for idnumber, expected in ((IDNUMBER, (1, 0)), ("999-2", (0, 1))):
        outbound.site.edit_account(idnumber, last_name="Other")
        run = await outbound.reconcile()
        assert (run.repaired, run.held) == expected
    outbound.site.edit_account(IDNUMBER, first_name="Other")
    run = await outbound.next_night()  # a new day has its own limit, and releases nothing
    assert (run.repaired, run.held) == (1, 1)
    assert (outbound.site.account(IDNUMBER).first_name, outbound.site.account("999-2").last_name) == ("Fern", "Other")


async def test_repairs_of_a_first_check_wait_for_approval(start) -> None:
    outbound = await start(is_first_check=True)
    await outbound.receive(outbound.person())
    outbound.site.edit_account(IDNUMBER, last_name="Other")
    await outbound.reconcile(dry_run=True)
    for _ in range(2):
        assert (await outbound.next_night()).held == 1
    assert outbound.site.account(IDNUMBER).last_name == "Other"
    assert await outbound.decide_repairs(APPROVE_HOLD) == 1
    assert (await outbound.finish_latest()).repaired == 1


async def test_restored_site_gets_its_hierarchy_and_jobs_back(start) -> None:
    outbound = await start("sandbox", accounts={"jobs": True, "hierarchies": True})
    await outbound.receive(outbound.person(), outbound.person("2"))
    backup = outbound.site.back_up()
    ward = events.HierarchyChanged(vpd=VPD, cause=FEED, kind="organisation", key="5", revision=1, name="Ward 5")
    job = events.Job(assignment_id="11", organisation_id="5", start="2026-02-01")
    await outbound.receive(ward, outbound.person("2", jobs=(job,)), outbound.achieved())
    expected = (outbound.site.jobs(), outbound.site.hierarchy())
    assert all(expected)
    outbound.site.restore(backup)
    assert (await outbound.reconcile()).repairs == {"copy-missing": 1}
    assert (outbound.site.jobs(), outbound.site.hierarchy()) == expected


async def test_run_requested_on_another_replica_is_made_by_the_lease_holder(start) -> None:
    outbound = await start("sandbox")
    await outbound.receive(outbound.person())
    outbound.site.apply([Suspend(operation="suspend", idnumber=f"999-{FERN}")])
    other = outbound.replicate()
    run = await other.reconcile()
    assert run.state == "requested"
    assert (await outbound.finish(run.number)).state == "done"
