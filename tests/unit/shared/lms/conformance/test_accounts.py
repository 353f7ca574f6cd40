"""The contract of every registered accounts driver, according to the capabilities it declares."""

from collections.abc import AsyncIterator
from dataclasses import replace
from pathlib import Path

import pytest

from shared.errors import LmsUnavailableError
from shared.lms.linking_port import AccountLink, SupportsLinks
from shared.lms.product import Capability
from shared.lms.writer_port import (
    Account,
    AccountSearchCriteria,
    JobAssignment,
    MayIgnoreEmptyValues,
    OperationResult,
    ProfileField,
    SupportsDeferredResults,
)
from tests.unit.shared.lms.conformance.rigs import Rig, list_driver_names, load_harness

FERN = Account(
    "999-9000001",
    "999-9000001",
    "Fern",
    "O'Placeholder",
    "fern@trust.example",
    "TEMP",
    middle_names="Ann",
    fields=(ProfileField("accounttype", "TEMP", "menu"), ProfileField("ninumber", "QQ123456A")),
)
ZOE = Account("999-9000002", "999-9000002", "Zo\u00eb", "Mockford", "zoe@trust.example", "PERM")
HIRED = replace(
    FERN,
    username="29000001",
    account_type="PERM",
    fields=(ProfileField("accounttype", "PERM", "menu"), ProfileField("ninumber", "QQ123456A")),
)

every_driver = pytest.mark.parametrize("driver", list_driver_names(Capability.ACCOUNTS))
validating_drivers = pytest.mark.parametrize("driver", list_driver_names(Capability.VALIDATES_ACCOUNTS))
production_api_drivers = pytest.mark.parametrize(
    "driver", list_driver_names(Capability.ACCOUNTS | Capability.NEEDS_TLS)
)
http_drivers = pytest.mark.parametrize("driver", list_driver_names(Capability.ACCOUNTS | Capability.NEEDS_URL))
job_drivers = pytest.mark.parametrize("driver", list_driver_names(Capability.JOBS))


@pytest.fixture
async def rig(driver: str, tmp_path: Path) -> AsyncIterator[Rig]:
    async with load_harness(driver).open_account_rig(driver, tmp_path) as rig:
        assert await rig.accounts.check() == []
        yield rig


async def final_statuses(rig: Rig, results: list[OperationResult]) -> list[str]:
    """Return the final status of each operation, including deferred results."""
    await rig.settle()
    if rig.answers_at_once:
        assert {result.status for result in results} <= {"applied", "rejected"}
        return [result.status for result in results]
    if not isinstance(rig.accounts, SupportsDeferredResults):
        return ["applied" if result.is_successful else "rejected" for result in results]
    statuses = {deferred.result.status for deferred in await rig.accounts.fetch_deferred_results()}
    await rig.accounts.acknowledge_results()
    assert statuses <= {"applied", "rejected"}
    return ["applied" if result.is_successful and "rejected" not in statuses else "rejected" for result in results]


async def add_account_by_hand(rig: Rig) -> None:
    """Give ``ZOE`` an account with the idnumber ``by-hand``, and without the link that a driver may store."""
    (result,) = await rig.accounts.ensure_account([replace(ZOE, idnumber="by-hand")])
    if isinstance(rig.accounts, SupportsLinks) and await rig.accounts.can_link():
        await rig.accounts.unlink_accounts([AccountLink("by-hand", result.lms_id)], retracts_training=False)


@every_driver
async def test_a_site_that_is_set_up_as_described_has_no_findings(rig: Rig) -> None:
    assert await rig.accounts.check() == []


@every_driver
async def test_account_is_created_with_the_requested_values(rig: Rig) -> None:
    assert await final_statuses(rig, await rig.accounts.ensure_account([FERN])) == ["applied"]
    stored = rig.seen(FERN.idnumber)
    assert stored is not None
    assert (stored.username, stored.first_name, stored.last_name, stored.email) == (
        FERN.username,
        FERN.first_name,
        FERN.last_name,
        FERN.email,
    )
    assert (stored.fields["accounttype"], stored.fields["ninumber"], stored.suspended) == ("TEMP", "QQ123456A", False)


@every_driver
async def test_non_ascii_names_are_preserved(rig: Rig) -> None:
    await final_statuses(rig, await rig.accounts.ensure_account([ZOE]))
    stored = rig.seen(ZOE.idnumber)
    assert stored is not None
    assert stored.first_name == "Zo\u00eb"


