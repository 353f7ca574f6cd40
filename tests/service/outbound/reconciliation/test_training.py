"""Reconciliation of training, judged by what the LMS holds."""

from collections import Counter
from datetime import date, timedelta

import pytest
from msgspec.structs import replace
from sqlalchemy import text

from services.outbound.store.reconciliation.run_store import MAX_FAILURES
from shared import events
from shared.contracts.lms import reconciliation as contract
from shared.errors import LmsUnavailableError
from shared.lms.products.files.writer import FilesDriver
from shared.lms.products.totara.plugin_writer import TotaraPlugin
from shared.network.service_client import RefusedError
from tests.service.outbound.bench import advance_site_time
from tests.service.outbound.reconciliation.conftest import IDNUMBER

JANUARY, FEBRUARY = date(2026, 1, 5), date(2026, 2, 2)
WRONG_COPY = (events.TrainingCopy("FIRE", "2026-02-02"),)


def days(outbound) -> set[date]:
    return outbound.site.completions(IDNUMBER, "FIRE")


@pytest.fixture
async def outbound(start):
    outbound = await start()
    await outbound.receive(outbound.person())
    return outbound


async def test_copies_lost_in_a_restore_are_written_again(outbound) -> None:
    backup = outbound.site.back_up()
    await outbound.receive(outbound.achieved(), outbound.achieved(key="2", certification=""))
    outbound.site.restore(backup)
    run = await outbound.next_night()
    assert run.summary == "1 account and 2 training records checked; 2 repaired; 0 need attention"
    assert run.repairs_text.endswith("2 differences: 2 repaired. Found: training from ESR is not in the LMS (2).")
    assert (days(outbound), len(outbound.site.evidence(IDNUMBER))) == ({JANUARY}, 1)


async def test_lost_copy_that_has_expired_is_not_a_lasting_difference(outbound) -> None:
    backup = outbound.site.back_up()
    await outbound.receive(outbound.achieved("2025-06-01"))
    outbound.site.restore(backup)
    outbound.clock.set(outbound.clock.now() + timedelta(days=200))
    assert (await outbound.next_night()).repaired == 1
    assert len(outbound.site.evidence(IDNUMBER)) == 1
    assert (await outbound.next_night()).summary.endswith("0 repaired; 0 need attention")


async def test_pending_delivery_is_not_drift(outbound) -> None:
    await outbound.receive(outbound.achieved("2026-06-01"), outbound.achieved(key="2", certification="UNKNOWN"))
    assert (await outbound.reconcile()).repairs == {}


async def test_repair_that_the_lms_refuses_is_reported_as_queued(outbound) -> None:
    backup = outbound.site.back_up()
    outbound.site.add_certification("HAND")
    await outbound.receive(outbound.achieved(certification="HAND"))
    outbound.site.restore(backup)
    run = await outbound.reconcile()
    assert (run.repaired, run.queued) == (0, 1)
    assert await outbound.issues() == {("learning-refused", 1, "certification-unknown")}
    assert (await outbound.next_night()).queued == 0  # from now on it is an ordinary refusal


async def test_copy_that_a_person_removed_waits_for_an_operator(outbound) -> None:
    await outbound.receive(outbound.achieved())
    outbound.site.remove(IDNUMBER, "FIRE", JANUARY)
    for _ in range(2):
        assert (await outbound.next_night()).summary.endswith("0 repaired; 1 needs attention")
    assert days(outbound) == set()
    (entry,) = await outbound.entries()
    assert (entry.person_id, entry.code, entry.completed_on) == ("9000001", "copy-removed", "2026-01-05")
    await outbound.decide("repair")
    assert (days(outbound), await outbound.issues()) == ({JANUARY}, set())


async def test_evidence_is_listed_with_its_name(outbound) -> None:
    await outbound.receive(*(outbound.achieved(key=key, certification="", competence_name=key * 3) for key in "12"))
    await outbound.receive(outbound.event(events.CompetenceWithdrawn, key="1"))
    outbound.site.remove_evidence(IDNUMBER, "2")
    await outbound.reconcile()
    assert {(entry.code, entry.name) for entry in await outbound.entries()} == {
        ("copy-kept", "111"),
        ("copy-removed", "222"),
    }


