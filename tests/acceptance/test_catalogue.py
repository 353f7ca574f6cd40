"""When the LMS's catalogue changes, nobody misses out unseen, and one answer puts it right."""

from datetime import timedelta

import pytest

from shared.common.clock import find_day_end, find_month_end
from tests.acceptance.trust import FIRE, RESUSCITATION, SAFEGUARDING
from tests.support.acceptance.catalogue import (
    CAUSE,
    TO_ESR,
    TO_LMS,
    assign,
    count_fates,
    get_only_task,
    list_misses,
    list_tasks,
    replace,
    settle,
)
from tests.support.acceptance.holds import WHY

SAFEGUARDING_2 = "3100016"


def test_successor_is_one_task_and_its_answer_certifies_and_sends_what_waited(trust):
    trust.settings["compliance"] = {"source": "lms"}
    trust.settings["surges"] = {"max_completions_always": 1, "max_completions_factor": 0}
    people = nurse, learner, colleague, untrained = [trust.employ() for _ in range(4)]
    trust.esr.add(nurse, FIRE, trust.ago(100))
    trust.lms.add_certification("WARDEN", name="Fire Warden")
    trust.run_nights()
    assign(trust, people, "FIRE")
    trust.lms.complete(trust.account(learner), "FIRE", trust.ago(50))
    trust.lms.complete(trust.account(nurse), "WARDEN", trust.ago(5))
    trust.run_nights(2)
    assert (list_tasks(trust), list_misses(trust)) == ([], set())

    trust.lms.add_certification("C0412", 2, name="Fire Safety 2027")
    replace(trust, people, "FIRE", "C0412")
    trust.lms.hide("FIRE")
    passed_on = trust.clock.today()
    trust.lms.complete(trust.account(colleague), "C0412", passed_on)
    trust.run_nights()
    task = get_only_task(trust)
    assert task["people"] == 3
    assert "'Fire Safety 2027' (C0412) is not mapped, and seems to replace 'FIRE" in task["text"]
    repeats = {(person, TO_LMS, "C0412", CAUSE) for person in (nurse, learner)}
    assert list_misses(trust) == {*repeats, (colleague, TO_ESR, "C0412", CAUSE)}
    assert count_fates(trust, TO_ESR) == {"in-esr": 1, "local": 1, "miss": 1}
    assert count_fates(trust, TO_LMS) == {"miss": 2}
    assert not trust.esr.days(colleague, FIRE)

    settle(trust, "C0412 replaces")
    trust.run_nights(2)
    certified = [trust.lms.certified_on(trust.account(person), "C0412") for person in people]
    assert certified == [trust.ago(100), trust.ago(50), passed_on, None]
    assert [trust.esr.days(person, FIRE) for person in people] == [[trust.ago(100)], [trust.ago(50)], [passed_on], []]
    assert (list_tasks(trust), list_misses(trust)) == ([], set())
    assert count_fates(trust, TO_ESR) == {"in-esr": 2, "local": 1}
    assert count_fates(trust, TO_LMS) == {"counts": 3}

    trust.lms.delete("FIRE")
    trust.esr.add(untrained, FIRE, trust.ago(200))
    trust.run_nights()
    assert trust.lms.certified_on(trust.account(untrained), "C0412") == trust.ago(200)
    assert (list_tasks(trust), list_misses(trust)) == ([], set())


def test_passes_that_waited_need_no_approval_when_they_come_back_for_another_course(trust):
    trust.settings["surges"] = {"max_completions_always": 1, "max_completions_factor": 0}
    people = [trust.employ() for _ in range(3)]
    trust.run_nights()
    trust.lms.add_certification("C0412", 2, name="Fire Safety 2027")
    assign(trust, people, "FIRE", "C0412")
    trust.run_nights()
    passed_on = trust.clock.today()
    for person in people:
        trust.lms.complete(trust.account(person), "C0412", passed_on)
    trust.run_nights()
    settle(trust, "C0412 new")
    trust.run_nights(3)
    assert (list_tasks(trust), list_misses(trust)) == ([], set())
    assert {trust.lms.certified_on(trust.account(person), "FIRE") for person in people} == {passed_on}


