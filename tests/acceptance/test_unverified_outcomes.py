"""An outcome says that it is not known while the bridge has stopped hearing from one side."""

from datetime import timedelta

import pytest

from tests.acceptance.trust import FIRE, SAFEGUARDING
from tests.support.acceptance.holds import answer

pytestmark = pytest.mark.own_bridge


def read_outcomes(trust):
    return trust.report["trusts"][trust.vpd]["outcomes"]


def list_doubts(trust):
    return {item["text"].partition(": ")[2] for item in read_outcomes(trust) if not item["verified"]}


def list_verified(trust):
    return [item["verified"] for item in read_outcomes(trust)]


def write_next_file(trust):
    """Let a day pass, and return the file that ESR writes."""
    trust.clock.set(trust.clock.now() + timedelta(days=1))
    trust.run_esr()
    return max((trust.folder / trust.vpd / "from-esr").glob("*_CSC_*"))


def run_again(trust):
    trust.report = trust.run("once", "--json", code=None)


def test_outcomes_are_not_verified_from_a_lost_file_until_it_has_come(trust):
    trust.employ()
    trust.run_nights()
    known = f"known up to {trust.clock.today()}"
    trust.esr.add_employee(trust.clock.today())
    lost = write_next_file(trust)
    content = lost.read_bytes()
    lost.unlink()
    trust.clock.set(trust.clock.now() + timedelta(hours=6))
    run_again(trust)
    assert (list_verified(trust), list_doubts(trust)) == (
        [False] * 4,
        {f"not verified (a file from ESR is late; {known})"},
    )

    trust.run_nights()
    assert list_doubts(trust) == {f"not verified (a file from ESR has not been applied; {known})"}
    lost.write_bytes(content[: len(content) // 2])
    run_again(trust)
    assert list_verified(trust) == [False] * 4

    lost.write_bytes(content)
    run_again(trust)
    assert list_verified(trust) == [True] * 4
    assert read_outcomes(trust)[0]["held"] + read_outcomes(trust)[0]["unverified"] == 1
    assert [week["day"] for week in read_outcomes(trust)[0]["weeks"]] == [str(trust.clock.today())]


def test_outcomes_are_not_verified_while_a_file_after_the_days_check_waits_for_the_lms(trust):
    leaver = trust.employ()
    trust.run_nights()
    trust.esr.add_employee(trust.clock.today())
    trust.esr.terminate(leaver, trust.clock.today())
    trust.run_nights(esr_runs=False)
    trust.clock.set(trust.clock.now() + timedelta(minutes=5))
    trust.lms.totara.settings.client_disabled = True
    run_again(trust)
    assert list_doubts(trust) == set()

    trust.run_esr()
    run_again(trust)
    assert list_doubts(trust) == {f"not verified (changes are waiting for the LMS; known up to {trust.clock.today()})"}
    assert list_verified(trust) == [False] * 4
    trust.lms.totara.settings.client_disabled = False
    run_again(trust)
    assert read_outcomes(trust)[1]["text"] == "1 of 1 leaver is closed"


def test_restored_lms_is_judged_after_its_repairs(trust):
    trust.settings["compliance"] = {"source": "lms"}
    learner, taught, leaver = (trust.employ() for _ in range(3))
    trust.run_nights()
    trust.lms.assign_group("FIRE")
    trust.lms.run_cron()
    backup = trust.lms.back_up()
    starters = [trust.esr.add_employee(trust.clock.today()) for _ in range(2)]
    trust.esr.terminate(leaver, trust.clock.today())
    for person in (taught, *starters):
        trust.esr.add(person, SAFEGUARDING, trust.ago(5))
    trust.esr.add(taught, FIRE, trust.ago(5))
    trust.lms.complete(trust.account(learner), "FIRE", trust.ago(1))
    for _ in range(3):
        trust.run_nights()
        trust.lms.run_cron()
    assert [item["missed"] for item in read_outcomes(trust)] == [0] * 4

    trust.lms.restore(backup)
    trust.run_nights()
    assert trust.run("reports outcomes", "--json") == []
    assert read_outcomes(trust)[0]["text"] == "Starters: 2 people not verified"
    trust.lms.run_cron()
    trust.run_nights()
    assert trust.run("reports outcomes", "--json") == []
    assert read_outcomes(trust)[0]["text"] == "2 of 2 starters are ready"


def test_outcomes_are_not_verified_when_most_of_a_file_has_failed(trust):
    trust.employ()
    trust.run_nights()
    for _ in range(10):
        trust.esr.edit_person(trust.esr.add_employee(trust.clock.today()), hire_date="20261345")
    known = f"known up to {trust.clock.today()}"
    trust.run_nights()
    assert list_doubts(trust) == {f"not verified (many records from ESR have failed; {known})"}


def test_release_across_a_lost_file_leaves_the_outcomes_unverified_until_a_full_file(trust):
    trust.employ()
    trust.run_nights()
    known = f"known up to {trust.clock.today()}"
    starter = trust.esr.add_employee(trust.clock.today())
    write_next_file(trust).unlink()
    trust.run_nights()
    (held,) = (file["name"] for file in trust.report["trusts"][trust.vpd]["files"] if file["status"] == "held")
    assert "files request" in trust.run_for_text("status", code=1)
    answer(trust, "approve", f"file-{held}")
    trust.run_nights()
    assert list_doubts(trust) == {f"not verified (a file from ESR has not been applied; {known})"}
    assert [task["what"] for task in trust.run("tasks list", "--json")["tasks"]] == ["full-file-needed"]

    trust.run("files request", "--why", "a file was lost", "--json", code=None)
    trust.run_nights(2)
    assert list_verified(trust) == [True] * 4
    assert trust.lms.account(trust.account(starter))


def test_correction_that_a_stopped_feed_cannot_show_is_no_difference(trust):
    person = trust.employ()
    trust.run_nights()
    wrong = trust.ago(10)
    trust.lms.complete(trust.account(person), "FIRE", wrong)
    trust.run_nights(2)
    trust.lms.redate(trust.account(person), "FIRE", wrong, trust.ago(2))
    trust.run_nights()
    write_next_file(trust).unlink()
    trust.clock.set(trust.clock.now() + timedelta(days=7))
    trust.run_nights()
    assert {issue["what"] for issue in trust.report["trusts"][trust.vpd]["needs_somebody"]} == {"file-held"}


def test_holder_of_a_parked_achievement_is_not_verified_until_its_competence_is_defined(trust):
    def read_training():
        (figures,) = [item for item in read_outcomes(trust) if item["outcome"] == "esr-training-counts"]
        return figures["held"], figures["unverified"], [(item["fate"], item["number"]) for item in figures["fates"]]

    person = trust.employ()
    trust.esr.add(person, SAFEGUARDING, trust.ago(20))
    name = f"{trust.vpd}|LOCAL|Ward Induction|"
    trust.esr.add_without_expiry(person, "3199999", trust.ago(10), name)
    trust.run_nights()
    assert read_training() == (0, 1, [("counts", 1), ("not-verified", 1)])

    trust.esr.add_version(FIRE, "3199999", name, trust.ago(100))
    trust.run_nights()
    assert read_training() == (1, 0, [("counts", 1)])
