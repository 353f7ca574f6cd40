"""Several records of one person share one account."""

from itertools import permutations

import pytest
from msgspec.structs import replace
from sqlalchemy import text

from services.outbound.store.reports import report_store
from shared import events
from shared.errors import DecisionError
from shared.events import RecordLink
from tests.service.outbound.bench import FEED, VPD, make_person
from tests.support.outbound.jobs import job

OLD, NEW, REPORT = "9000001", "9000002", "9000003"
LEFT = {"state": "leaver", "termination_date": "2026-02-01"}


def link(person_id, state="active"):
    return (RecordLink(VPD, person_id, "duplicate", state),)


def list_open(outbound):
    return [account["idnumber"][4:] for account in outbound.lms.accounts() if not account["suspended"]]


def history(person_id):
    completions = (events.LmsCompletion("FIRE", "2026-01-05"),)
    return events.TrainingHistoryChanged(vpd=VPD, cause=FEED, person_id=person_id, revision=1, completions=completions)


def evidence(person_id):
    fields = {"key": "1", "revision": 1, "competence_name": "Local|Course|", "achieved_on": "2026-02-01"}
    return events.EvidenceRecorded(vpd=VPD, cause=FEED, person_id=person_id, **fields)


@pytest.mark.parametrize("order", list(permutations(range(2))))
async def test_merge_and_undo_suspend_the_kept_account_in_no_order_of_events(bench, order):
    async with bench() as outbound:
        await outbound.sync_people(make_person(OLD, "applicant"), make_person(NEW, last_name="Hired"))
        await outbound.handle_events(history(OLD))
        merged = (
            make_person(OLD, "applicant", revision=2, same_as=NEW, links=link(NEW)),
            make_person(NEW, last_name="Hired", revision=2, links=link(OLD)),
        )
        for index in order:
            await outbound.sync_people(merged[index])
            assert (list_open(outbound), outbound.account(OLD)["lastname"]) == ([OLD], "Hired")
        await outbound.handle_events(evidence(OLD), evidence(NEW))
        await outbound.reconcile()
        assert [item["idnumber"] for item in outbound.lms.evidence()] == [f"{VPD}-{OLD}"]

        apart = (make_person(OLD, "applicant", revision=3), make_person(NEW, last_name="Hired", revision=3))
        for index in order:
            await outbound.sync_people(apart[index])
        assert list_open(outbound) == [OLD, NEW]
        assert [outbound.account(key)["email"] for key in (OLD, NEW)] == [person.email for person in apart]
        assert [event.person_id for event in outbound.events_of(events.AccountSuspended)] == [NEW]
        assert outbound.events_of(events.DeliveryFailed) == []


async def test_account_follows_the_current_record_until_it_leaves(bench):
    async with bench() as outbound:
        await outbound.sync_people(make_person(OLD))
        await outbound.sync_people(make_person(OLD, revision=2, same_as=NEW, links=link(NEW), **LEFT))
        for revision, name in enumerate(("First", "Second", "Third"), start=1):
            await outbound.sync_people(make_person(NEW, revision=revision, last_name=name, links=link(OLD)))
        await outbound.sync_people(make_person(OLD, revision=3, same_as=NEW, links=link(NEW), **LEFT))
        assert (list_open(outbound), outbound.account(OLD)["lastname"]) == ([OLD], "Third")
        await outbound.sync_people(make_person(NEW, revision=4, links=link(OLD), **LEFT))
        assert list_open(outbound) == []


async def test_address_of_the_other_record_goes_with_an_undo_even_if_there_is_no_other(bench):
    async with bench() as outbound:
        await outbound.sync_people(make_person(OLD, email=""))
        await outbound.sync_people(
            make_person(OLD, email="", revision=2, same_as=NEW, links=link(NEW)), make_person(NEW, links=link(OLD))
        )
        assert outbound.account(OLD)["email"] == f"p{NEW}@trust.example"
        await outbound.sync_people(make_person(OLD, email="", revision=3), make_person(NEW, revision=2))
        emails = [outbound.account(key)["email"] for key in (OLD, NEW)]
        assert emails == [f"{VPD}-{OLD}@no-mail.invalid", f"p{NEW}@trust.example"]


async def test_likely_duplicate_gets_no_account_until_it_is_decided(bench):
    async with bench() as outbound:
        await outbound.sync_people(make_person(OLD, "applicant"), make_person(NEW, links=link(OLD, "proposed")))
        assert list_open(outbound) == [NEW]
        with pytest.raises(DecisionError, match=f"may be the same person as {NEW}"):
            await outbound.commands.decide_match(VPD, OLD, "link", "a guess", "77")
        await outbound.sync_people(make_person(NEW, revision=2))
        assert sorted(list_open(outbound)) == [OLD, NEW]


