"""A course that was completed by recognition of prior learning (RPL) is not training until the trust says so."""

from tests.acceptance.trust import RESUSCITATION, account
from tests.support.acceptance.prior_learning import decide, list_held


def list_trained(trust, people):
    """Return those whom ESR has as trained, with which compliance must agree."""
    in_esr = {person for person in people if trust.esr.days(person, RESUSCITATION)}
    assert {person for person, _ in trust.compliance()} == in_esr
    return in_esr


def complete_by(trust, *routes):
    people = [trust.employ() for _ in routes]
    trust.run_nights()
    for person, route in zip(people, routes, strict=True):
        trust.lms.complete_course(account(person), "RESUS", trust.ago(20), route)
    return people


def complete_before_go_live(trust, *routes):
    people = [trust.employ() for _ in routes]
    for person, route in zip(people, routes, strict=True):
        trust.lms.add_account(account(person))
        trust.lms.complete_course(account(person), "RESUS", trust.ago(20), route)
    return people


def test_rpl_waits_for_a_decision_or_a_correction_and_an_upload_does_not(trust):
    people = complete_before_go_live(trust, "activity", "rpl")
    people += complete_by(trust, "activity", "upload", "rpl", "activity-rpl", "rpl")
    old_learner, old_exempt, learner, uploaded, exempt, experienced, mistaken = people
    trust.run_nights(2)
    assert list_held(trust) == {old_exempt, exempt, experienced, mistaken}
    assert list_trained(trust, people) == {old_learner, learner, uploaded}

    decide(trust, "approve", "--only", experienced)
    decide(trust, "reject", "--only", "prior-learning")
    trust.lms.edit_course(account(mistaken), "RESUS", is_rpl=False)
    trust.run_nights(2)

    assert (list_trained(trust, people), trust.people_needing_attention()) == (
        set(people) - {old_exempt, exempt},
        set(),
    )


def test_rejected_rpl_stops_certifying_in_the_lms_until_it_is_approved_after_all(trust):
    people = complete_by(trust, "rpl", "activity-rpl", "rpl", "rpl", "rpl")
    exempt, partly_exempt, trained_before, experienced, undecided = people
    waived_on, trained_on = trust.ago(20), trust.ago(100)
    trust.run_nights()
    trust.esr.add(trained_before, RESUSCITATION, trained_on)
    decide(trust, "reject", "--only", ",".join(people[:-1]))

    def run_nights_with_cron():
        for _ in range(2):
            trust.run_nights()
            trust.lms.run_whole_cron()
        return [trust.lms.certified_on(account(person), "RESUS") for person in people]

    assert run_nights_with_cron() == [None, None, trained_on, None, waived_on]
    assert (list_trained(trust, people), trust.people_needing_attention()) == ({trained_before}, set())
    assert "rejection-uncorrected" not in str(trust.report)

    decide(trust, "approve", "--only", experienced)
    for person in (exempt, partly_exempt):
        trust.lms.study(account(person), "RESUS", trust.ago(1), "activity")

    assert run_nights_with_cron() == [trust.ago(1), trust.ago(1), trained_on, waived_on, waived_on]
    assert list_trained(trust, people) == set(people) - {undecided}


def test_rpl_that_was_kept_back_is_sent_when_the_trust_chooses_that(trust):
    trust.settings["basis"] = {"prior_learning": "keep-back"}
    people = complete_by(trust, "rpl")
    trust.run_nights(2)
    assert (list_held(trust), list_trained(trust, people), trust.people_needing_attention()) == (set(), set(), set())

    trust.settings["basis"] = {"prior_learning": "send"}
    trust.run_nights(2)
    assert list_trained(trust, people) == set(people)


def test_an_approved_plan_does_not_send_rpl(trust):
    trust.settings["mode"] = "plan"
    learner, exempt = people = complete_before_go_live(trust, "activity", "rpl")
    trust.esr.add(learner, RESUSCITATION, trust.ago(300))
    trust.run_nights()
    for stage in ("accounts", "training", "completions"):
        trust.run("go-live plan", "--json", code=None)
        shown = trust.run("approvals show", f"go-live-{stage}", "--json")
        trust.run("approvals approve", shown["id"], "--checksum", shown["checksum"], "--why", "checked", "--json")
    trust.run_nights(2)

    assert (list_held(trust), list_trained(trust, people)) == ({exempt}, {learner})
    assert f"ESR has {trust.ago(300)} to " in str(shown["changes"])


def test_what_turns_out_to_be_rpl_stays_in_esr_until_it_is_recalled(trust):
    learner, exempt = people = complete_by(trust, "manager", "manager")
    trust.run_nights(2)
    sent = trust.received_by_esr()
    trust.lms.edit_course(account(exempt), "RESUS", is_rpl=True)
    trust.run_nights()
    assert (trust.received_by_esr(), list_held(trust), list_trained(trust, people)) == (sent, set(), set(people))

    assert "unexplained-in-esr" in str(trust.report)

    trust.run("completions recall open", "--sent", "unasked", "--why", "waivers")
    rows = trust.run("completions recall show", 1)["rows"]
    assert [(row["person_id"], row["in_esr"]) for row in rows] == [(exempt, "copy")]
    decide(trust, "approve", hold="recall-1")
    trust.run_nights(2)
    assert list_trained(trust, people) == {learner}
    assert trust.run("completions recall show", 1, "--list", "origins")["rows"] == []
    assert "recall-origins" not in str(trust.report)