async def test_start_of_an_id_is_enough_if_it_fits_one_difference(outbound) -> None:
    conflicts = (events.TrainingConflict("echoed", str(key), "FIRE", "7", "2026-01-05", "") for key in range(17))
    await outbound.receive(outbound.history(conflicts=tuple(conflicts)))
    ids = [entry.id for entry in await outbound.entries()]
    ((shared_start, number),) = Counter(entry_id[0] for entry_id in ids).most_common(1)
    with pytest.raises(RefusedError, match="Give more of it"):
        await outbound.call(contract.DECIDE_DIFFERENCES, decision="accept", id=shared_start, expected=number)
    await outbound.call(contract.DECIDE_DIFFERENCES, decision="accept", id=ids[0][:8])
    assert [entry.id for entry in await outbound.entries("accepted")] == ids[:1]


async def test_accepted_difference_returns_when_its_facts_change(outbound) -> None:
    await outbound.receive(outbound.achieved())
    outbound.site.redate(IDNUMBER, "FIRE", JANUARY, FEBRUARY)
    await outbound.reconcile()
    await outbound.decide("accept")
    assert (await outbound.next_night()).needs_attention == 0
    assert [entry.code for entry in await outbound.entries("accepted")] == ["copy-redated"]
    outbound.site.redate(IDNUMBER, "FIRE", FEBRUARY, date(2026, 2, 9))
    await outbound.next_night()
    assert [entry.lms_completed_on for entry in await outbound.entries()] == ["2026-02-09"]
    await outbound.decide("repair")
    assert (days(outbound), await outbound.issues()) == ({JANUARY}, set())


@pytest.mark.parametrize(("corrected_to", "codes"), [("2026-01-05", ["copy-left-over"]), ("2026-02-09", [])])
async def test_edited_copy_is_listed_after_esr_corrects_its_source(outbound, corrected_to, codes) -> None:
    await outbound.receive(outbound.achieved("2026-02-02"))
    outbound.site.redate(IDNUMBER, "FIRE", FEBRUARY, date(2026, 2, 9))
    await outbound.receive(outbound.achieved(corrected_to, replaces=WRONG_COPY))
    await outbound.reconcile()
    assert [entry.code for entry in await outbound.entries()] == codes
    if codes:
        await outbound.decide("repair")
    assert (days(outbound), await outbound.issues()) == ({date.fromisoformat(corrected_to)}, set())


async def forget_copy(outbound, expires_on="2027-02-02") -> None:
    """Write a copy, lose its delivery as a restored database does, and report that ESR no longer has it."""
    await outbound.receive(outbound.achieved("2026-02-02"))
    async with outbound.context.work.engine.begin() as connection:
        await connection.execute(text("DELETE FROM outbound.deliveries"))
    left_over = (events.LmsCompletion("FIRE", "2026-02-02", expires_on),)
    await outbound.receive(replace(outbound.history(), left_over=left_over))


@pytest.mark.parametrize("esr_now", ["nothing", "a deletion that the trust keeps", "an earlier day", "an early end"])
async def test_forgotten_copy_that_esr_no_longer_has_is_listed_once(outbound, esr_now) -> None:
    await forget_copy(outbound)
    if esr_now == "a deletion that the trust keeps":
        await outbound.receive(outbound.event(events.CompetenceWithdrawn, key="1", withdraw=False))
    elif esr_now == "an earlier day":
        await outbound.receive(outbound.achieved())
    elif esr_now == "an early end":
        ended = outbound.achieved("2026-02-02", certification="", expires_on="2026-02-03")
        await outbound.receive(replace(ended, certification="FIRE"))
    await outbound.reconcile()
    assert [entry.code for entry in await outbound.entries()] == ["copy-left-over"]
    assert FEBRUARY in days(outbound)
    await outbound.decide("repair")
    assert (days(outbound) - {JANUARY}, await outbound.issues()) == (set(), set())


@pytest.mark.parametrize("reason", ["expired", "renewed", "about to be replaced", "left"])
async def test_forgotten_copy_that_certifies_nobody_is_not_listed(outbound, reason) -> None:
    await forget_copy(outbound, "2026-02-03" if reason == "expired" else "2027-02-02")
    if reason == "renewed":
        outbound.site.complete(IDNUMBER, "FIRE", date(2026, 2, 9))
    elif reason == "about to be replaced":
        await outbound.receive(outbound.achieved((outbound.clock.today() + timedelta(days=5)).isoformat()))
    elif reason == "left":
        await outbound.receive(outbound.person(state="leaver"))
    await outbound.reconcile()
    assert (await outbound.entries(), FEBRUARY in days(outbound)) == ([], True)


