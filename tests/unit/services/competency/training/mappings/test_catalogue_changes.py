"""Which changes of a catalogue are asked about, and the mappings that each answer makes."""

from datetime import date

import pytest
from msgspec.structs import replace

from services.competency.training.coverage.presumption import Presumption
from services.competency.training.mappings.catalogue_changes.answers import find_entry
from services.competency.training.mappings.catalogue_changes.idnumbers import use_first_idnumbers
from services.competency.training.mappings.catalogue_changes.model import CatalogueMemory, Learners
from services.competency.training.mappings.catalogue_changes.views import OpenChanges
from shared.config.mappings import MappingRow, MappingSet
from shared.errors import DecisionError
from shared.events import UnmappableEntry
from tests.support.competency.catalogue_site import (
    CONFLICT,
    DEFINITIONS,
    FIRE,
    GASES,
    INFECTION,
    SAFEGUARDING,
    SAFEGUARDING_2,
    STAFF,
    Site,
    describe_rows,
)


@pytest.mark.parametrize(
    ("name", "predecessors", "competences"),
    [
        ("Fire Safety 2027", ("FIRE",), (FIRE,)),
        ("Fire Safety 2026 copy 1", ("FIRE",), (FIRE,)),
        ("NEW Fire Safety eLearning 27/28", ("FIRE",), (FIRE,)),
        ("Keeping Adults Safe (2027-28) v2", ("C0007",), (SAFEGUARDING,)),
        ("Copy of Medical Gases", ("GAS",), (GASES,)),
        ("Medical Gases Refresher", ("GAS",), (GASES,)),
        ("Safeguarding Adults", ("C0007",), (SAFEGUARDING,)),
        ("Fire Safety 2027 (Community Sites)", ("FIRE",), (FIRE,)),
        ("Fire Safety - Hospital", ("FIRE",), (FIRE,)),
        ("Safeguarding Adults L1 for Volunteers", ("C0007",), (SAFEGUARDING,)),
        ("Safeguarding Adults Level 2", (), (SAFEGUARDING_2,)),
        ("Fire Safety and Safeguarding Adults Level 2", ("FIRE",), (FIRE, SAFEGUARDING_2)),
        ("Conflict Resolution Certification", (), (CONFLICT,)),
        ("Infection Prevention and Control Level 2 and Fire Safety", ("FIRE",), (FIRE, INFECTION)),
        ("Fire Safety and Safeguarding Adults Level 1", ("C0007", "FIRE"), (FIRE, SAFEGUARDING)),
    ],
)
def test_name_that_esrs_subjects_explain_is_asked_about_before_anyone_has_the_course(name, predecessors, competences):
    site = Site()
    site.add("C0008", name)
    assert site.check() == [["C0008"]]
    entry = site.find("C0008")
    assert (entry.predecessors, entry.competence_ids, entry.is_doubtful) == (predecessors, competences, False)


@pytest.mark.parametrize(
    "name",
    [
        "Fire Warden",
        "Fire Safety (Wardens)",
        "Infection Control Link Nurse Forum",
        "Safeguarding Adults Level 1 Trainers",
        "Fire Alarm Panel Maintenance",
        "Falls Prevention",
        "Medical Devices",
        "Conflict of Interest",
        "2027",
    ],
)
@pytest.mark.parametrize("people", [(), range(2), range(10), STAFF])
def test_local_course_raises_nothing(name, people):
    site = Site()
    site.add("C0008", name, people)
    site.check()
    assert site.unsettled == []


def test_full_name_with_other_words_is_asked_about_but_makes_no_miss():
    site = Site()
    site.add("THEATRE", "Fire Safety in Theatres", range(5))
    assert (site.check(), site.find("THEATRE").is_doubtful) == ([["THEATRE"]], True)
    site.mappings = site.answer("THEATRE", "not-for-esr")
    site.add("THEATRE27", "Fire Safety in Theatres 2027", range(5))
    assert site.check() == []


