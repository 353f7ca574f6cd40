"""The contract shared by the ``files`` and ``sandbox`` drivers, then the behaviour specific to each."""

import csv
from collections.abc import AsyncIterator, Callable
from dataclasses import replace
from datetime import datetime, timedelta
from pathlib import Path
from typing import Any

import httpx2
import pytest
import pytest_asyncio

from sandbox.lms.http import create_app
from sandbox.lms.site import SandboxLms
from shared.common.clock import FixedClock
from shared.errors import LmsMisconfiguredError, LmsUnavailableError
from shared.lms.driver_state import DriverState
from shared.lms.products.files.writer import FilesDriver
from shared.lms.products.sandbox.writer import SandboxDriver
from shared.lms.writer_port import Account, Candidate, Certification, Evidence, OperationResult, ProfileField
from tests.unit.shared.lms.memory_storage import MemoryDriverStorage

Driver = SandboxDriver | FilesDriver

TOKEN = "invented-token"

CLOCK = FixedClock(datetime(2026, 3, 3, 6))  # noqa: DTZ001 - UK local time

ZOE = Account(
    "999-9000001",
    "zoe",
    "Zoë",
    "O'Placeholder",
    "zoe@trust.example",
    "PERM",
    middle_names="Ann",
    fields=(ProfileField("dob", "1990-02-01", "date"),),
)
TOM = Account("999-9000002", "tom", "Tom", 'Quote"d, Name', "tom@trust.example", "TEMP")


def expected_candidate(account: Account, number: int = 1) -> Candidate:
    """Return the candidate that the sandbox should report for an account."""
    built_in = {"account_type": account.account_type, "auth": account.auth}
    if account.middle_names:
        built_in["middlename"] = account.middle_names
    return Candidate(
        lms_id=str(number),
        idnumber=account.idnumber,
        username=account.username,
        first_name=account.first_name,
        last_name=account.last_name,
        email=account.email,
        suspended=account.suspended,
        fields=built_in | {field.name: field.value for field in account.fields},
    )


def fire(idnumber: str = ZOE.idnumber, day: str = "2026-03-03", expires: str = "2027-03-03") -> Certification:
    return Certification(idnumber, "FIRE", day, expires)


def evidence(idnumber: str = ZOE.idnumber, reference: str = "12000001", expires: str = "") -> Evidence:
    return Evidence(idnumber, reference, "Local|Course|", "2026-03-03", expires)


OPERATIONS: dict[str, Callable[[Driver], Any]] = {
    "ensure_account": lambda lms: lms.ensure_account([ZOE]),
    "update_account": lambda lms: lms.update_account([ZOE]),
    "suspend": lambda lms: lms.suspend([ZOE.idnumber]),
    "reactivate": lambda lms: lms.reactivate([ZOE.idnumber]),
    "record_completion": lambda lms: lms.record_completion([fire()]),
    "add_evidence": lambda lms: lms.add_evidence([evidence()]),
}


@pytest.fixture
def lms(tmp_path: Path) -> SandboxLms:
    site = SandboxLms(tmp_path / "lms.sqlite", "999")
    site.add_certification("FIRE", "Fire Safety", 12)
    return site


@pytest_asyncio.fixture(loop_scope="function")
async def sandbox(lms: SandboxLms) -> AsyncIterator[SandboxDriver]:
    driver = SandboxDriver("http://lms.example", TOKEN, httpx2.ASGITransport(create_app(lms, token=TOKEN)))
    yield driver
    await driver.close()


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    return tmp_path / "to-lms"


@pytest.fixture
def files(folder: Path) -> FilesDriver:
    return FilesDriver(folder, "999", CLOCK)


@pytest.fixture(params=["sandbox", "files"])
def port(request: pytest.FixtureRequest, sandbox: SandboxDriver, files: FilesDriver) -> Driver:
    return sandbox if request.param == "sandbox" else files


# The shared contract


