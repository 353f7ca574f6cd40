"""A trust that stops assigning people is offered the removal of the bridge's own assignments, and loses no training."""

import pytest

from tests.acceptance.trust import FIRE, RESUSCITATION, SAFEGUARDING, account
from tests.support.acceptance.decisions import list_issues
from tests.support.acceptance.holds import decide, list_holds, show
from tests.support.serving import UNTHROTTLED

HOLD = "assignment-removals"
STAYS, ENDS = "stays assigned another way", "stops being required"


def choose(trust, *, assign):
    trust.settings["lms"] = UNTHROTTLED | trust.lms.lms_settings | {"plugin": {"assign": assign}}


def employ_assigned(trust, count):
    """Return people whom the bridge has assigned to FIRE."""
    choose(trust, assign=True)
    people = [trust.employ() for _ in range(count)]
    for person in people:
        trust.esr.add(person, FIRE, trust.ago(30))
    trust.run_nights()
    return people


def stop_assigning(trust):
    choose(trust, assign=False)
    trust.run_nights()
    return show(trust, HOLD)


def list_effects(hold):
    return {(change["person_id"], change["subject"]): change["after"] for change in hold["changes"]}


def list_required(trust, people):
    return [trust.lms.required_of(trust.account(person)) for person in people]


def has_task(trust):
    """People to whom only the bridge assigns training are another task."""
    return HOLD in list_issues(trust)


def assign_audience(trust, certification, people):
    trust.lms.set_audience(certification, [account(person) for person in people])
    trust.lms.assign_group(certification, "audience", certification)
    trust.lms.run_cron()


def test_removal_waits_for_approval_and_changes_only_who_is_required(trust):
    member, renewer, leaver, nurse = people = employ_assigned(trust, 4)
    trust.lms.share_course("FIRE", "SGA")
    assign_audience(trust, "FIRE", [member])
    assign_audience(trust, "SGA", [nurse])
    trust.lms.complete(account(renewer), "FIRE", trust.ago(2))
    trust.esr.terminate(leaver, trust.clock.today())
    trust.run_nights()
    assert list_holds(trust) == {}

    hold = stop_assigning(trust)
    assert list_effects(hold) == {(person, "FIRE"): ENDS for person in people} | {(member, "FIRE"): STAYS}
    assert (list_required(trust, people), list_issues(trust)[HOLD]) == ([{"FIRE"}] * 4, 4)

    def observe():
        completions = [trust.lms.completions(account(person), "FIRE") for person in people]
        return completions, trust.received_by_esr(), trust.compliance(), sorted(trust.lms.emails())

    before = observe()
    decide(trust, "approve", hold)
    assert list_required(trust, people) == [{"FIRE"}, set(), set(), {"SGA"}]
    trust.lms.run_cron()
    trust.run_nights(2)
    assert list_required(trust, people) == [{"FIRE"}, set(), set(), {"SGA"}]
    assert (observe(), list_holds(trust), has_task(trust)) == (before, {}, False)

    assign_audience(trust, "FIRE", [member, renewer])
    trust.run_nights()
    assert [trust.lms.certified_on(account(person), "FIRE") for person in people[:2]] == [trust.ago(30), trust.ago(2)]
    assert trust.received_by_esr() == before[1]


def test_groups_are_decided_by_name_and_a_rejection_lasts(trust):
    member, other = people = employ_assigned(trust, 2)
    trust.esr.add(other, SAFEGUARDING, trust.ago(30))
    trust.esr.add(other, RESUSCITATION, trust.ago(30))
    trust.run_nights()
    assign_audience(trust, "FIRE", [member])
    hold = stop_assigning(trust)

    assert decide(trust, "reject", hold, "--only", "FIRE")["decided"] == 1
    assert decide(trust, "approve", hold, "--only", "stays-assigned")["decided"] == 1
    assert decide(trust, "approve", hold)["decided"] == 2
    trust.run_nights()

    assert (list_required(trust, people), has_task(trust)) == ([{"FIRE"}, {"FIRE"}], False)
    assert [(change["person_id"], change["state"]) for change in show(trust, HOLD)["changes"]] == [(other, "rejected")]


def test_approval_does_not_cover_what_changed_after_it_was_shown(trust):
    moved, dated, remade, _ = people = employ_assigned(trust, 4)
    assign_audience(trust, "FIRE", [moved])
    hold = stop_assigning(trust)
    trust.lms.set_audience("FIRE", [])
    trust.lms.run_cron()
    trust.lms.set_due_date(account(dated), "FIRE", trust.ago(-90))
    trust.lms.unassign(account(remade), "FIRE")
    trust.lms.assign(account(remade), "FIRE")

    decide(trust, "approve", hold)

    assert list_required(trust, people) == [{"FIRE"}, {"FIRE"}, {"FIRE"}, set()]
    assert list_effects(show(trust, HOLD)) == {(moved, "FIRE"): ENDS}

    choose(trust, assign=True)  # the offer ends
    trust.run_nights()
    assert (list_required(trust, [moved]), list_holds(trust), has_task(trust)) == ([{"FIRE"}], {}, False)


def test_learner_finishes_a_renewal_before_the_removal_is_offered(trust):
    choose(trust, assign=True)
    learner, idle = people = [trust.employ(), trust.employ()]
    for person in people:
        trust.esr.add(person, RESUSCITATION, trust.ago(340))
    trust.lms.share_course("RESUS", "SGA")
    trust.run_nights()
    trust.lms.run_cron()
    hold = stop_assigning(trust)
    trust.lms.start_course(account(learner), "RESUS")

    decide(trust, "approve", hold)
    assert (list_required(trust, people), list_holds(trust)) == ([{"RESUS"}, set()], {})

    trust.lms.complete(account(learner), "RESUS", trust.ago(0))
    trust.run_nights()
    assert list_effects(show(trust, HOLD)) == {(learner, "RESUS"): ENDS}
    assert trust.lms.completions(account(idle), "RESUS") == {trust.ago(340)}
    assert [day for _, day in trust.received_by_esr()] == [trust.ago(0)]


@pytest.mark.own_bridge
def test_approval_outlasts_a_lost_reply(trust):
    people = employ_assigned(trust, 2)
    hold = stop_assigning(trust)
    if not trust.lms.is_real:
        trust.lms.totara.settings.lose_replies = 1
    decide(trust, "approve", hold, code=None)
    trust.run_nights()
    assert (list_required(trust, people), list_holds(trust), has_task(trust)) == ([set(), set()], {}, False)