def test_old_versions_and_hidden_copies_wait_until_someone_is_affected():
    site = Site(OLD="Fire Safety 2019")
    site.add("DRAFT", "Fire Safety 2027", is_hidden=True)
    assert (site.check(), [entry.key for entry in site.unsettled]) == ([], ["DRAFT", "OLD"])
    site.edit("DRAFT", name="Hand Hygiene Audit", is_hidden=False)
    assert (site.check(), [entry.key for entry in site.unsettled]) == ([], ["OLD"])


@pytest.mark.parametrize("closing", ["hide", "delete", "unassign"])
@pytest.mark.parametrize("days_ahead", [-20, 0, 20])
def test_successor_of_any_name_is_found_by_its_learners_in_any_order(closing, days_ahead):
    site = Site(PARKING="Car Parking")

    def close():
        if closing == "hide":
            site.edit("FIRE", is_hidden=True)
        else:
            site.unassign("FIRE")
        if closing == "delete":
            del site.listed["FIRE"]

    def launch():
        site.add("SAFE", "Staying Safe", STAFF)
        site.add("WARD", "Ward 9 Induction", range(3))

    first, second = (launch, close) if days_ahead > 0 else (close, launch)
    first()
    if days_ahead:
        site.check()
    second()
    expected = [["FIRE", "SAFE"]] if closing == "delete" else [["SAFE"]]
    assert site.check(abs(days_ahead) or 1) == site.check(90) == expected
    assert site.find("SAFE").retired == ("FIRE",)


def test_course_that_was_built_before_go_live_becomes_a_change_when_it_takes_over():
    site = Site(NEXT="Fire Safety 2027")
    site.learners["NEXT"] = Learners()
    assert site.check() == []
    site.learners["NEXT"] = Learners(list(STAFF), untrained=len(STAFF))
    site.unassign("FIRE")
    assert site.check() == [["NEXT"]]


def test_people_who_change_jobs_take_over_nothing():
    site = Site()
    site.unassign("GAS", range(4))
    site.add("DESK", "Working at a Desk", range(4))
    assert site.check() == []


def test_course_for_those_who_lack_a_subject_that_most_have_stands_in_for_it():
    site = Site()
    site.add("COMM", "Fire in the Community", range(40, 44))
    assert (site.check(), site.find("COMM").is_doubtful) == ([["COMM"]], False)


def test_unrelated_course_is_no_successor_while_a_namesake_is_or_after_the_answer():
    site = Site()
    site.add("FIRE27", "Fire Safety 2027", STAFF)
    site.add("PARK", "Car Parking", STAFF)
    site.edit("FIRE", is_hidden=True)
    assert site.check() == [["FIRE27"]]
    site.mappings = site.answer("FIRE27", "replaces")
    del site.listed["FIRE"]
    assert site.check() == []
    site.add("FIRE28", "Fire Safety 2028")
    assert (site.check(365), site.find("FIRE28").predecessors) == ([["FIRE28"]], ("FIRE27",))


def test_of_several_courses_that_take_the_same_people_the_more_telling_name_wins():
    site = Site()
    site.unassign("FIRE")
    for key, name in (("PARK", "Car Parking"), ("SAFE", "Ready for Work")):
        site.add(key, name, STAFF)
    assert (site.check(), [entry.is_doubtful for entry in site.unsettled]) == ([["PARK", "SAFE"]], [True, True])
    site.add("DAY", "Mandatory Core Skills Day", STAFF)
    assert (site.check(), site.find("DAY").is_doubtful) == ([["DAY"]], False)
    site.add("FIRE27", "Fire Safety 2027")
    assert site.check() == [["FIRE27"]]


def test_next_edition_of_a_local_course_takes_nothing_over_and_a_late_successor_still_does():
    site = Site(INSULIN="Insulin Awareness")
    site.edit("FIRE", is_hidden=True)
    site.add("INSULIN27", "Insulin Awareness 2027", STAFF)
    assert site.check() == []
    site.add("PARK", "Car Parking", STAFF)
    assert site.check() == [["PARK"]]
    site.add("SAFE", "Ready for Work", STAFF)
    assert site.check() == [["PARK", "SAFE"]]
    site.mappings = site.answer("PARK", "not-for-esr")
    assert (site.check(), site.find("SAFE").is_doubtful) == ([["SAFE"]], False)
    site.edit("FIRE", is_hidden=False)
    assert site.check() == []