async def test_leaver_without_an_account_holds_nobody_back(bench):
    async with bench() as outbound:
        await outbound.sync_people(make_person(OLD, **LEFT), make_person(NEW, links=link(OLD, "proposed")))
        assert list_open(outbound) == [NEW]


async def test_account_that_may_not_be_reactivated_is_not_the_one_that_is_kept(bench):
    async with bench(accounts={"reactivate_on_rehire": False}) as outbound:
        await outbound.sync_people(make_person(OLD), make_person(NEW))
        await outbound.handle_events(history(OLD))
        await outbound.sync_people(make_person(OLD, revision=2, **LEFT))
        await outbound.sync_people(make_person(OLD, revision=3, same_as=NEW, links=link(NEW), **LEFT))
        assert list_open(outbound) == [NEW]


@pytest.mark.parametrize("manager_job", ["42", ""])
async def test_reports_follow_their_manager_to_the_kept_account(bench, manager_job):
    async with bench(accounts={"jobs": True}) as outbound:
        manager = {"jobs": (job("42"),)}
        report = make_person(REPORT, jobs=(job("43", manager=NEW, manager_job=manager_job),))
        await outbound.sync_people(make_person(OLD, "applicant"), make_person(NEW, **manager), report)
        await outbound.handle_events(history(OLD))
        await outbound.sync_people(make_person(OLD, "applicant", revision=2, same_as=NEW, links=link(NEW)))
        jobs = {row["idnumber"]: (row["account"], row["manager"]) for row in outbound.lms.jobs()}
        assert jobs == {"999-42": (f"999-{OLD}", ""), "999-43": (f"999-{REPORT}", f"999-{OLD}")}


async def test_manager_field_names_the_kept_account_until_the_merge_is_undone(bench):
    async with bench(accounts={"fields": [{"from": "manager", "to": "boss"}]}) as outbound:
        await outbound.sync_people(make_person(OLD), make_person(NEW), make_person(REPORT, manager_person_id=NEW))
        await outbound.handle_events(history(OLD))
        for revision, same_as, manager in ((2, NEW, OLD), (3, "", NEW)):
            await outbound.sync_people(make_person(OLD, revision=revision, same_as=same_as))
            assert outbound.account(REPORT)["fields"]["boss"] == f"{VPD}-{manager}"


async def test_suspended_duplicate_gives_up_its_address_although_that_was_refused_once(bench):
    async with bench() as outbound:
        await outbound.sync_people(make_person(OLD), make_person(NEW))
        await outbound.handle_events(history(OLD))
        await outbound.handle_events(
            events.EmployeeChanged(vpd=VPD, cause=FEED, person=make_person(OLD, revision=2, same_as=NEW))
        )
        async with outbound.work.engine.begin() as connection:
            await connection.execute(text(f"UPDATE outbound.accounts SET refused = 'busy' WHERE person_id = '{NEW}'"))
        await outbound.reconcile()
        assert (list_open(outbound), outbound.account(NEW)["email"]) == ([OLD], f"{VPD}-{NEW}@no-mail.invalid")


async def test_undo_takes_the_address_and_job_of_the_record_that_leaves_a_group(bench):
    async with bench(accounts={"jobs": True}) as outbound:
        await outbound.sync_people(make_person(OLD))
        later_job = replace(job("42"), start="2026-02-20")
        await outbound.sync_people(
            make_person(OLD, revision=2, same_as=NEW, **LEFT),
            make_person(REPORT, "applicant", same_as=NEW, has_home_email=True),
            make_person(NEW, jobs=(later_job,)),
        )
        assert [row["account"] for row in outbound.lms.jobs()] == [f"{VPD}-{OLD}"]
        await outbound.handle_events(evidence(NEW))
        async with outbound.work.reading() as connection:
            counts = await report_store.count_by_state(connection, VPD, outbound.clock.today())
        assert (counts["accounts"], counts["evidence"]) == ({"permanent": 1, "merged": 2}, {})

        await outbound.sync_people(
            make_person(OLD, revision=3, same_as=REPORT, **LEFT),
            make_person(REPORT, "applicant", revision=2, has_home_email=True),
            make_person(NEW, revision=2, jobs=(later_job,), links=link(OLD, "proposed")),
        )
        assert outbound.account(OLD)["email"] == f"p{REPORT}@trust.example"
        await outbound.sync_people(make_person(OLD, revision=4, same_as=NEW, **LEFT))
        await outbound.sync_people(make_person(OLD, revision=5, **LEFT))
        assert (outbound.account(OLD)["email"], outbound.lms.jobs()) == (f"p{OLD}@trust.example", [])