@every_driver
async def test_ensure_account_is_idempotent(rig: Rig) -> None:
    before = rig.number_of_accounts()
    await final_statuses(rig, await rig.accounts.ensure_account([FERN]))
    await final_statuses(rig, await rig.accounts.ensure_account([FERN]))
    assert rig.number_of_accounts() == before + 1


@every_driver
async def test_hiring_changes_the_same_account(rig: Rig) -> None:
    before = rig.number_of_accounts()
    await final_statuses(rig, await rig.accounts.ensure_account([FERN]))
    assert await final_statuses(rig, await rig.accounts.update_account([HIRED])) == ["applied"]
    stored = rig.seen(FERN.idnumber)
    assert stored is not None
    assert (stored.username, stored.fields["accounttype"]) == ("29000001", "PERM")
    assert rig.number_of_accounts() == before + 1


@every_driver
async def test_suspending_and_reactivating_can_be_repeated_and_keep_everything(rig: Rig) -> None:
    await final_statuses(rig, await rig.accounts.ensure_account([FERN]))
    for _ in range(2):
        assert await final_statuses(rig, await rig.accounts.suspend([FERN.idnumber])) == ["applied"]
        suspended = rig.seen(FERN.idnumber)
        assert suspended is not None
        assert (suspended.suspended, suspended.last_name) == (True, FERN.last_name)
    for _ in range(2):
        assert await final_statuses(rig, await rig.accounts.reactivate([FERN.idnumber])) == ["applied"]
        reactivated = rig.seen(FERN.idnumber)
        assert reactivated is not None
        assert (reactivated.suspended, reactivated.email) == (False, FERN.email)


@validating_drivers
async def test_rejected_account_does_not_stop_the_others(rig: Rig) -> None:
    impossible = replace(ZOE, email="no address at all")
    results = await rig.accounts.ensure_account([impossible, FERN])
    await rig.settle()
    assert results[0].status == "rejected"
    assert results[0].code
    assert rig.seen(FERN.idnumber) is not None
    assert rig.seen(ZOE.idnumber) is None


@pytest.mark.parametrize(
    "wrong",
    [
        replace(ZOE, username=""),
        replace(ZOE, username="u" * 101),
        replace(ZOE, first_name=" "),
        replace(ZOE, last_name="n" * 101),
        replace(ZOE, email=""),
        replace(ZOE, idnumber="9" * 256),
        replace(ZOE, last_name="Nul\0l"),
    ],
    ids=["no user name", "long user name", "blank name", "long name", "no address", "long key", "NUL"],
)
@validating_drivers
async def test_values_that_a_site_would_corrupt_are_rejected_before_sending(rig: Rig, wrong: Account) -> None:
    before = rig.number_of_accounts()
    (result,) = await rig.accounts.ensure_account([wrong])
    await rig.settle()
    assert (result.status, result.code != "") == ("rejected", True)
    assert rig.number_of_accounts() == before


@every_driver
async def test_empty_batch_has_no_results(rig: Rig) -> None:
    assert await rig.accounts.ensure_account([]) == []
    assert await rig.accounts.update_account([]) == []
    assert await rig.accounts.suspend([]) == []
    assert await rig.accounts.reactivate([]) == []
    assert await rig.accounts.find_candidates([]) == []


@every_driver
async def test_outage_raises_and_the_batch_can_be_sent_again(rig: Rig) -> None:
    if rig.outage is None:
        assert not rig.answers_at_once, "a driver that returns results at once needs Rig.outage"
        return
    rig.outage(True)
    with pytest.raises(LmsUnavailableError):
        await rig.accounts.ensure_account([FERN])
    rig.outage(False)
    assert await final_statuses(rig, await rig.accounts.ensure_account([FERN])) == ["applied"]


@production_api_drivers
async def test_lost_reply_gives_an_unknown_outcome_and_no_duplicate(rig: Rig) -> None:
    before = rig.number_of_accounts()
    rig.lose_next_reply()
    (lost,) = await rig.accounts.ensure_account([FERN])
    assert lost.status == "unknown"
    await rig.settle()
    (retried,) = await rig.accounts.ensure_account([FERN])
    assert retried.status == "applied"
    assert rig.number_of_accounts() == before + 1


