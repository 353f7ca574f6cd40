"""Matching against a whole site: batches, leavers, unmatched accounts, relinking and bulk decisions."""

import json
from functools import partial

import pytest
from sqlalchemy import text

from services.outbound.api.matches import describe_unmatched
from services.outbound.decisions.matches import MatchDecision
from services.outbound.store import desired_store
from services.outbound.store.accounts import people_store
from services.outbound.store.reports import report_store
from services.outbound.store.reports.report_store import WAITING_ACCOUNTS
from services.outbound.sync.context import SyncContext
from services.outbound.sync.linking import AccountLinker
from services.outbound.sync.survey import SiteSurvey
from shared import events
from shared.contracts.attention.issues import IssueKind
from shared.errors import DecisionError
from shared.lms.products.sandbox.writer import SandboxDriver
from tests.service.outbound.bench import VPD, make_person, outbound_bench
from tests.support.outbound.issues import current_issues
from tests.support.outbound.links import add_existing_account, idnumbers, open_matches, refuse_listing

AUTO = {"link": {"by": "auto", "ni_number_field": "nino", "birth_date_field": "dob"}}
NAMES_ONLY = {"nino": "", "dob": ""}
STRANGER = {"last": "Mockford", "nino": "", "dob": "1961-07-08"}
LEFT = {"state": "leaver", "termination_date": "2025-01-31"}


@pytest.fixture
def bench(database, passwords, tmp_path):
    return lambda **settings: outbound_bench(database, passwords, tmp_path, **({"accounts": AUTO} | settings))


async def list_unmatched(outbound, **options):
    async with outbound.work.engine.connect() as connection:
        accounts = await describe_unmatched(connection, VPD, **({"reveal": False} | options))
    return [account.to_json() for account in accounts]


async def list_reasons(outbound):
    return {match["person_id"]: match["reason"] for match in await open_matches(outbound)}


def open_accounts(outbound):
    return {account["id"]: account["idnumber"] for account in outbound.lms.accounts() if not account["suspended"]}


@pytest.mark.parametrize("is_listed", [True, False])
async def test_claimants_in_different_batches_are_both_asked(bench, monkeypatch, is_listed):
    if not is_listed:
        monkeypatch.setattr(SandboxDriver, "list_site_accounts", refuse_listing)
    async with bench(lms={"batch": 1}) as outbound:
        add_existing_account(outbound.lms, nino="")
        await outbound.sync_people(make_person("9000001"), make_person("9000002"))
        assert await list_reasons(outbound) == {"9000001": "several-claimants", "9000002": "several-claimants"}
        assert idnumbers(outbound) == {"old-17"}


async def test_leaver_is_suspended_only_if_the_match_is_confident(bench):
    async with bench() as outbound:
        add_existing_account(outbound.lms, "29000001-2", **NAMES_ONLY)
        add_existing_account(outbound.lms, "old-2", last="Sampleton", **NAMES_ONLY)
        add_existing_account(outbound.lms, "old-3", **STRANGER)
        await outbound.sync_people(make_person(**LEFT), make_person("9000002", last_name="Sampleton", **LEFT))
        assert open_accounts(outbound) == {2: "old-2", 3: "old-3"}
        assert await open_matches(outbound) == []
        unmatched = await list_unmatched(outbound)
        assert [(item["lms_id"], item["possible_leaver"]) for item in unmatched] == [("2", "9000002"), ("3", "")]
        assert "Mockford" not in json.dumps(unmatched)
        (last,) = await list_unmatched(outbound, reveal=True, after="2")
        assert last["account"]["last_name"] == "Mockford"

        await outbound.commands.decide_match(VPD, "9000002", "link", "hers", "2")
        await outbound.reconcile()
        assert open_accounts(outbound) == {3: "old-3"}
        assert [item["lms_id"] for item in await list_unmatched(outbound)] == ["3"]


async def test_rehired_leaver_is_matched_again(bench):
    async with bench() as outbound:
        add_existing_account(outbound.lms, **NAMES_ONLY)
        await outbound.sync_people(make_person(**LEFT))
        await outbound.sync_people(make_person(revision=2))
        assert await list_reasons(outbound) == {"9000001": "likely-account"}
        assert idnumbers(outbound) == {"old-17"}


@pytest.mark.parametrize("has_wrong_link", [True, False], ids=["a linked account", "a created account"])
async def test_person_with_an_account_can_be_linked_to_any_other(bench, has_wrong_link):
    async with bench() as outbound:
        add_existing_account(outbound.lms, "right", **STRANGER)
        if has_wrong_link:
            add_existing_account(outbound.lms, "wrong")
        await outbound.sync_people(make_person())
        assert outbound.account()["id"] == 2
        link = partial(outbound.commands.decide_match, VPD, "9000001", "link", "her old account", "1")
        before = outbound.lms.accounts()
        for details in ("last name", "birth date, last name"):  # only the sync reads the profile fields
            assert outbound.lms.accounts() == before
            with pytest.raises(DecisionError, match=f"not the same: {details}"):
                await link()
            assert "was not suggested" in (await link(is_confirmed=True)).note
            await outbound.reconcile()
        assert open_accounts(outbound) == {1: "999-9000001"} | ({2: "wrong"} if has_wrong_link else {})
        assert await open_matches(outbound) == []


