"""Existing LMS accounts: finding and linking them, referring doubtful matches to an operator, and unlinking."""

import json
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import pytest
from sqlalchemy import text

from sandbox.lms.operations import Adopt, Reactivate, Suspend
from services.outbound.decisions.matches import MatchDecision, decide_matches
from services.outbound.lms.directory import Directory
from services.outbound.store import decision_store
from services.outbound.store.decision_store import AuditedDecision
from shared import events
from shared.config.accounts import DirectorySettings
from shared.errors import DecisionError, DirectoryUnavailableError
from shared.lms.products.sandbox.writer import SandboxDriver
from shared.lms.writer_port import AccountSearchCriteria, Candidate
from tests.service.outbound.bench import FEED, VPD, make_person, outbound_bench
from tests.support.outbound.links import (
    BY_NI,
    FERN,
    BenchFactory,
    add_existing_account,
    bench,
    idnumbers,
    open_matches,
    refuse_listing,
)

__all__ = ["bench"]


async def test_exact_match_is_linked_and_keeps_its_username(bench: BenchFactory) -> None:
    async with bench() as outbound:
        add_existing_account(outbound.lms)
        await outbound.sync_people(FERN)
        assert idnumbers(outbound) == {"999-9000001"}
        assert (outbound.account()["username"], outbound.account()["fields"]["nino"]) == ("u-old-17", "QQ123456A")
        assert [item.decided_by for item in outbound.events_of(events.PersonLinked)] == ["all-agree"]
        assert outbound.events_of(events.AccountProvisioned) == []


async def test_manually_suspended_account_stays_so_until_reactivated(bench: BenchFactory) -> None:
    async with bench() as outbound:
        add_existing_account(outbound.lms)
        outbound.lms.apply([Suspend(operation="suspend", idnumber="old-17")])
        await outbound.sync_people(FERN)
        await outbound.sync_people(make_person(revision=2, ni_number="QQ123456A", email="new@trust.example"))
        assert (outbound.account()["suspended"], outbound.account()["email"]) == (True, "old-17@lms.example")
        outbound.lms.apply([Reactivate(operation="reactivate", idnumber="999-9000001")])
        outbound.advance_clock(days=1)
        await outbound.reconcile()
        assert (outbound.account()["suspended"], outbound.account()["email"]) == (False, "new@trust.example")


async def test_manually_suspended_account_is_reactivated_on_rehire(bench: BenchFactory) -> None:
    async with bench() as outbound:
        add_existing_account(outbound.lms)
        outbound.lms.apply([Suspend(operation="suspend", idnumber="old-17")])
        await outbound.sync_people(FERN)
        await outbound.sync_people(
            make_person(revision=2, ni_number="QQ123456A", state="leaver", termination_date="2026-01-31")
        )
        assert outbound.account()["suspended"]
        await outbound.sync_people(make_person(revision=3, ni_number="QQ123456A"))
        assert not outbound.account()["suspended"]


@pytest.mark.parametrize(
    ("decisions", "problem"),
    [
        ([MatchDecision("9000001", "undo", previous="own")], "only when you link"),
        ([MatchDecision("9000001", "undo"), MatchDecision("9000001", "link", "9", previous="own")], "someone else's"),
        ([MatchDecision("9000002", "link", "9", previous="wrong")], "no account to give back"),
    ],
)
async def test_answer_about_the_previous_account_is_refused_if_it_would_have_no_effect(
    bench: BenchFactory, decisions: list[MatchDecision], problem: str
) -> None:
    async with bench() as outbound:
        add_existing_account(outbound.lms)
        await outbound.sync_people(FERN)
        await outbound.send_people(make_person("9000002"))
        for decision in decisions[:-1]:
            await decide_matches(outbound.work, VPD, [decision], "sam", "a test", policies={})
        with pytest.raises(DecisionError, match=problem):
            await decide_matches(outbound.work, VPD, decisions[-1:], "sam", "a test", policies={})