async def test_empty_batch_has_no_results(port: Driver) -> None:
    assert await port.ensure_account([]) == []
    assert await port.update_account([]) == []
    assert await port.suspend([]) == []
    assert await port.reactivate([]) == []
    assert await port.record_completion([]) == []
    assert await port.add_evidence([]) == []


async def test_each_item_of_a_batch_has_its_own_result(port: Driver) -> None:
    assert [result.is_successful for result in await port.ensure_account([ZOE, TOM])] == [True, True]
    both = [ZOE.idnumber, TOM.idnumber]
    assert [result.is_successful for result in await port.suspend(both)] == [True, True]
    assert [result.is_successful for result in await port.reactivate(both)] == [True, True]
    assert [result.is_successful for result in await port.update_account([TOM, ZOE])] == [True, True]
    assert [result.is_successful for result in await port.record_completion([fire(), fire(TOM.idnumber)])] == [
        True,
        True,
    ]
    assert [result.is_successful for result in await port.add_evidence([evidence(), evidence(TOM.idnumber)])] == [
        True,
        True,
    ]


@pytest.mark.parametrize("operation", OPERATIONS)
async def test_repeating_an_operation_is_harmless(port: Driver, operation: str) -> None:
    await port.ensure_account([ZOE])
    first = await OPERATIONS[operation](port)
    again = await OPERATIONS[operation](port)
    assert [result.is_successful for result in first + again] == [True, True]


async def test_achievement_without_an_expiry_is_accepted(port: Driver) -> None:
    await port.ensure_account([ZOE])
    assert [result.is_successful for result in await port.record_completion([fire(expires="")])] == [True]
    assert [result.is_successful for result in await port.add_evidence([evidence(expires="")])] == [True]


async def test_nobody_is_found_under_a_key_that_was_never_used(port: Driver) -> None:
    assert await port.find_account("999-0") is None


async def test_a_driver_can_be_closed_unused(port: Driver) -> None:
    await port.close()


def test_applied_and_accepted_are_successful_and_rejected_is_not() -> None:
    assert [OperationResult(status).is_successful for status in ("applied", "accepted", "rejected")] == [
        True,
        True,
        False,
    ]


# The sandbox


async def test_an_account_is_found_as_it_was_made(sandbox: SandboxDriver) -> None:
    await sandbox.ensure_account([ZOE, TOM])
    assert await sandbox.find_account(ZOE.idnumber) == expected_candidate(ZOE)
    assert await sandbox.find_account(TOM.idnumber) == expected_candidate(TOM, 2)


async def test_ensuring_an_account_that_exists_brings_it_to_these_values(sandbox: SandboxDriver) -> None:
    hired = replace(TOM, username="20000002", account_type="PERM")
    await sandbox.ensure_account([TOM])
    assert [result.status for result in await sandbox.ensure_account([hired])] == ["applied"]
    assert await sandbox.find_account(TOM.idnumber) == expected_candidate(hired)


async def test_suspending_and_reactivating_leave_the_rest_of_the_account_alone(sandbox: SandboxDriver) -> None:
    await sandbox.ensure_account([ZOE])
    await sandbox.suspend([ZOE.idnumber])
    assert await sandbox.find_account(ZOE.idnumber) == expected_candidate(replace(ZOE, suspended=True))
    await sandbox.reactivate([ZOE.idnumber])
    assert await sandbox.find_account(ZOE.idnumber) == expected_candidate(ZOE)


async def test_one_refused_member_never_stops_the_others(sandbox: SandboxDriver) -> None:
    taken = replace(TOM, username=ZOE.username)
    results = await sandbox.ensure_account([ZOE, taken, replace(TOM, email=ZOE.email), TOM])
    assert [(result.status, result.code) for result in results] == [
        ("applied", "created"),
        ("rejected", "username-taken"),
        ("rejected", "email-taken"),
        ("applied", "created"),
    ]


@pytest.mark.parametrize("operation", ["update_account", "suspend", "reactivate", "record_completion", "add_evidence"])
async def test_operation_on_a_missing_account_is_rejected(sandbox: SandboxDriver, operation: str) -> None:
    assert await OPERATIONS[operation](sandbox) == [OperationResult("rejected", "unknown-account")]