def test_training_that_waits_for_a_parallel_course_is_a_miss_only_for_its_learners(trust):
    trust.settings["surges"] = {"max_completions_always": 0, "max_completions_factor": 0}
    people = hospital, community, unassigned = [trust.employ() for _ in range(3)]
    for person in people:
        trust.esr.add(person, FIRE, trust.ago(100))
    trust.run_nights()
    trust.lms.add_certification("C0412", 2, name="Fire Safety (Community)")
    assign(trust, [hospital], "FIRE")
    assign(trust, [community], "C0412")
    assign(trust, [unassigned], "SGA")
    trust.run_nights()
    trust.apply_mappings(mappings=[*trust.settings["mappings"], {"competence_id": FIRE, "certification": "C0412"}])
    trust.run_nights()
    assert list_misses(trust) == {(person, TO_LMS, "C0412", "lms-completions") for person in (community, unassigned)}


def test_course_whose_id_number_is_cleared_is_called_that_and_keeps_its_passes(trust):
    passed = trust.employ()
    trust.run_nights()
    assign(trust, [passed], "FIRE")
    trust.lms.complete(trust.account(passed), "FIRE", trust.ago(10))
    trust.run_nights(2)
    name = trust.run("mappings certifications", "--json")[0]["name"]
    trust.lms.change_idnumber("FIRE", "")
    trust.run_nights()
    (task,) = (task for task in list_tasks(trust) if task["what"] == CAUSE)  # Moodle's plugin reports it too
    assert task["text"].startswith(f"'{name}' is mapped as FIRE, but now has no ID number")
    assert "give it an ID number" in task["advice"]
    assert count_fates(trust, TO_ESR) == {"in-esr": 1}

    trust.lms.change_idnumber(name, "FIRE")
    trust.run_nights()
    assert (list_tasks(trust), list_misses(trust)) == ([], set())
    assert count_fates(trust, TO_ESR) == {"in-esr": 1}


def test_copy_without_an_id_number_is_seen_and_everyone_can_be_made_to_retrain(trust):
    people = nurse, colleague = [trust.employ() for _ in range(2)]
    trust.esr.add(nurse, FIRE, trust.ago(100))
    trust.run_nights()
    assign(trust, people, "FIRE")
    trust.run_nights()
    name = "Fire Safety copy 1"
    trust.lms.copy_certification("FIRE", "", name)
    replace(trust, people, "FIRE", name)
    passed_on = trust.clock.today()
    trust.lms.complete(trust.account(colleague), name, passed_on)
    trust.run_nights()
    task = get_only_task(trust)
    assert "ID number" in task["advice"]
    assert {(person, outcome) for person, outcome, _, _ in list_misses(trust)} == {(nurse, TO_LMS), (colleague, TO_ESR)}

    trust.lms.change_idnumber(name, "FIRE27")
    if hasattr(trust.lms, "set_period"):  # a copy in Moodle has none
        trust.lms.set_period("FIRE27", 24)
    trust.run_nights()
    assert [later["key"] for later in list_tasks(trust)] == [task["key"]]
    assert count_fates(trust, TO_ESR) == {"miss": 1}
    settle(trust, "FIRE27 replaces-retrain")
    trust.run_nights(2)
    assert trust.lms.certified_on(trust.account(nurse), "FIRE27") is None
    assert trust.lms.certified_on(trust.account(colleague), "FIRE") is None
    assert trust.esr.days(colleague, FIRE) == [passed_on]
    assert (list_tasks(trust), list_misses(trust)) == ([], set())