def test_successor_follows_the_course_in_use_and_outlasts_one_that_has_ended():
    site = Site()
    site.add("SAFE", "Staying Safe")
    site.mappings = site.answer("SAFE", "replaces", "FIRE")
    site.add("SAFE", "Staying Safe", STAFF)
    site.unassign("FIRE")
    site.check()
    del site.listed["SAFE"]
    site.add("FIRE29", "Fire Safety 2029")
    assert site.check(400) == [["FIRE29", "SAFE"]]
    site.mappings = site.answer("SAFE", "ended")
    assert (FIRE, "to-lms", None, None) in describe_rows(site.answer("FIRE29", "replaces", "SAFE"), "FIRE29")


def test_id_number_of_a_mapped_course_that_has_gone_still_means_that_course():
    site = Site()
    del site.listed["FIRE"]
    site.edit("GAS", renamed_to="FIRE")
    assert (site.check(), site.memory.former_idnumbers) == ([["FIRE"]], {})


def test_deletion_asks_nothing_once_there_is_a_successor_and_holds_up_no_other_answer():
    site = Site()
    site.add("FIRE27", "Fire Safety 2027")
    del site.listed["GAS"]
    assert site.check() == [["FIRE27"], ["GAS"]]
    draft = site.answer("FIRE27", "replaces")
    site.mappings = site.answer("GAS", "ended", draft=draft)
    del site.listed["FIRE"]
    assert site.check() == []
    assert [row.certification for row in site.catalogue.certifications_for(DEFINITIONS[FIRE], site.day)] == ["FIRE27"]


def test_plugin_that_begins_to_list_other_courses_brings_no_changes():
    site = Site()
    site.memory = replace(site.memory, keys_by_id={})
    site.unmappable = [UnmappableEntry("programme", 1, "Fire Safety 2020")]
    assert site.check() == []
    site.unmappable.append(UnmappableEntry("programme", 2, "Fire Safety 2027"))
    assert site.check() == [["programme:2"]]
    with pytest.raises(DecisionError, match="A programme cannot be mapped"):
        site.answer("programme:2", "replaces")


def test_course_that_gives_its_id_number_to_a_copy_is_an_old_version():
    site = Site()
    site.unmappable = [UnmappableEntry("course", site.listed["FIRE"].id, "Fire Safety 2026")]
    site.edit("FIRE", id=99)
    assert (site.check(), [entry.key for entry in site.unsettled]) == ([], ["course:1"])


def test_copy_that_takes_an_id_number_has_a_night_to_get_its_learners():
    site = Site()
    site.add("SAFE", "Ready for Work", STAFF)
    site.check()
    site.edit("FIRE", id=99)
    site.unassign("FIRE")
    assert site.check() == site.check() == []
    assert site.check() == [["SAFE"]]


def test_old_course_that_keeps_its_learners_takes_over_the_task_of_the_copy_that_got_its_id_number():
    site = Site()
    site.unmappable = [UnmappableEntry("course", 99, "Fire Safety 2027")]
    site.check()
    site.unmappable = [UnmappableEntry("course", site.listed["FIRE"].id, "Fire Safety 2026")]
    site.edit("FIRE", id=99, name="Fire Safety 2027")
    site.unassign("FIRE")
    site.learners["course:1"] = Learners(list(STAFF), untrained=len(STAFF))
    assert site.check() == site.check() == [["course:1"]]
    (task,) = OpenChanges(site.catalogue, {}, {}, site.day).list_tasks()
    assert (task.subject, task.meaning) == (
        "course:99",
        "'Fire Safety 2026' is no longer mapped, because its ID number has gone to 'Fire Safety 2027' (FIRE)",
    )


