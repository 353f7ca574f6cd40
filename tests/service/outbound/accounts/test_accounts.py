"""The account lifecycle from job offer to last day, under each trust's account policy."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from shared import events
from tests.service.outbound.accounts.conftest import make_people
from tests.service.outbound.bench import FEED, VPD, make_person, outbound_bench
from tests.service.outbound.conftest import BenchFactory


async def test_offer_creates_a_temporary_account_and_hiring_promotes_it(bench: BenchFactory) -> None:
    async with bench() as outbound:
        await outbound.sync_people(make_person(state="applicant", employee_number=""))
        assert (outbound.account()["account_type"], outbound.account()["username"]) == ("TEMP", "999-9000001")
        await outbound.sync_people(make_person(revision=2))
        assert (outbound.account()["account_type"], outbound.account()["username"]) == ("PERM", "29000001")
        assert len(outbound.lms.accounts()) == 1
        assert [type(event).__name__ for event in outbound.published] == ["AccountProvisioned", "AccountPromoted"]


async def test_nothing_is_sent_before_the_file_is_complete(bench: BenchFactory) -> None:
    async with bench() as outbound:
        await outbound.handle_events(events.EmployeeHired(vpd=VPD, cause=FEED, person=make_person()))
        assert await outbound.reconcile() == 0
        assert outbound.lms.accounts() == []


async def test_leaver_is_suspended_the_day_after_the_last_day(bench: BenchFactory) -> None:
    async with bench() as outbound:
        await outbound.sync_people(make_person())
        await outbound.sync_people(make_person(state="leaver", revision=2, termination_date="2026-03-02"))
        assert outbound.account()["suspended"]
        assert len(outbound.events_of(events.AccountSuspended)) == 1


async def test_account_is_suspended_when_the_grace_period_ends(bench: BenchFactory) -> None:
    async with bench(accounts={"suspend_after_days": 30}) as outbound:
        await outbound.sync_people(make_person())
        await outbound.sync_people(make_person(state="leaver", revision=2, termination_date="2026-03-02"))
        assert not outbound.account()["suspended"]
        outbound.advance_clock(days=29)
        await outbound.reconcile()
        assert not outbound.account()["suspended"]
        outbound.advance_clock(days=1)
        await outbound.reconcile()
        assert outbound.account()["suspended"]


async def test_rehire_reactivates_the_same_account(bench: BenchFactory) -> None:
    async with bench() as outbound:
        await outbound.sync_people(make_person())
        await outbound.sync_people(make_person(state="leaver", revision=2, termination_date="2026-03-02"))
        await outbound.sync_people(make_person(revision=3, last_name="Other"))
        assert (outbound.account()["suspended"], outbound.account()["lastname"]) == (False, "Other")
        assert len(outbound.events_of(events.AccountReactivated)) == 1


async def test_reactivation_on_rehire_can_be_turned_off(bench: BenchFactory) -> None:
    async with bench(accounts={"reactivate_on_rehire": False}) as outbound:
        await outbound.sync_people(make_person())
        await outbound.sync_people(make_person(state="leaver", revision=2, termination_date="2026-03-02"))
        await outbound.sync_people(make_person(revision=3))
        assert outbound.account()["suspended"]


async def test_non_staff_get_permanent_accounts(bench: BenchFactory) -> None:
    async with bench() as outbound:
        await outbound.sync_people(make_person("N-77", "non_staff", kind="volunteer", employee_number=""))
        assert outbound.account("N-77")["account_type"] == "PERM"


async def test_profile_fields_follow_the_trust_settings(bench: BenchFactory) -> None:
    fields = [
        {"from": "account_type", "to": "accounttype", "kind": "menu", "options": ["Temporary", "Permanent"],
         "values": {"TEMP": "Temporary", "PERM": "Permanent"}},
        {"from": "birth_date", "to": "dob", "kind": "date"},
        {"from": "grade", "to": "payscale", "applicants": False},
        {"from": "staff_group", "to": "group", "kind": "menu", "options": ["Estates"]},
    ]  # fmt: skip
    async with bench(accounts={"fields": fields, "auth": "oauth2", "applicant_auth": "manual"}) as outbound:
        details: dict[str, Any] = {"grade": "Band 5", "staff_group": "Nursing"}
        await outbound.sync_people(make_person(state="applicant", **details))
        profile = outbound.account()["fields"]
        assert profile == {"accounttype": "Temporary", "dob": "1990-02-01", "auth": "manual"}
        await outbound.sync_people(make_person(revision=2, **details))
        profile = outbound.account()["fields"]
        assert (profile["accounttype"], profile["payscale"], profile["auth"]) == ("Permanent", "Band 5", "oauth2")
        assert "group" not in profile


async def test_policy_change_reconciles_every_account(
    database: str, passwords: Mapping[str, str], tmp_path: Path
) -> None:
    async with outbound_bench(database, passwords, tmp_path) as outbound:
        await outbound.sync_people(*make_people(3))
    changed = {"username": "email"}
    async with outbound_bench(database, passwords, tmp_path, accounts=changed) as outbound:
        await outbound.reconcile()
        assert {account["username"] for account in outbound.lms.accounts()} == {
            f"p{9_000_000 + n}@trust.example" for n in range(3)
        }
    async with outbound_bench(database, passwords, tmp_path, accounts=changed) as outbound:
        assert await outbound.reconcile() == 0