def test_merged_course_is_found_by_its_learners_and_needs_every_subject(trust):
    people = both, one = [trust.employ() for _ in range(2)]
    trust.esr.add(both, FIRE, trust.ago(100))
    trust.esr.add(both, SAFEGUARDING, trust.ago(20))
    trust.esr.add(one, FIRE, trust.ago(100))
    trust.run_nights()
    assign(trust, people, "FIRE", "SGA")
    trust.run_nights()
    trust.lms.add_certification("DAY1", 2, name="Staying Safe at Example Hospital")
    assign(trust, people, "DAY1")
    trust.lms.delete("FIRE")
    trust.lms.hide("SGA")
    trust.run_nights()
    assert "seems to replace 'FIRE" in get_only_task(trust)["text"]
    assert list_misses(trust) == {(both, TO_LMS, "DAY1", CAUSE)}

    settle(trust, "DAY1 replaces")
    trust.run_nights()
    assert [trust.lms.certified_on(trust.account(person), "DAY1") for person in people] == [trust.ago(100), None]
    passed_on = trust.clock.today()
    trust.lms.complete(trust.account(one), "DAY1", passed_on)
    trust.run_nights(2)
    assert trust.esr.days(one, FIRE)[-1] == trust.esr.days(one, SAFEGUARDING)[-1] == passed_on
    assert (list_tasks(trust), list_misses(trust)) == ([], set())


@pytest.mark.own_bridge
def test_course_that_was_called_new_is_asked_about_once_it_is_alone_and_the_month_waits(trust):
    trust.settings["compliance"] = {"source": "lms"}
    people = nurse, _ = [trust.employ() for _ in range(2)]
    trust.esr.add(nurse, FIRE, trust.ago(100))
    trust.run_nights()
    trust.lms.add_certification("C0412", 2, name="Fire Safety 2027")
    assign(trust, people, "FIRE", "C0412")
    trust.run_nights()
    settle(trust, "C0412 new")
    trust.clock.set(find_day_end(find_month_end(trust.clock.today())) - timedelta(days=1, hours=12))
    trust.lms.hide("FIRE")
    trust.run_nights(2)
    trust.clock.set(trust.clock.now() + timedelta(days=7))
    trust.run_nights()
    assert "(C0412) gets no training from ESR, and seems to replace 'FIRE" in get_only_task(trust)["text"]
    assert list_misses(trust) == {(nurse, TO_LMS, "C0412", CAUSE)}
    assert "catalogue had not been settled" in trust.run("reports months list", "--json")[0]["notes"][0]

    settle(trust, "C0412 replaces")
    trust.run_nights()
    assert [trust.lms.certified_on(trust.account(person), "C0412") for person in people] == [trust.ago(100), None]
    assert (list_tasks(trust), list_misses(trust)) == ([], set())
    assert trust.run("reports months list", "--json")[0]["percent"] == 50


def test_part_whose_name_says_nothing_is_found_after_the_other_part_is_settled(trust):
    people = hospital, *community = [trust.employ() for _ in range(4)]
    for person in people:
        trust.esr.add(person, FIRE, trust.ago(100))
    trust.lms.add_certification("ACUTE", 2, name="Fire Safety (Hospital)")
    trust.run_nights()
    assign(trust, people, "FIRE")
    assign(trust, [hospital], "ACUTE")
    trust.run_nights()
    settle(trust, "ACUTE replaces --mapped FIRE")
    trust.run_nights(2)
    trust.lms.add_certification("HOME", 2, name="Staying Safe in Homes")
    assign(trust, community, "HOME")
    trust.lms.delete("FIRE")
    trust.run_nights()
    assert "(HOME) is not mapped, and seems to replace 'FIRE" in get_only_task(trust)["text"]
    assert list_misses(trust) == {(person, TO_LMS, "HOME", CAUSE) for person in community}

    settle(trust, "HOME replaces")
    trust.run_nights()
    assert {trust.lms.certified_on(trust.account(person), "HOME") for person in community} == {trust.ago(100)}
    assert (list_tasks(trust), list_misses(trust)) == ([], set())