def test_cleared_id_number_is_one_change():
    site = Site()
    site.unmappable = [UnmappableEntry("course", site.listed.pop("FIRE").id, "Fire Safety 2026")]
    assert site.check() == site.check() == [["FIRE", "course:1"]]


def test_without_a_list_only_id_numbers_and_days_tell():
    site = Site()
    site.listed, site.memory = None, CatalogueMemory()
    site.check()
    for key, day in {
        "FIRE-2027": "2026-09-05",
        "FIRE-2019": "2019-05-01",
        "C0008": "2026-09-05",
        "FIRE2": "2019-05-01",
    }.items():
        site.learners[key] = Learners(first_pass=day)
    assert (site.check(), [entry.key for entry in site.unsettled]) == (
        [["FIRE-2027"]],
        ["FIRE-2019", "FIRE-2027", "FIRE2"],
    )


def test_answers_leave_a_course_in_use_alone_and_can_be_changed():
    site = Site()
    site.add("FIRE27", "Fire Safety 2027", range(5))
    site.check()
    assert describe_rows(site.answer("FIRE27", "replaces"), "FIRE") == describe_rows(site.mappings, "FIRE")
    assert describe_rows(site.answer("FIRE27", "new"), "FIRE27") == [(FIRE, "to-esr", None, None)]
    site.unassign("FIRE")
    site.check()
    draft = site.answer("FIRE27", "replaces-retrain")
    assert describe_rows(draft, "FIRE") == [(FIRE, "to-esr", None, None), (FIRE, "to-lms", None, site.day)]
    assert describe_rows(draft, "FIRE27") == [(FIRE, "to-esr", None, None), (FIRE, "to-lms", site.day, None)]
    declined = site.answer("FIRE27", "not-for-esr", draft=draft)
    assert (set(declined.mappings), declined.not_for_esr) == (set(site.mappings.mappings), ("FIRE27",))
    assert site.answer("FIRE27", "replaces", draft=declined).not_for_esr == ()


def test_new_course_names_its_competence_as_the_other_mappings_do():
    site = Site()
    site.mappings = MappingSet(
        mappings=(MappingRow(competence=DEFINITIONS[FIRE].competence_name, certification="FIRE"),)
    )
    site.add("FIRE27", "Fire Safety 2027")
    site.check()
    site.mappings = site.answer("fire27", "new")
    assert [row.certification for row in site.catalogue.rows_for(DEFINITIONS[FIRE])] == ["FIRE", "FIRE27"]


def test_what_was_declined_or_is_known_only_from_passes_can_be_settled():
    site = Site()
    site.mappings = site.answer(f"competence:{SAFEGUARDING_2}", "does-not-count")
    assert site.answer(f"competence:{SAFEGUARDING_2}", "counts").not_for_lms == ()
    assert find_entry("GDPR", site.catalogue, site.day, reported=["GDPR"]).key == "GDPR"


def test_course_that_was_taken_for_local_can_be_settled_and_mistakes_are_refused():
    site = Site(BLOOD="Transfusion")
    settled = site.answer("BLOOD", "new", competence="3190002")
    assert (describe_rows(settled, "BLOOD"), settled.for_esr) == ([("3190002", "both", None, None)], (GASES, "3190002"))
    for arguments, options, message in (
        (("BLOOD", "new"), {}, "say which competence"),
        (("BLOOD", "new"), {"competence": "7"}, "ESR has no competence '7'"),
        (("BLOOD", "replaces"), {}, "say which mapped certification"),
        (("BLOOD", "replaces", "FIER"), {}, "Choose from: C0007, FIRE, GAS"),
        (("BLOOD", "not-for-esr", "FIRE"), {}, "takes no mapped certification"),
        (("BLOOD", "ended"), {}, "must be replaces or"),
        (("FIRE", "not-for-esr"), {}, "mapped already"),
        (("BLOD", "new"), {}, "has not reported"),
        ((f"competence:{SAFEGUARDING_2}", "counts", "FIRE"), {}, "can count for: C0007"),
    ):
        with pytest.raises(DecisionError, match=message):
            site.answer(*arguments, **options)