@pytest.mark.parametrize(("lms_id", "reason"), [("77", "account-not-found"), ("2", "belongs-to-another")])
async def test_link_that_cannot_be_made_comes_back_as_a_question(bench, lms_id, reason):
    async with bench() as outbound:
        add_existing_account(outbound.lms, **NAMES_ONLY)
        add_existing_account(outbound.lms, "998-9000001", **STRANGER)
        await outbound.sync_people(make_person())
        await outbound.commands.decide_match(VPD, "9000001", "link", "a slip", lms_id)
        await outbound.reconcile()
        assert await list_reasons(outbound) == {"9000001": reason}
        assert idnumbers(outbound) == {"old-17", "998-9000001"}


@pytest.mark.parametrize("is_linked", [True, False], ids=["a linked account", "a created account"])
@pytest.mark.parametrize(("lms_id", "code"), [("77", "account-not-found"), ("1", "belongs-to-another")])
async def test_mistyped_relink_leaves_the_present_account_alone(bench, is_linked, lms_id, code):
    async with bench() as outbound:
        add_existing_account(outbound.lms, "998-9000001", **STRANGER)
        if is_linked:
            add_existing_account(outbound.lms)
        await outbound.sync_people(make_person())
        before = outbound.lms.accounts()
        await outbound.commands.decide_match(VPD, "9000001", "link", "a slip", lms_id)
        await outbound.reconcile()
        assert outbound.lms.accounts() == before
        assert await open_matches(outbound) == []
        assert [event.code for event in outbound.events_of(events.DeliveryFailed)] == [code]
        await outbound.sync_people(make_person(revision=2, first_name="Rowan"))
        assert outbound.account()["firstname"] == "Rowan"
        assert await current_issues(outbound) == {(IssueKind.LINKS_REFUSED, 1, code)}


async def test_refused_link_needs_attention_after_its_question_has_lapsed(bench):
    async with bench() as outbound:
        add_existing_account(outbound.lms, **STRANGER)
        await outbound.send_people(make_person())
        await outbound.commands.decide_match(VPD, "9000001", "link", "a slip", "77")
        await outbound.reconcile()
        assert await current_issues(outbound) == {(IssueKind.MATCHES, 1, "")}
        await outbound.sync_people(make_person(revision=2, first_name="Rowan"))
        assert await current_issues(outbound) == {(IssueKind.LINKS_REFUSED, 1, "account-not-found")}
        async with outbound.work.reading() as connection:
            waiting = await connection.execute(WAITING_ACCOUNTS, {"vpd": VPD, "after": "", "limit": 5})
        assert [row.refused for row in waiting] == ["account-not-found"]
        await outbound.commands.decide_match(VPD, "9000001", "link", "the right one", "1", is_confirmed=True)
        assert await current_issues(outbound) == set()


async def test_undo_stands_although_the_next_link_is_mistyped(bench):
    async with bench() as outbound:
        add_existing_account(outbound.lms)
        await outbound.sync_people(make_person())
        await outbound.commands.decide_match(VPD, "9000001", "undo", "her twin's")
        await outbound.commands.decide_match(VPD, "9000001", "link", "a slip", "77")
        await outbound.reconcile()
        assert idnumbers(outbound) == {"old-17"}
        assert await list_reasons(outbound) == {"9000001": "account-not-found"}


async def test_bulk_decisions_are_stored_together_or_not_at_all(bench):
    async with bench() as outbound:
        add_existing_account(outbound.lms, **NAMES_ONLY)
        await outbound.sync_people(make_person("9000001"), make_person("9000002"))
        link = MatchDecision("9000001", "link", "1")
        with pytest.raises(DecisionError, match=r"9000002: .* also chosen for person 9000001.*5: .* not known"):
            await outbound.commands.decide_matches(
                VPD, [link, MatchDecision("9000002", "link", "1"), MatchDecision("5", "new")], "checked"
            )
        assert len(await open_matches(outbound)) == 2
        decisions = [link, MatchDecision("9000002", "new")]
        assert len(await outbound.commands.decide_matches(VPD, decisions, "checked")) == 2
        await outbound.reconcile()
        assert open_accounts(outbound) == {1: "999-9000001", 2: "999-9000002"}
        assert await outbound.commands.decide_matches(VPD, decisions, "sent twice") == []
        with pytest.raises(DecisionError, match="has an account already"):
            await outbound.commands.decide_matches(VPD, [MatchDecision("9000001", "link", "9")], "an old sheet")