async def test_retired_copy_that_a_restore_brought_back_is_withdrawn(outbound) -> None:
    await outbound.receive(outbound.achieved("2026-02-02"))
    backup = outbound.site.back_up()
    await outbound.receive(outbound.achieved(replaces=WRONG_COPY))
    outbound.site.restore(backup)
    assert (await outbound.reconcile()).repairs == {"copy-missing": 1, "copy-retired": 1}
    assert days(outbound) == {JANUARY}


async def test_retired_day_that_a_learner_completed_is_left_alone(outbound) -> None:
    await outbound.receive(outbound.achieved("2026-02-02"))
    await outbound.receive(outbound.achieved(replaces=WRONG_COPY))
    outbound.site.complete(IDNUMBER, "FIRE", FEBRUARY)
    assert (await outbound.reconcile()).repairs == {}
    assert days(outbound) == {JANUARY, FEBRUARY}


async def test_own_completion_lost_in_a_restore_is_written_back(outbound) -> None:
    backup = outbound.site.back_up()
    outbound.site.complete(IDNUMBER, "FIRE", FEBRUARY)
    await outbound.receive(outbound.history(["2026-02-02"]))
    outbound.site.restore(backup)
    assert (await outbound.reconcile()).repaired == 1
    assert outbound.site.certified_on(IDNUMBER, "FIRE") == FEBRUARY


async def test_own_completion_that_has_expired_is_not_a_lasting_difference(outbound) -> None:
    await outbound.receive(outbound.history(["2024-02-02"]))
    for _ in range(2):
        assert (await outbound.next_night()).summary.endswith("checked; 0 repaired; 0 need attention")


async def test_completion_made_during_the_read_is_not_taken_for_lost(outbound, monkeypatch) -> None:
    list_training = TotaraPlugin.list_training

    async def complete_afterwards(driver, prefix, idnumbers=()):
        async for page in list_training(driver, prefix, idnumbers):
            yield page
        if not days(outbound):
            outbound.site.complete(IDNUMBER, "FIRE", FEBRUARY)
            await outbound.receive(outbound.history(["2026-02-02"]), sync=False)

    monkeypatch.setattr(TotaraPlugin, "list_training", complete_afterwards)
    assert (await outbound.reconcile()).repairs == {}


async def test_restore_that_undid_a_correction_is_repaired_at_once(outbound) -> None:
    outbound.site.complete(IDNUMBER, "FIRE", FEBRUARY)
    backup = outbound.site.back_up()
    outbound.site.redate(IDNUMBER, "FIRE", FEBRUARY, JANUARY)
    await outbound.receive(outbound.history(["2026-01-05"], removed=["2026-02-02"]))
    outbound.site.restore(backup)
    assert (await outbound.reconcile()).repaired == 2
    assert days(outbound) == {JANUARY}


@pytest.mark.parametrize("is_reported", [False, True])
async def test_removed_day_that_is_back_is_withdrawn_unless_the_feed_reports_it(outbound, is_reported) -> None:
    outbound.site.complete(IDNUMBER, "FIRE", FEBRUARY)
    await outbound.receive(outbound.history(removed=["2026-02-02"]))
    for _ in range(2):
        assert (await outbound.reconcile()).to_check_again == 1
    assert days(outbound) == {FEBRUARY}
    if is_reported:
        await outbound.receive(outbound.history(["2026-02-02"]))
    await outbound.next_night()
    assert days(outbound) == ({FEBRUARY} if is_reported else set())


async def test_removal_that_the_feed_does_not_report_needs_attention_after_a_day(outbound) -> None:
    outbound.site.complete(IDNUMBER, "FIRE", FEBRUARY)
    await outbound.receive(outbound.history(["2026-02-02"]))
    await outbound.reconcile()  # the plugin can mark only a record that it has seen
    outbound.site.remove(IDNUMBER, "FIRE", FEBRUARY)
    assert (await outbound.reconcile()).needs_attention == 0
    await outbound.next_night()
    assert (days(outbound), await outbound.issues()) == (set(), {("differences", 1, "completion-removed")})