def test_mapping_may_name_any_id_number_that_a_certification_has_had():
    site = Site()
    for idnumber in ("FS", "FS-1"):
        site.edit("FIRE", renamed_to=idnumber)
        assert site.check() == []
    for idnumber in ("FIRE", "FS", "FS-1"):
        typed = MappingSet(mappings=(MappingRow(competence_id=FIRE, certification=idnumber),))
        assert use_first_idnumbers(typed, site.memory.former_idnumbers).mappings[0].certification == "FIRE"


def test_course_keeps_its_predecessor_if_its_new_id_number_is_reported_before_it_is_listed():
    site = Site()
    site.unmappable = [UnmappableEntry("course", 4, "Know Your Part")]
    site.learners["course:4"] = Learners(list(STAFF), untrained=len(STAFF))
    site.edit("FIRE", is_hidden=True)
    assert site.check() == [["course:4"]]
    site.learners["KYP"] = Learners(first_pass="2020-01-01")
    site.check(days=0)
    site.unmappable = []
    site.add("KYP", "Know Your Part")
    assert (site.check(), site.find("KYP").predecessors) == ([["KYP"]], ("FIRE",))


def test_second_successor_is_presumed_to_take_training_although_it_has_no_id_number():
    site = Site()
    site.add("FIRE27", "Fire Safety 2027", STAFF)
    site.check()
    site.mappings = site.answer("FIRE27", "replaces")
    site.unmappable = [UnmappableEntry("course", 9, "Fire Safety 2028")]
    assert site.check() == [["course:9"]]
    presumed = Presumption(site.catalogue, site.day).presume(["course:9"])
    assert "course:9" in [row.certification for row in presumed.certifications_for(DEFINITIONS[FIRE], site.day)]
    assert not presumed.is_hidden("course:9")


def test_courses_that_were_replaced_in_turn_while_in_use_can_all_be_deleted():
    site = Site()
    for key, name, replaced in (("FIRE27", "Fire Safety 2027", "FIRE"), ("FIRE28", "Fire Safety 2028", "FIRE27")):
        site.add(key, name, STAFF)
        site.check()
        site.mappings = site.answer(key, "replaces", replaced)
    del site.listed["FIRE"], site.listed["FIRE27"]
    assert site.check() == []


@pytest.mark.parametrize("name", ["Keeping Adults Safe 2027", "Safeguarding Adults Level 2"])
def test_course_that_gives_two_competences_has_a_successor(name):
    site = Site()
    second = MappingRow(competence_id=SAFEGUARDING_2, certification="C0007")
    site.mappings = site.mappings.model_copy(update={"mappings": (*site.mappings.mappings, second)})
    site.add("C0008", name)
    site.check()
    assert [row[0] for row in describe_rows(site.answer("C0008", "replaces"), "C0008")] == [
        SAFEGUARDING,
        SAFEGUARDING_2,
    ]


@pytest.mark.parametrize("people", [range(6), STAFF])
def test_old_local_course_is_not_taken_for_the_namesake_whose_learners_are_late(people):
    site = Site(PANEL="Fire Alarm Panels")
    site.learners["PANEL"] = Learners(list(people), untrained=len(people))
    site.edit("FIRE", is_hidden=True)
    site.add("FIRE27", "Fire Safety 2027")
    assert site.check() == [["FIRE27"]]


def test_course_with_a_partial_name_is_no_successor_once_a_namesake_has_its_learners():
    site = Site()
    site.edit("FIRE", is_hidden=True)
    site.add("PANEL", "Fire Alarm Panels", range(6))
    assert site.check() == [["PANEL"]]
    site.add("FIRE27", "Fire Safety 2027", STAFF)
    assert site.check() == [["FIRE27"]]


def test_old_local_course_does_not_stand_in_for_people_who_are_between_two_courses():
    site = Site(PANEL="Fire Alarm Panels")
    site.learners["PANEL"] = Learners(list(range(4)), first_pass="2020-01-01")
    site.unassign("FIRE", range(15))
    assert (site.check(), site.unsettled) == ([], [])


