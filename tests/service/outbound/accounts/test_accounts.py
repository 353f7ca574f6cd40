"""The account lifecycle from job offer to last day, under each trust's account policy."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from shared import events
from tests.service.outbound.accounts.conftest import many
from tests.service.outbound.bench import FEED, VPD, outbound_bench, somebody
from tests.service.outbound.conftest import Open


async def test_an_offer_makes_a_temporary_account_and_hiring_makes_the_same_one_permanent(bench: Open) -> None:
    async with bench() as outbound:
        await outbound.night(somebody(state="applicant", employee_number=""))
        assert (outbound.account()["account_type"], outbound.account()["username"]) == ("TEMP", "999-9000001")
        await outbound.night(somebody(revision=2))
        assert (outbound.account()["account_type"], outbound.account()["username"]) == ("PERM", "29000001")
        assert len(outbound.lms.accounts()) == 1
        assert [type(one).__name__ for one in outbound.said] == ["AccountProvisioned", "AccountPromoted"]


async def test_nothing_leaves_before_the_file_is_wholly_accounted_for(bench: Open) -> None:
    async with bench() as outbound:
        await outbound.hear(events.EmployeeHired(vpd=VPD, cause=FEED, person=somebody()))
        assert await outbound.settle() == 0
        assert outbound.lms.accounts() == []


async def test_a_leavers_account_closes_the_day_after_the_last_day(bench: Open) -> None:
    async with bench() as outbound:
        await outbound.night(somebody())
        await outbound.night(somebody(state="leaver", revision=2, termination_date="2026-03-02"))
        assert outbound.account()["suspended"]
        assert len(outbound.of(events.AccountSuspended)) == 1


async def test_days_of_grace_are_waited_for_and_then_act_by_themselves(bench: Open) -> None:
    async with bench(accounts={"suspend_after_days": 30}) as outbound:
        await outbound.night(somebody())
        await outbound.night(somebody(state="leaver", revision=2, termination_date="2026-03-02"))
        assert not outbound.account()["suspended"]
        outbound.later(days=29)
        await outbound.settle()
        assert not outbound.account()["suspended"]
        outbound.later(days=1)
        await outbound.settle()
        assert outbound.account()["suspended"]


async def test_a_rehired_persons_account_is_opened_again_and_stays_the_same(bench: Open) -> None:
    async with bench() as outbound:
        await outbound.night(somebody())
        await outbound.night(somebody(state="leaver", revision=2, termination_date="2026-03-02"))
        await outbound.night(somebody(revision=3, last_name="Other"))
        assert (outbound.account()["suspended"], outbound.account()["lastname"]) == (False, "Other")
        assert len(outbound.of(events.AccountReactivated)) == 1


async def test_a_trust_may_keep_closed_accounts_closed_until_an_operator_opens_them(bench: Open) -> None:
    async with bench(accounts={"reactivate_on_rehire": False}) as outbound:
        await outbound.night(somebody())
        await outbound.night(somebody(state="leaver", revision=2, termination_date="2026-03-02"))
        await outbound.night(somebody(revision=3))
        assert outbound.account()["suspended"]


async def test_people_who_are_no_staff_have_permanent_accounts(bench: Open) -> None:
    async with bench() as outbound:
        await outbound.night(somebody("N-77", "non_staff", kind="volunteer", employee_number=""))
        assert outbound.account("N-77")["account_type"] == "PERM"


async def test_a_record_for_which_another_stands_has_no_open_account_and_its_learning_goes_to_the_other(
    bench: Open,
) -> None:
    async with bench() as outbound:
        old = somebody("9000002", "applicant", email="second@trust.example")
        await outbound.night(somebody(), old)
        achieved = events.EvidenceRecorded(
            vpd=VPD, cause=FEED, person_id="9000002", key="12000001", revision=1, competence_name="Local|Course|",
            achieved_on="2026-02-01",
        )  # fmt: skip
        await outbound.night(somebody("9000002", "applicant", revision=2, same_as="9000001"))
        await outbound.hear(achieved)
        await outbound.settle()
        assert outbound.account("9000002")["suspended"]
        assert [item["idnumber"] for item in outbound.lms.evidence()] == [f"{VPD}-9000001"]


async def test_profile_fields_are_filled_as_the_trust_says(bench: Open) -> None:
    fields = [
        {"from": "account_type", "to": "accounttype", "kind": "menu", "options": ["Temporary", "Permanent"],
         "values": {"TEMP": "Temporary", "PERM": "Permanent"}},
        {"from": "birth_date", "to": "dob", "kind": "date"},
        {"from": "grade", "to": "payscale", "applicants": False},
        {"from": "staff_group", "to": "group", "kind": "menu", "options": ["Estates"]},
    ]  # fmt: skip
    async with bench(accounts={"fields": fields, "auth": "oauth2", "applicant_auth": "manual"}) as outbound:
        details: dict[str, Any] = {"grade": "Band 5", "staff_group": "Nursing"}
        await outbound.night(somebody(state="applicant", **details))
        told = outbound.account()["fields"]
        assert told == {"accounttype": "Temporary", "dob": "1990-02-01", "middlename": "", "auth": "manual"}
        await outbound.night(somebody(revision=2, **details))
        told = outbound.account()["fields"]
        assert (told["accounttype"], told["payscale"], told["auth"]) == ("Permanent", "Band 5", "oauth2")
        assert "group" not in told


async def test_when_a_trust_changes_its_policy_every_account_is_looked_at_again(
    database: str, passwords: Mapping[str, str], tmp_path: Path
) -> None:
    async with outbound_bench(database, passwords, tmp_path) as outbound:
        await outbound.night(*many(3))
    changed = {"username": "email"}
    async with outbound_bench(database, passwords, tmp_path, accounts=changed) as outbound:
        await outbound.settle()
        assert {account["username"] for account in outbound.lms.accounts()} == {
            f"p{9_000_000 + n}@trust.example" for n in range(3)
        }
    async with outbound_bench(database, passwords, tmp_path, accounts=changed) as outbound:
        assert await outbound.settle() == 0