async def test_person_without_a_match_gets_a_new_account(bench: BenchFactory) -> None:
    async with bench() as outbound:
        add_existing_account(outbound.lms, last="Mockford", nino="QQ999999A", dob="1980-01-01")
        await outbound.sync_people(FERN)
        assert idnumbers(outbound) == {"old-17", "999-9000001"}


async def test_uncertain_match_waits_for_an_operator(bench: BenchFactory) -> None:
    async with bench() as outbound:
        add_existing_account(outbound.lms, last="Mockford")
        await outbound.sync_people(FERN)
        assert idnumbers(outbound) == {"old-17"}
        needed = outbound.events_of(events.PersonMatchNeeded)
        assert [(item.person_id, item.reason, item.candidates) for item in needed] == [
            ("9000001", "ni-number-agrees-alone", 1)
        ]
        assert await outbound.reconcile() == 0
        (match,) = await open_matches(outbound)
        assert (match["person_id"], match["reason"]) == ("9000001", "ni-number-agrees-alone")
        assert match["candidates"][0]["agrees"] == ["first_name", "ni_number", "birth_date"]
        assert match["candidates"][0]["differs"] == ["last_name"]


async def test_dormant_namesake_of_a_starter_is_no_question(bench: BenchFactory) -> None:
    async with bench(accounts={"link": {"by": "auto"}}) as outbound:
        add_existing_account(outbound.lms)
        outbound.lms.apply([Suspend(operation="suspend", idnumber="old-17")])
        await outbound.sync_people(make_person(hire_date=outbound.clock.today().isoformat()))
        assert not await open_matches(outbound)
        assert idnumbers(outbound) == {"old-17", "999-9000001"}


async def test_open_matches_are_masked_unless_revealed(bench: BenchFactory) -> None:
    async with bench() as outbound:
        add_existing_account(outbound.lms, last="Mockford")
        await outbound.sync_people(FERN)
        hidden = json.dumps(await open_matches(outbound))
        assert [secret for secret in ("Fern", "Mockford", "QQ123456A", "1990-02-01") if secret in hidden] == []
        assert "Mockford" in json.dumps(await open_matches(outbound, reveal=True))


async def test_an_operator_links_the_account_they_choose(bench: BenchFactory) -> None:
    async with bench() as outbound:
        add_existing_account(outbound.lms, last="Mockford")
        await outbound.sync_people(FERN)
        await outbound.commands.decide_match(VPD, "9000001", "link", "changed her name", "1")
        await outbound.reconcile()
        assert idnumbers(outbound) == {"999-9000001"}
        assert outbound.account()["lastname"] == "Placeholder"
        assert await open_matches(outbound) == []
        assert [item.decided_by for item in outbound.events_of(events.PersonLinked)] == ["operator"]


async def test_decision_for_a_new_account_is_not_asked_again(bench: BenchFactory) -> None:
    async with bench() as outbound:
        add_existing_account(outbound.lms, last="Mockford")
        await outbound.sync_people(FERN)
        await outbound.commands.decide_match(VPD, "9000001", "new", "another person")
        await outbound.reconcile()
        assert idnumbers(outbound) == {"old-17", "999-9000001"}
        await outbound.sync_people(make_person(revision=2, ni_number="QQ123456A", last_name="Other"))
        assert len(outbound.events_of(events.PersonMatchNeeded)) == 1


async def test_undo_unlinks_the_account_and_reopens_the_match(bench: BenchFactory) -> None:
    async with bench() as outbound:
        add_existing_account(outbound.lms)
        await outbound.sync_people(FERN)
        evidence = events.EvidenceRecorded(
            vpd=VPD, cause=FEED, person_id="9000001", key="12000001", revision=1, competence_name="Local|Course|",
            achieved_on="2026-02-01",
        )  # fmt: skip
        await outbound.handle_events(evidence)
        await outbound.reconcile()
        await outbound.commands.decide_match(VPD, "9000001", "undo", "it was her twin")
        await outbound.reconcile()
        assert idnumbers(outbound) == {"old-17"}
        (match,) = await open_matches(outbound)
        assert match["excluded"] == ["1"]
        await outbound.commands.decide_match(VPD, "9000001", "new", "it was her twin")
        await outbound.reconcile()
        assert idnumbers(outbound) == {"old-17", "999-9000001"}
        assert {item["idnumber"] for item in outbound.lms.evidence()} == {"999-9000001"}