@pytest.mark.parametrize(
    ("name", "is_doubtful"),
    [
        ("Resuscitation Level 2 (Adult) 2027 (Community)", False),
        ("Adult BLS Certification (Community)", False),
        ("Keeping Adults Safe 2027 (Community)", False),
        ("Keeping Adults Safe - Ward 9", True),
    ],
)
def test_known_name_with_a_remark_is_asked_about_before_anyone_has_the_course(name, is_doubtful):
    site = Site()
    site.add("C0008", name)
    assert (site.check(), site.find("C0008").is_doubtful) == ([["C0008"]], is_doubtful)


@pytest.mark.parametrize("closing", ["hide", "unassign"])
@pytest.mark.parametrize("answer", ["replaces", "replaces-retrain"])
def test_course_that_was_called_new_is_asked_about_when_it_is_the_only_one_left(closing, answer):
    site = Site()
    site.add("FIRE27", "Fire Safety 2027", STAFF)
    site.add("THEATRE", "Fire Safety in Theatres", range(5))
    site.check()
    site.mappings = site.answer("THEATRE", "new", draft=site.answer("FIRE27", "new"))
    assert site.check() == []
    site.close("FIRE", closing)
    assert site.check() == site.check(90) == [["FIRE27"]]
    presumed = Presumption(site.catalogue, site.day).presume(["FIRE27"])
    assert "FIRE27" in [row.certification for row in presumed.certifications_for(DEFINITIONS[FIRE], site.day)]
    site.mappings = site.answer("FIRE27", answer)
    taken = [row.certification for row in site.catalogue.certifications_for(DEFINITIONS[FIRE], date(2026, 1, 1))]
    assert ("FIRE27" in taken, site.check()) == (answer == "replaces", [])


def test_return_to_the_old_course_is_asked_about_and_it_can_be_replaced_again():
    site = Site()
    site.add("FIRE27", "Fire Safety 2027", STAFF)
    site.edit("FIRE", is_hidden=True)
    site.check()
    site.mappings = site.answer("FIRE27", "replaces")
    assert site.check() == []
    site.edit("FIRE", is_hidden=False)
    site.edit("FIRE27", is_hidden=True)
    assert (site.check(days=30), site.find("FIRE").predecessors) == ([["FIRE"]], ("FIRE27",))
    site.mappings = site.answer("FIRE", "replaces")
    assert site.check() == []
    assert [row.certification for row in site.catalogue.certifications_for(DEFINITIONS[FIRE], site.day)] == ["FIRE"]
    site.add("FIRE28", "Fire Safety 2028")
    assert (site.check(days=100), site.find("FIRE28").predecessors) == ([["FIRE28"]], ("FIRE",))
    assert (FIRE, "to-lms", None, None) in describe_rows(site.answer("FIRE28", "replaces"), "FIRE28")


def test_change_keeps_its_name_when_a_course_gets_an_id_number_and_another_is_deleted():
    site = Site()
    site.unmappable = [UnmappableEntry("course", 4, "Fire Safety 2027")]
    site.check()
    site.unmappable = []
    site.add("NEW", "Fire Safety 2027")
    del site.listed["FIRE"]
    site.check()
    assert [entry.change for entry in site.unsettled] == ["course:4", "course:4"]


def test_course_that_waits_for_its_answer_gives_up_what_another_is_settled_for():
    site = Site()
    site.add("SAFE", "Staying Safe", STAFF)
    site.add("GAS2", "Cylinders")
    for key in ("FIRE", "GAS"):
        site.unassign(key)
    site.check()
    site.mappings = site.answer("GAS2", "replaces", "GAS")
    site.learners["GAS2"] = Learners(list(STAFF))
    assert (site.check(), site.find("SAFE").predecessors) == ([["SAFE"]], ("FIRE",))