def test_those_who_may_repeat_training_in_an_old_course_of_another_name_are_not_verified(trust):
    people = [trust.employ() for _ in range(3)]
    for person in people:
        trust.esr.add(person, FIRE, trust.ago(100))
    trust.lms.add_certification("HOME", 2, name="Staying Safe in Homes")
    trust.run_nights()
    assign(trust, people, "FIRE", "HOME")
    trust.run_nights()
    trust.lms.hide("FIRE")
    trust.run_nights()
    (figures,) = [item for item in trust.report["trusts"][trust.vpd]["outcomes"] if item["outcome"] == TO_LMS]
    assert (figures["unverified"], list_misses(trust)) == (3, set())
    assert "(HOME) is not mapped, and seems to replace 'FIRE" in get_only_task(trust)["text"]

    settle(trust, "HOME not-for-esr")
    trust.run_nights()
    assert not any(item["unverified"] for item in trust.report["trusts"][trust.vpd]["outcomes"])


def test_returner_under_a_new_id_misses_in_a_successor_until_it_is_settled(trust):
    leaver = trust.employ()
    trust.run_nights()
    trust.esr.terminate(leaver, trust.ago(0))
    trust.run_nights()
    returner = trust.esr.add_employee(trust.ago(-1), same_person_as=leaver)
    trust.esr.add(returner, SAFEGUARDING, trust.ago(100))
    trust.run_nights(2)
    account, passed_on = trust.account(leaver), trust.clock.today()
    assign(trust, [leaver], "FIRE", "SGA")
    trust.lms.complete(account, "FIRE", passed_on)
    trust.run_nights(2)
    assert trust.esr.days(returner, FIRE) == [passed_on]

    trust.lms.add_certification("FIRE27", 2, name="Fire Safety 2027")
    trust.lms.add_certification("SGA27", 3, name="Safeguarding Adults Level 1 2027")
    for old in ("FIRE", "SGA"):
        replace(trust, [leaver], old, f"{old}27")
        trust.lms.hide(old)
    trust.run_nights()
    assert list_misses(trust) == {(leaver, TO_LMS, name, CAUSE) for name in ("FIRE27", "SGA27")}

    renewed_on = trust.clock.today()
    trust.lms.complete(account, "SGA27", renewed_on)
    trust.run_nights()
    assert list_misses(trust) == {(leaver, TO_LMS, "FIRE27", CAUSE), (leaver, TO_ESR, "SGA27", CAUSE)}

    settle(trust, "FIRE27 replaces", "SGA27 replaces")
    trust.run_nights(2)
    assert trust.lms.certified_on(account, "FIRE27") == passed_on
    assert max(trust.esr.days(returner, SAFEGUARDING)) == renewed_on
    assert (list_tasks(trust), list_misses(trust)) == ([], set())
    assert (trust.esr.days(returner, FIRE), trust.esr.days(leaver, FIRE)) == ([passed_on], [])

    trust.lms.remove(account, "FIRE", passed_on)
    trust.run_nights(3)
    assert (trust.esr.days(returner, FIRE), trust.lms.certified_on(account, "FIRE27")) == ([], None)


def test_deleted_certification_is_one_task_and_nothing_remains_of_it(trust):
    brought, passed = trust.employ(), trust.employ()
    mistyped = trust.esr.add(brought, FIRE, trust.ago(100))
    trust.run_nights()
    assign(trust, (brought, passed), "SGA")
    trust.lms.complete(trust.account(passed), "FIRE", trust.ago(10))
    trust.run_nights(2)
    trust.lms.delete("FIRE")
    trust.run_nights()
    trust.esr.edit(mistyped, date_from=trust.ago(130))
    trust.run_nights()
    task = get_only_task(trust)
    assert "is mapped, but is no longer in the LMS" in task["text"]
    assert count_fates(trust, TO_LMS) == {"not-verified": 2}

    trust.apply_mappings(mappings=trust.settings["mappings"][1:])
    (question,) = trust.run("mappings show")["questions"]
    trust.run("mappings answer", question["number"], "ended", *WHY)
    trust.run_nights()
    assert (list_tasks(trust), list_misses(trust)) == ([], set())
    assert trust.esr.days(passed, FIRE) == [trust.ago(10)]