async def test_failed_unlink_is_retried_later(bench: BenchFactory, monkeypatch: pytest.MonkeyPatch) -> None:
    now = 1_000.0
    monkeypatch.setattr("services.outbound.modes.reversal.monotonic", lambda: now)
    async with bench() as outbound:
        add_existing_account(outbound.lms)
        await outbound.sync_people(FERN)
        await outbound.commands.decide_match(VPD, "9000001", "undo", "it was her twin")
        add_existing_account(
            outbound.lms, "old-17", username="somebody.else", email="other@lms.example", last="Mockford"
        )
        assert await outbound.reconcile() == 0
        assert idnumbers(outbound) == {"999-9000001", "old-17"}
        other = next(item["id"] for item in outbound.lms.accounts() if item["idnumber"] == "old-17")
        outbound.lms.apply([Adopt(operation="adopt", account=other, idnumber="elsewhere")])
        assert await outbound.reconcile() == 0
        now += 60
        await outbound.reconcile()
        assert idnumbers(outbound) == {"elsewhere", "old-17"}


async def test_undone_link_is_not_remade_while_the_unlink_is_pending(bench: BenchFactory) -> None:
    async with bench() as outbound:
        add_existing_account(outbound.lms)
        await outbound.sync_people(FERN)
        await outbound.commands.decide_match(VPD, "9000001", "undo", "it was her twin")
        add_existing_account(
            outbound.lms, "old-17", username="somebody.else", email="other@lms.example", last="Mockford"
        )
        await outbound.sync_people(make_person(revision=2, ni_number="QQ123456A", last_name="Renamed"))
        assert len(outbound.events_of(events.PersonLinked)) == 1
        assert [item["lastname"] for item in outbound.lms.accounts()] == ["Placeholder", "Mockford"]


async def test_late_lms_response_does_not_restore_an_undone_link(bench: BenchFactory) -> None:
    async with bench() as outbound:
        add_existing_account(outbound.lms)
        await outbound.sync_people(FERN)
        await outbound.commands.decide_match(VPD, "9000001", "undo", "it was her twin")
        async with outbound.work.engine.begin() as connection:  # as a late LMS response would
            await connection.execute(text("UPDATE outbound.accounts SET matched = 'linked', dirty = true"))
        await outbound.reconcile()
        async with outbound.work.engine.connect() as connection:
            assert await connection.scalar(text("SELECT seen FROM outbound.accounts")) is None


async def test_policy_change_re_evaluates_open_matches(
    database: str, passwords: Mapping[str, str], tmp_path: Path
) -> None:
    async with outbound_bench(database, passwords, tmp_path, accounts=BY_NI) as outbound:
        add_existing_account(outbound.lms, last="Mockford")
        await outbound.sync_people(FERN)
        assert len(await open_matches(outbound)) == 1
    async with outbound_bench(database, passwords, tmp_path, accounts={"suspend_after_days": 7} | BY_NI) as outbound:
        await outbound.reconcile()
        assert len(await open_matches(outbound)) == 1
        assert await outbound.reconcile() == 0


async def test_every_decision_is_kept_with_who_and_why(bench: BenchFactory) -> None:
    async with bench() as outbound:
        add_existing_account(outbound.lms)
        await outbound.sync_people(FERN)
        await outbound.commands.decide_match(VPD, "9000001", "undo", "it was her twin")
        async with outbound.work.engine.connect() as connection:
            decisions = await decision_store.list_decisions(connection, VPD, "9000001")
        assert [(item.decision, item.who, item.why) for item in decisions] == [
            ("undo", "a.nother", "it was her twin"),
            ("link", "rule", "all-agree"),
        ]
        assert [item.stands for item in decisions] == [True, False]