def test_settled_successor_has_a_night_to_get_its_learners():
    site = Site()
    site.add("FIRE27", "Fire Safety 2027")
    site.add("PARK", "Car Parking", STAFF)
    site.check()
    site.mappings = site.answer("FIRE27", "replaces")
    site.edit("FIRE", is_hidden=True)
    assert site.check() == []


def test_old_course_whose_name_says_nothing_is_asked_about_but_makes_no_miss():
    site = Site(NUTRITION="Nutrition Awareness")
    site.learners["NUTRITION"] = Learners(list(STAFF), untrained=len(STAFF))
    site.check()
    site.edit("FIRE", is_hidden=True)
    assert (site.check(), site.find("NUTRITION").is_doubtful) == ([["NUTRITION"]], True)


def test_new_local_course_makes_no_miss_while_a_settled_successor_has_no_learners():
    site = Site()
    site.add("FIRE27", "Fire Safety 2027")
    site.add("PARK", "Car Parking", STAFF)
    site.check()
    site.unassign("FIRE", STAFF[::2])
    assert site.check() == [["FIRE27"]]
    site.mappings = site.answer("FIRE27", "replaces")
    assert (site.check(5), site.find("PARK").is_doubtful) == ([["PARK"]], True)


@pytest.mark.parametrize(("successors_people", "is_doubtful"), [(STAFF, True), (STAFF[6:], False)])
def test_partial_name_with_few_learners_makes_no_miss_if_they_have_another_successor(successors_people, is_doubtful):
    site = Site()
    site.edit("FIRE", is_hidden=True)
    site.add("SAFE", "Staying Safe", successors_people)
    site.check()
    site.add("PANEL", "Fire Alarm Panels", STAFF[:6])
    assert site.check() == [["PANEL", "SAFE"]]
    assert (site.find("PANEL").is_doubtful, site.find("SAFE").is_doubtful) == (is_doubtful, False)


def test_courses_that_are_deleted_together_are_one_change():
    site = Site(OLD="Fire Safety 2019")
    del site.listed["FIRE"], site.listed["GAS"]
    assert site.check() == site.check() == [["FIRE", "GAS"]]


def test_deleting_a_successor_revives_nothing_that_it_replaced():
    site = Site()
    site.add("FIRE27", "Fire Safety 2027", STAFF)
    site.check()
    site.mappings = site.answer("FIRE27", "replaces")
    del site.listed["FIRE"]
    assert site.check() == []
    del site.listed["FIRE27"]
    site.add("SAFE", "Staying Safe", STAFF)
    assert (site.check(days=20), site.find("SAFE").predecessors) == ([["FIRE27", "SAFE"]], ("FIRE27",))


@pytest.mark.parametrize(
    ("name", "people", "values", "original"),
    [
        ("Stay Safe 2026", STAFF, {}, "FIRE"),
        ("Ready for Work", STAFF, {}, "FIRE"),
        ("Ready for Work", STAFF, {"renewal": "", "content": "fire"}, "FIRE"),
        ("Stay Safe 2026", STAFF[:20], {"content": "fire"}, None),
        ("Stay Safe 2026", STAFF, {"active_period": "5 year"}, None),
        ("Our Values 2026", STAFF, {"active_period": "1 year"}, None),
        ("Fire Warden 2026", STAFF, {}, None),
        ("Our Values", STAFF, {"renewal": "", "content": "values"}, None),
    ],
)
def test_course_with_the_learners_of_a_mapped_one_is_asked_about_only_with_a_second_sign(
    name, people, values, original
):
    site = Site()
    site.edit("FIRE", content="fire")
    site.edit("C0007", active_period="3 year")
    site.edit("GAS", active_period="1 year")
    site.add("NEW", name, people)
    site.edit("NEW", **values)
    expected = [["NEW"]] if original else []
    assert site.check() == expected
    site.learners["NEW"] = Learners(list(STAFF[:10]), first_pass="2026-09-03")
    assert site.check(days=90) == expected
    assert [entry.predecessors for entry in site.unsettled] == [(original,)] * len(expected)