def test_what_was_there_from_the_start_is_one_list_of_what_affects_someone(trust):
    for year in range(2019, 2026):
        trust.lms.add_certification(f"OLD{year}", 2, name=f"Fire Safety {year}")
        trust.lms.hide(f"OLD{year}")
    trust.lms.add_certification("CONF", 3, name="Conflict Resolution")
    trust.lms.add_certification("PANEL", name="Fire Alarm Panel Maintenance")
    no_renewal = "3100099"
    name = "NHS|CSTF|Resuscitation - Level 2 - Adult Basic Life Support - No Specified Renewal|"
    trust.esr.add_version(RESUSCITATION, no_renewal, name, trust.ago(4000))
    trust.esr.edit_competence(no_renewal, renewal_period_frequency="", renewal_period_units="")
    people = veteran, recent, olive, rohan, senior, certified = [trust.employ() for _ in range(6)]
    trust.esr.add(certified, SAFEGUARDING, trust.ago(300))
    trust.esr.add(certified, SAFEGUARDING_2, trust.ago(60))
    trust.esr.add_without_expiry(olive, no_renewal, trust.ago(3000))
    trust.esr.add_without_expiry(rohan, no_renewal, trust.ago(60))
    trust.esr.add(senior, SAFEGUARDING_2, trust.ago(60))
    trust.run_nights()
    assign(trust, people, "RESUS", "SGA")
    trust.lms.complete(trust.account(veteran), "OLD2019", trust.ago(2000))
    trust.lms.complete(trust.account(veteran), "PANEL", trust.ago(20))
    trust.lms.complete(trust.account(recent), "OLD2025", trust.ago(200))
    trust.lms.complete(trust.account(recent), "CONF", trust.ago(20))
    trust.run_nights()
    assert len(list_tasks(trust)) == 1
    (change,) = trust.run("mappings show")["changes"]
    keys = {"OLD2025", "CONF", f"competence:{no_renewal}", f"competence:{SAFEGUARDING_2}"}
    assert {entry["key"] for entry in change["entries"]} == keys
    assert count_fates(trust, TO_ESR) == {"expired": 1, "local": 1, "miss": 2}
    assert count_fates(trust, TO_LMS) == {"too-old": 1, "miss": 2, "counts": 2}

    answers = ["OLD2025 new", "CONF not-for-esr", f"competence:{no_renewal} counts"]
    trust.run("mappings settle", "CONF", "not-for-esr", *WHY)
    (declined,) = trust.run("mappings preview")["declined"]
    assert "(CONF) is not for ESR. 1 person has a pass that ESR lacks" in declined
    assert "The draft has an answer" in trust.run_for_text("mappings show", "--trust", trust.vpd)
    settle(trust, *answers, f"competence:{SAFEGUARDING_2} does-not-count")
    trust.run_nights(2)
    assert [trust.lms.certified_on(trust.account(person), "RESUS") for person in (olive, rohan)] == [
        None,
        trust.ago(60),
    ]
    assert trust.lms.certified_on(trust.account(senior), "SGA") is None
    assert trust.esr.days(recent, FIRE) == [trust.ago(200)]
    assert (list_tasks(trust), list_misses(trust)) == ([], set())
    assert count_fates(trust, TO_ESR) == {"expired": 1, "local": 1, "in-esr": 1, "declared": 1}


def test_mappings_may_follow_an_edited_id_number(trust):
    brought, passed = trust.employ(), trust.employ()
    trust.run_nights()
    assign(trust, (brought, passed), "FIRE")
    trust.esr.add(brought, FIRE, trust.ago(100))
    trust.lms.complete(trust.account(passed), "FIRE", trust.ago(10))
    trust.run_nights(2)
    before = trust.lms.checksum(), trust.received_by_esr()
    trust.lms.change_idnumber("FIRE", "FS-01")
    trust.settings["mappings"][0]["certification"] = "FS-01"
    trust.run_nights(2)
    assert (list_tasks(trust), list_misses(trust)) == ([], set())
    assert (trust.lms.checksum(), trust.received_by_esr()) == before
    assert count_fates(trust, TO_LMS) == {"counts": 2}