@every_driver
async def test_existing_account_is_found_and_can_be_adopted(rig: Rig) -> None:
    if not rig.answers_at_once:
        assert await rig.accounts.find_candidates([AccountSearchCriteria("999-9000001", last_name="Mockford")]) == [[]]
        return
    await add_account_by_hand(rig)
    criteria = AccountSearchCriteria(
        "999-9000002", username=ZOE.username, email=ZOE.email.upper(), last_name="Mockford"
    )
    ((candidate,),) = await rig.accounts.find_candidates([criteria])
    assert (candidate.idnumber, candidate.first_name) == ("by-hand", "Zo\u00eb")
    assert (await rig.accounts.adopt(candidate.lms_id, "999-9000002")).is_successful
    assert (await rig.accounts.adopt(candidate.lms_id, "999-9000002")).is_successful
    stored = rig.seen("999-9000002")
    assert stored is not None
    assert stored.lms_id == candidate.lms_id


@http_drivers
async def test_adoption_can_be_reversed(rig: Rig) -> None:
    await add_account_by_hand(rig)
    original = rig.seen("by-hand")
    assert original is not None
    assert (await rig.accounts.adopt(original.lms_id, ZOE.idnumber)).is_successful
    assert (await rig.accounts.adopt(original.lms_id, "by-hand", instead_of=ZOE.idnumber)).is_successful
    assert (rig.seen("by-hand"), rig.seen(ZOE.idnumber)) == (original, None)


@validating_drivers
async def test_username_in_use_is_rejected_as_username_taken(rig: Rig) -> None:
    await final_statuses(rig, await rig.accounts.ensure_account([ZOE]))
    clash = replace(FERN, username=ZOE.username)
    (result,) = await rig.accounts.ensure_account([clash])
    await rig.settle()
    if rig.answers_at_once:
        assert result == OperationResult("rejected", "username-taken")
    else:
        refused = [
            deferred for deferred in await rig.accounts.fetch_deferred_results() if deferred.result.status == "rejected"
        ]
        assert [(deferred.key, deferred.result.code) for deferred in refused] == [(FERN.idnumber, "username-taken")]
    assert rig.seen(FERN.idnumber) is None


@every_driver
async def test_unknown_values_stay_and_cleared_ones_go(rig: Rig) -> None:
    await final_statuses(rig, await rig.accounts.ensure_account([FERN]))
    before = rig.seen(FERN.idnumber)
    bare = replace(FERN, last_name="Renamed", middle_names="", fields=(FERN.fields[0], ProfileField("ninumber", "")))
    await final_statuses(rig, await rig.accounts.update_account([bare]))
    assert rig.seen(FERN.idnumber) == replace(before, last_name="Renamed")

    await final_statuses(rig, await rig.accounts.update_account([replace(bare, cleared=("ninumber",))]))
    assert bool(rig.seen(FERN.idnumber).fields.get("ninumber")) == isinstance(rig.accounts, MayIgnoreEmptyValues)


# Job assignments

PORTER = JobAssignment("999-41", FERN.idnumber, "Porter", start="2026-01-05", organisation="O1", position="P1")


@job_drivers
async def test_job_is_created_updated_and_removed(rig: Rig) -> None:
    await final_statuses(rig, await rig.accounts.ensure_account([FERN]))
    assert (await rig.jobs.put_job_assignment([PORTER]))[0].is_successful
    await rig.settle()
    assert rig.seen_jobs(FERN.idnumber) == [PORTER]
    only_a_title = JobAssignment(PORTER.idnumber, FERN.idnumber, "Head Porter")
    assert (await rig.jobs.put_job_assignment([only_a_title]))[0].is_successful
    await rig.settle()
    assert rig.seen_jobs(FERN.idnumber) == [replace(PORTER, full_name="Head Porter")]
    for _ in range(2):
        assert (await rig.jobs.remove_job_assignment([PORTER]))[0].is_successful
        await rig.settle()
    assert rig.seen_jobs(FERN.idnumber) == []


@job_drivers
async def test_a_job_has_the_manager_it_names(rig: Rig) -> None:
    await final_statuses(rig, await rig.accounts.ensure_account([FERN, ZOE]))
    head = JobAssignment("999-42", ZOE.idnumber, "Head Porter", start="2026-01-05")
    managed = replace(PORTER, manager=ZOE.idnumber, manager_job="999-42")
    assert (await rig.jobs.put_job_assignment([head]))[0].is_successful
    await rig.settle()
    assert (await rig.jobs.put_job_assignment([managed]))[0].is_successful
    await rig.settle()
    assert rig.seen_jobs(FERN.idnumber) == [managed]