async def test_partial_read_proves_no_absence(outbound, monkeypatch) -> None:
    await outbound.receive(outbound.achieved())
    await outbound.reconcile()

    async def break_off(*_):
        yield []
        raise LmsUnavailableError("the connection was lost")

    with monkeypatch.context() as patch:
        patch.setattr(TotaraPlugin, "list_training", break_off)
        run = await outbound.reconcile()
        assert (run.state, run.error, await outbound.entries("repairs")) == ("requested", "LMS_UNAVAILABLE", [])
        async with outbound.context.work.reading() as connection:
            assert await connection.scalar(text("SELECT count(*) FROM outbound.observed_training")) == 1
        for _ in range(MAX_FAILURES):
            await advance_site_time(outbound.context.work.engine, 400)
            await outbound.run_job("reconcile")
    assert await outbound.issues() == {("lms-unchecked", 1, "LMS_UNAVAILABLE")}
    assert (await outbound.next_night()).repairs == {}
    assert await outbound.issues() == set()


async def test_unchanged_observed_rows_are_not_rewritten(outbound) -> None:
    await outbound.receive(outbound.achieved())
    query = text(
        "SELECT ARRAY[a.xmin, a.xmax, t.xmin, t.xmax]::text FROM outbound.observed_accounts a, "
        "outbound.observed_training t"
    )
    versions = []
    for _ in range(2):
        await outbound.reconcile()
        async with outbound.context.work.reading() as connection:
            versions.append((await connection.scalars(query)).one())
    assert versions[0] == versions[1]


@pytest.mark.parametrize("ending", ["repair", "expiry", "newer training", "same day", "removal by hand"])
async def test_copy_that_esr_removed_needs_attention_until(outbound, ending) -> None:
    await outbound.receive(outbound.achieved())
    await outbound.receive(outbound.event(events.CompetenceWithdrawn, key="1"))
    assert await outbound.issues() == {("differences", 1, "copy-kept")}
    if ending == "repair":
        await outbound.decide("repair")
        assert days(outbound) == set()
    elif ending == "expiry":
        outbound.clock.set(outbound.clock.now() + timedelta(days=366))
    elif ending == "newer training":
        await outbound.receive(outbound.history(["2026-02-02"]))
    elif ending == "same day":
        await outbound.receive(outbound.achieved(key="2"))
    else:
        outbound.site.remove(IDNUMBER, "FIRE", JANUARY)
        await outbound.reconcile()
    assert await outbound.issues() == set()


async def test_wrong_copy_is_listed_at_once_for_a_driver_that_cannot_withdraw(start, monkeypatch) -> None:
    # A new class, because Python caches which protocols a class implements.
    cannot_withdraw = type("AppendOnlyDriver", (FilesDriver,), {"withdraw_completion": None})
    monkeypatch.setattr("shared.lms.products.files.writer.FilesDriver", cannot_withdraw)
    outbound = await start("files")
    await outbound.receive(outbound.person(), outbound.achieved("2026-02-02"))
    await outbound.receive(outbound.achieved(replaces=WRONG_COPY))
    (entry,) = await outbound.entries()
    assert (entry.code, entry.completed_on, entry.can_repair) == ("copy-not-withdrawn", "2026-02-02", False)
    with pytest.raises(RefusedError, match="cannot repair"):
        await outbound.decide("repair")


async def test_conflicts_from_competency_are_listed_and_can_be_accepted_by_code(outbound) -> None:
    def conflicts(message):
        return tuple(events.TrainingConflict("echoed", key, "FIRE", "7", "2026-01-05", message) for key in "12")

    await outbound.receive(outbound.history(conflicts=conflicts("sent back")))
    assert [entry.meaning for entry in await outbound.entries()] == ["sent back"] * 2
    with pytest.raises(RefusedError, match="no such code"):
        await outbound.call(contract.LIST_DIFFERENCES, code="ecoed")
    with pytest.raises(RefusedError, match="is not 1"):
        await outbound.call(contract.DECIDE_DIFFERENCES, decision="accept", code="echoed")
    await outbound.call(contract.DECIDE_DIFFERENCES, decision="accept", code="echoed", expected=2)
    assert await outbound.issues() == set()
    await outbound.receive(outbound.history(conflicts=conflicts("sent back twice")))
    assert await outbound.issues() == {("differences", 2, "echoed")}