def test_copy_with_another_name_is_one_question_although_its_learners_keep_the_original(trust):
    people = [trust.employ() for _ in range(4)]
    trust.run_nights()
    assign(trust, people, "FIRE", "RESUS")
    trust.run_nights()
    trust.lms.copy_certification("FIRE", "SS26", "Stay Safe 2026")
    trust.lms.add_certification("VALUES", name="Our Values")
    assign(trust, people, "SS26", "VALUES")
    trust.lms.complete(trust.account(people[0]), "SS26", trust.ago(1))
    trust.run_nights()
    assert "Our Values" not in get_only_task(trust)["text"]

    settle(trust, "SS26 replaces")
    trust.run_nights()
    assert trust.received_by_esr() == [("NEW", trust.ago(1))]


def test_combined_course_joins_the_training_of_a_returners_two_records(trust):
    trust.lms.add_certification("BASICS", 2, name="Induction")
    combined = [{"competence_id": key, "certification": "BASICS", "combined": True} for key in (FIRE, SAFEGUARDING)]
    trust.settings["mappings"] += combined
    leaver = trust.employ()
    trust.esr.add(leaver, FIRE, trust.ago(300))
    trust.run_nights()
    account = trust.lms.account(trust.account(leaver)).id
    trust.esr.terminate(leaver, trust.clock.today())
    trust.run_nights()
    returner = trust.esr.add_likely_duplicate(leaver)
    trust.esr.add(returner, SAFEGUARDING, trust.ago(10))
    trust.run_nights()
    assert trust.lms.certified_on(account, "BASICS") is None

    trust.run("people same", leaver, returner, *WHY)
    trust.run_nights(3)
    assert trust.lms.completions(account, "BASICS") == {trust.ago(300)}


def test_deleted_certifications_own_course_replaces_nothing_and_is_asked_about_only_for_a_new_pass(trust):
    trust.lms.rename("FIRE", "Fire Safety")
    *people, late = staff = [trust.employ() for _ in range(5)]
    trust.run_nights()
    assign(trust, staff, "RESUS")
    for person in people:
        trust.lms.complete_course(trust.account(person), "FIRE", trust.ago(20), "activity")
    trust.run_nights(2)
    trust.lms.delete("FIRE")
    trust.lms.run_whole_cron()
    trust.run_nights()
    assert get_only_task(trust)["text"] == "'Fire Safety' (FIRE) is mapped, but is no longer in the LMS."
    assert count_fates(trust, TO_ESR) == {"in-esr": 4}
    settle(trust, "FIRE ended")
    trust.run_nights()
    assert (list_tasks(trust), list_misses(trust)) == ([], set())

    trust.lms.pass_learning(trust.account(late), trust.lms.name_released_course(), trust.ago(1))
    trust.run_nights()
    task = get_only_task(trust)
    assert task["text"].startswith("'Fire Safety' was the course of 'Fire Safety' (FIRE)")
    assert (task["person_id"], "Moodle" in task["advice"]) == (late, False)
    assert "put it in a mapped certification" in task["advice"]


def test_ended_certification_that_is_made_again_is_one_question_and_nobody_repeats_it(trust):
    people = [trust.employ() for _ in range(3)]
    for person in people:
        trust.esr.add(person, FIRE, trust.ago(100))
    trust.run_nights()
    assign(trust, people, "FIRE", "RESUS")
    trust.run_nights()
    trust.lms.delete("FIRE")
    trust.run_nights()
    settle(trust, "FIRE ended")
    trust.run_nights()

    trust.lms.add_certification("FIRE", 2, name="Fire Safety")
    assign(trust, people, "FIRE")
    trust.run_nights()
    assert "is in use again after its mapping was ended" in get_only_task(trust)["text"]
    assert list_misses(trust) == {(person, TO_LMS, "FIRE", CAUSE) for person in people}

    settle(trust, "FIRE replaces")
    trust.run_nights(2)
    assert {trust.lms.certified_on(trust.account(person), "FIRE") for person in people} == {trust.ago(100)}
    assert (list_tasks(trust), list_misses(trust)) == ([], set())