async def test_completion_is_stored_with_its_dates(sandbox: SandboxDriver, lms: SandboxLms) -> None:
    await sandbox.ensure_account([ZOE])
    assert await sandbox.record_completion([fire()]) == [OperationResult("applied", "certified")]
    stored = [stored for group in lms.certifications(ZOE.idnumber).values() for stored in group]
    assert ("FIRE", "2026-03-03", "2027-03-03") in [
        (row.get("certification"), row.get("completed_on"), row.get("expires_on")) for row in stored
    ]


async def test_an_unknown_certification_is_refused_by_its_code(sandbox: SandboxDriver) -> None:
    await sandbox.ensure_account([ZOE])
    unknown = Certification(ZOE.idnumber, "COOKING", "2026-03-03", "")
    assert await sandbox.record_completion([unknown]) == [OperationResult("rejected", "unknown-certification")]


async def test_the_same_evidence_is_added_once(sandbox: SandboxDriver, lms: SandboxLms) -> None:
    await sandbox.ensure_account([ZOE])
    assert [result.code for result in await sandbox.add_evidence([evidence(), evidence()])] == ["recorded", "unchanged"]
    assert len(lms.evidence(ZOE.idnumber)) == 1


@pytest.mark.parametrize("operation", OPERATIONS)
async def test_during_an_outage_the_outcome_is_unknown(sandbox: SandboxDriver, lms: SandboxLms, operation: str) -> None:
    lms.set_outage(True)
    with pytest.raises(LmsUnavailableError, match="503"):
        await OPERATIONS[operation](sandbox)
    with pytest.raises(LmsUnavailableError, match="503"):
        await sandbox.find_account(ZOE.idnumber)


async def test_empty_batch_makes_no_request(sandbox: SandboxDriver, lms: SandboxLms) -> None:
    lms.set_outage(True)
    assert await sandbox.ensure_account([]) == []


async def test_rate_limiting_is_a_transient_error(sandbox: SandboxDriver, lms: SandboxLms) -> None:
    lms.limit_per_minute(1)
    await sandbox.ensure_account([ZOE])
    with pytest.raises(LmsUnavailableError, match="429"):
        await sandbox.ensure_account([TOM])


async def test_wrong_token_changes_nothing_and_is_not_echoed(lms: SandboxLms) -> None:
    driver = SandboxDriver("http://lms.example", "wrong-canary", httpx2.ASGITransport(create_app(lms, token=TOKEN)))
    with pytest.raises(LmsMisconfiguredError, match="401") as refused:
        await driver.ensure_account([ZOE])
    assert "canary" not in str(refused.value)
    await driver.close()
    assert lms.accounts() == []


def driver_with_handler(handler: Callable[[httpx2.Request], httpx2.Response]) -> SandboxDriver:
    return SandboxDriver("http://lms.example", TOKEN, httpx2.MockTransport(handler))


def broken_connection(request: httpx2.Request) -> httpx2.Response:
    raise httpx2.ReadTimeout("slow Canary", request=request)


UNEXPECTED_RESPONSES = [
    pytest.param(broken_connection, id="no answer in time"),
    pytest.param(lambda _: httpx2.Response(200, text="<html>Canary</html>"), id="a proxy's page"),
    pytest.param(lambda _: httpx2.Response(200, json=["Canary"]), id="another shape"),
    pytest.param(lambda _: httpx2.Response(200, json={"answers": []}), id="too few answers"),
    pytest.param(lambda _: httpx2.Response(200, json={"answers": [{"status": "applied"}]}), id="answers without code"),
    pytest.param(lambda _: httpx2.Response(302, headers={"location": "/login"}), id="sent elsewhere"),
    pytest.param(lambda _: httpx2.Response(404, json={"detail": "Canary"}), id="no such path"),
    pytest.param(lambda _: httpx2.Response(500, text="Canary"), id="broken"),
]