async def test_decisions_are_paginated_and_can_be_limited_to_accounts(bench: BenchFactory) -> None:
    async with bench() as outbound:
        add_existing_account(outbound.lms)
        await outbound.sync_people(FERN)
        now = outbound.work.clock.now()
        async with outbound.work.engine.begin() as connection:
            for number in range(4):
                other = AuditedDecision(f"L{number}", "resend", "a.nother", "lost", {})
                await decision_store.record_decision(connection, VPD, other, now)
                await decision_store.record_decision(
                    connection, VPD, AuditedDecision("9000009", "link", "rule", "all-agree", {}), now
                )
            all_decisions = await decision_store.list_decisions(connection, VPD)
            assert [item.number for item in all_decisions] == sorted(
                (item.number for item in all_decisions), reverse=True
            )
            links = [item for item in all_decisions if item.decision == "link"]
            assert await decision_store.list_decisions(connection, VPD, accounts=True) == links
            first = await decision_store.list_decisions(connection, VPD, accounts=True, limit=3)
            rest = await decision_store.list_decisions(connection, VPD, accounts=True, after=first[-1].number)
            assert (len(first), first + rest) == (3, links)
            assert await decision_store.list_decisions(connection, VPD, after=rest[-1].number + 1, limit=1) == rest[-1:]
        assert [(item.subject, item.stands) for item in (*links[:2], links[-1])] == [
            ("9000009", True),
            ("9000009", False),
            ("9000001", True),
        ]
        assert not any(item.stands for item in all_decisions if item.decision == "resend")


@pytest.mark.parametrize(("verdict", "lms_id"), [("link", ""), ("undo", "")], ids=["no account", "nothing to undo"])
async def test_invalid_decision_is_rejected_and_changes_nothing(bench: BenchFactory, verdict: Any, lms_id: str) -> None:
    async with bench() as outbound:
        add_existing_account(outbound.lms, last="Mockford")
        await outbound.sync_people(FERN)
        with pytest.raises(DecisionError):
            await outbound.commands.decide_match(VPD, "9000001", verdict, "why not", lms_id)
        with pytest.raises(DecisionError):
            await outbound.commands.decide_match(VPD, "9000009", "new", "nobody asked")
        assert len(await open_matches(outbound)) == 1


async def test_two_people_never_get_one_account(bench: BenchFactory) -> None:
    async with bench() as outbound:
        add_existing_account(outbound.lms)
        twin = make_person("9000002", ni_number="QQ123456A", email="two@trust.example")
        await outbound.sync_people(FERN, twin)
        assert idnumbers(outbound) == {"old-17"}
        assert [item.reason for item in outbound.events_of(events.PersonMatchNeeded)] == ["several-claimants"] * 2
        await outbound.commands.decide_match(VPD, "9000001", "link", "she has used it", "1")
        with pytest.raises(DecisionError, match="9000001"):
            await outbound.commands.decide_match(VPD, "9000002", "link", "why not", "1")


async def test_taken_username_can_be_resolved_by_linking(bench: BenchFactory) -> None:
    async with bench(accounts={}) as outbound:
        add_existing_account(outbound.lms, username="2901", last="Mockford")
        await outbound.sync_people(make_person(employee_number="2901"))
        assert [item.reason for item in outbound.events_of(events.PersonMatchNeeded)] == ["username-taken"]
        await outbound.commands.decide_match(VPD, "9000001", "link", "made by hand before", "1")
        await outbound.reconcile()
        assert idnumbers(outbound) == {"999-9000001"}