async def test_refresh_takes_back_a_link_that_no_longer_holds(bench):
    async with bench() as outbound:
        linker = AccountLinker(SyncContext(outbound.work, outbound.trust, outbound.site))
        add_existing_account(outbound.lms)
        await outbound.send_people(make_person())
        await linker.refresh()
        await linker.refresh()
        async with outbound.work.engine.connect() as connection:
            (link,) = (await people_store.load_unwritten_links(connection, VPD)).values()
        assert (link.lms_id, len(outbound.events_of(events.PersonLinked))) == ("1", 1)
        add_existing_account(outbound.lms, "old-18")
        await linker.refresh()
        await outbound.reconcile()
        assert await list_reasons(outbound) == {"9000001": "several-candidates"}
        assert idnumbers(outbound) == {"old-17", "old-18"}


async def test_refresh_leaves_a_link_that_changes_during_its_survey(bench, monkeypatch):
    async with bench() as outbound:
        linker = AccountLinker(SyncContext(outbound.work, outbound.trust, outbound.site))
        add_existing_account(outbound.lms)
        await outbound.send_people(make_person())
        await linker.refresh()
        add_existing_account(outbound.lms, "old-18")
        match = SiteSurvey.match

        async def exclude_the_rival_meanwhile(*arguments, **options):
            matches = await match(*arguments, **options)
            async with outbound.work.engine.begin() as connection:
                await connection.execute(text("UPDATE outbound.matches SET excluded = '{2}'"))
            return matches

        monkeypatch.setattr(SiteSurvey, "match", exclude_the_rival_meanwhile)
        await linker.refresh()
        async with outbound.work.engine.connect() as connection:
            (link,) = (await people_store.load_unwritten_links(connection, VPD)).values()
        assert (link.lms_id, link.excluded) == ("1", ("2",))


async def test_mistyped_id_of_an_account_that_was_never_read_comes_back_as_a_question(bench):
    async with bench() as outbound:
        add_existing_account(outbound.lms, **NAMES_ONLY)
        await outbound.sync_people(make_person())
        add_existing_account(outbound.lms, "new-since", **STRANGER)
        await outbound.commands.decide_match(VPD, "9000001", "link", "a slip", "2")
        await outbound.reconcile()
        assert (await list_reasons(outbound), idnumbers(outbound)) == (
            {"9000001": "not-confirmed"},
            {"old-17", "new-since"},
        )
        with pytest.raises(DecisionError, match=r"9000001: .*not the same: birth date\).* column 'Confirm'"):
            await outbound.commands.decide_matches(VPD, [MatchDecision("9000001", "link", "2")], "checked")
        await outbound.commands.decide_matches(VPD, [MatchDecision("9000001", "link", "2", True)], "checked")
        await outbound.reconcile()
        assert outbound.account()["id"] == 2


@pytest.mark.parametrize("verdict", ["link", "new"])
async def test_unchecked_link_to_what_may_be_a_relatives_account_is_listed_once_and_left_alone(bench, verdict):
    async with bench() as outbound:
        add_existing_account(outbound.lms, email="p9000001@trust.example", **NAMES_ONLY)
        add_existing_account(outbound.lms, "29000002", last="Sampleton", **NAMES_ONLY)
        people = [make_person(first_name="Ferne"), make_person("9000002", last_name="Sampleton")]
        await outbound.sync_people(*people)
        with pytest.raises(DecisionError, match="not the same: first name"):
            await outbound.commands.decide_match(VPD, "9000001", "link", "it was suggested", "1")
        await outbound.commands.decide_match(VPD, "9000001", "link", "as a rule might", "1", is_confirmed=True)
        await outbound.sync_people(make_person("9000002", last_name="Married", revision=2))
        async with outbound.work.engine.begin() as connection:
            await connection.execute(text("UPDATE outbound.matches SET reason = 'all-agree'"))
            await connection.execute(text("UPDATE outbound.policies SET has_unchecked_links = true"))
        before, trust = outbound.lms.accounts(), outbound.reconciler.trusts[VPD].trust
        await desired_store.apply_policy_changes(outbound.work.engine, trust, outbound.work.clock.now())
        await outbound.reconcile()
        assert (await list_reasons(outbound), outbound.lms.accounts()) == ({"9000001": "doubtful-link"}, before)
        async with outbound.work.reading() as connection:
            assert (await report_store.count_pending_decisions(connection, VPD))["matches"] == 1

        await outbound.commands.decide_match(
            VPD, "9000001", verdict, "asked her", "1" * (verdict == "link"), is_confirmed=True
        )
        await desired_store.apply_policy_changes(outbound.work.engine, trust, outbound.work.clock.now())
        await outbound.reconcile()
        if verdict == "link":
            assert (await list_reasons(outbound), outbound.lms.accounts()) == ({}, before)
        else:
            assert (await list_reasons(outbound), idnumbers(outbound)) == (
                {"9000001": "undone"},
                {"old-17", "999-9000002"},
            )