@pytest.mark.parametrize("answer", UNEXPECTED_RESPONSES)
async def test_unexpected_response_is_transient_and_not_echoed(
    answer: Callable[[httpx2.Request], httpx2.Response],
) -> None:
    driver = driver_with_handler(answer)
    with pytest.raises(LmsUnavailableError) as refused:
        await driver.ensure_account([ZOE])
    assert "Canary" not in str(refused.value)
    await driver.close()


async def test_an_account_of_another_shape_is_not_taken_for_one() -> None:
    driver = driver_with_handler(lambda _: httpx2.Response(200, json={"idnumber": "999-9000001"}))
    with pytest.raises(LmsUnavailableError):
        await driver.find_account("999-9000001")
    await driver.close()


# Files


def names(folder: Path) -> list[str]:
    return sorted(path.name for path in folder.iterdir()) if folder.exists() else []


def rows(path: Path) -> list[list[str]]:
    with path.open(encoding="utf-8", newline="") as file:
        return list(csv.reader(file))


async def test_a_batch_is_one_file_with_a_header_and_a_row_for_each_member(files: FilesDriver, folder: Path) -> None:
    assert await files.ensure_account([ZOE, TOM]) == [OperationResult("accepted")] * 2
    assert names(folder) == ["ensure_account_999_20260303_21600000.csv"]
    assert rows(folder / "ensure_account_999_20260303_21600000.csv") == [
        [
            *("idnumber", "username", "firstname", "middlename", "lastname", "email", "auth", "account_type"),
            "profile_dob",
        ],
        [
            *("999-9000001", "zoe", "Zoë", "Ann", "O'Placeholder", "zoe@trust.example", "manual", "PERM"),
            "1990-02-01",
        ],
        ["999-9000002", "tom", "Tom", "", 'Quote"d, Name', "tom@trust.example", "manual", "TEMP", ""],
    ]


async def test_each_operation_has_its_own_files_and_columns(files: FilesDriver, folder: Path) -> None:
    await files.suspend([ZOE.idnumber])
    await files.reactivate([ZOE.idnumber])
    await files.record_completion([fire()])
    await files.add_evidence([evidence()])
    written = {name.partition("_999_")[0]: rows(folder / name) for name in names(folder)}
    assert written == {
        "suspend": [["idnumber"], ["999-9000001"]],
        "reactivate": [["idnumber"], ["999-9000001"]],
        "record_completion": [
            ["idnumber", "certification", "completed_on", "expires_on"],
            ["999-9000001", "FIRE", "2026-03-03", "2027-03-03"],
        ],
        "add_evidence": [
            ["idnumber", "reference", "name", "completed_on", "expires_on"],
            ["999-9000001", "12000001", "Local|Course|", "2026-03-03", ""],
        ],
    }


async def test_nothing_to_do_writes_no_file(files: FilesDriver, folder: Path) -> None:
    await files.ensure_account([])
    assert names(folder) == []


async def test_no_name_is_used_again_after_a_collection_a_restart_or_a_restore(folder: Path) -> None:
    storage, clock = MemoryDriverStorage(), FixedClock(CLOCK.now())
    collected = []
    for is_restored in (False, False, True):
        if is_restored:
            storage.entries.clear()
            clock.set(clock.now() + timedelta(seconds=1))
        driver = FilesDriver(folder, "999", clock, await DriverState.open(storage))
        for _ in range(2):
            await driver.suspend([ZOE.idnumber])
            collected += names(folder)
            (folder / collected[-1]).unlink()
    assert collected == sorted(set(collected))


async def test_a_file_that_was_not_collected_yet_is_never_written_over(files: FilesDriver, folder: Path) -> None:
    for idnumber in ("999-1", "999-2"):
        await files.suspend([idnumber])
    (folder / names(folder)[1]).unlink()
    await FilesDriver(folder, "999", CLOCK).suspend(["999-3"])
    written = [row for name in names(folder) for row in rows(folder / name)[1:]]
    assert written == [["999-1"], ["999-3"]]