async def test_taken_email_opens_a_match_even_without_candidates(
    bench: BenchFactory, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def find_nothing(_: SandboxDriver, criteria: Sequence[AccountSearchCriteria]) -> list[list[Candidate]]:
        return [[] for _ in criteria]

    monkeypatch.setattr(SandboxDriver, "find_candidates", find_nothing)
    monkeypatch.setattr(SandboxDriver, "list_site_accounts", refuse_listing)
    async with bench(accounts={}) as outbound:
        add_existing_account(outbound.lms, email="Fern.Placeholder@trust.example")
        await outbound.sync_people(make_person(email="fern.placeholder@trust.example"))
        assert [(item["reason"], item["candidates"]) for item in await open_matches(outbound)] == [("email-taken", [])]
        await outbound.commands.decide_match(VPD, "9000001", "new", "a mailbox that two of the ward share")
        await outbound.reconcile()
        assert outbound.account()["email"] == "999-9000001@no-mail.invalid"
        assert await open_matches(outbound) == []


async def test_change_to_the_person_re_evaluates_the_match(bench: BenchFactory) -> None:
    async with bench() as outbound:
        add_existing_account(outbound.lms, last="Mockford")
        await outbound.sync_people(FERN)
        await outbound.sync_people(make_person(revision=2, ni_number="QQ123456A", last_name="Mockford"))
        assert idnumbers(outbound) == {"999-9000001"}
        assert await open_matches(outbound) == []


# User names from the directory


class FakeDirectory(Directory):
    """An in-memory directory; the real one has its own tests."""

    def __init__(self, usernames: dict[str, str]) -> None:
        super().__init__(DirectorySettings(url="ldaps://directory.example", base="dc=example"), str)
        self.found = usernames
        self.unavailable = False
        self.lookups = 0

    async def find_usernames(self, employee_numbers: Any) -> dict[str, str]:
        self.lookups += 1
        if self.unavailable:
            raise DirectoryUnavailableError("the directory did not answer")
        return {number: self.found[number] for number in employee_numbers if number in self.found}


DIRECTORY_POLICY = {"username": "directory", "directory": {"url": "ldaps://directory.example", "base": "dc=example"}}


async def test_username_is_looked_up_in_the_directory_once(bench: BenchFactory) -> None:
    directory = FakeDirectory({"29000001": "fplaceholder"})
    async with bench(accounts=DIRECTORY_POLICY, directory=directory) as outbound:
        await outbound.sync_people(FERN)
        await outbound.sync_people(make_person(revision=2, last_name="Other"))
        assert outbound.account()["username"] == "fplaceholder"
        assert directory.lookups == 1


async def test_changed_employee_number_is_looked_up_again(bench: BenchFactory) -> None:
    directory = FakeDirectory({"29000001": "fplaceholder", "3": "fern.p"})
    async with bench(accounts=DIRECTORY_POLICY, directory=directory) as outbound:
        await outbound.sync_people(FERN)
        await outbound.sync_people(make_person(revision=2, employee_number="3"))
        assert outbound.account()["username"] == "fern.p"


async def test_person_not_in_the_directory_is_looked_up_the_next_day(bench: BenchFactory) -> None:
    directory = FakeDirectory({})
    async with bench(accounts=DIRECTORY_POLICY, directory=directory) as outbound:
        await outbound.sync_people(FERN)
        assert outbound.account()["username"] == "999-9000001"
        directory.found["29000001"] = "fplaceholder"
        await outbound.reconcile()
        assert outbound.account()["username"] == "999-9000001"
        outbound.advance_clock(days=1)
        await outbound.reconcile()
        assert outbound.account()["username"] == "fplaceholder"


async def test_accounts_wait_while_the_directory_is_unavailable(bench: BenchFactory) -> None:
    directory = FakeDirectory({"29000001": "fplaceholder"})
    directory.unavailable = True
    async with bench(accounts=DIRECTORY_POLICY, directory=directory) as outbound:
        await outbound.sync_people(FERN)
        assert outbound.reconciler.waiting == {VPD: "DIRECTORY_UNAVAILABLE"}
        assert idnumbers(outbound) == set()
