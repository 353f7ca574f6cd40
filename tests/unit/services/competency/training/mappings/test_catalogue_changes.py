"""Which changes of a catalogue are asked about, and the mappings that each answer makes."""

from datetime import date, timedelta

import pytest
from msgspec.structs import replace

from sandbox.catalogue import COMPETENCES
from services.competency.training.coverage.presumption import Presumption
from services.competency.training.mappings.catalogue_changes.answers import Settlement, find_entry, settle_entry
from services.competency.training.mappings.catalogue_changes.comparison import Observation, compare_catalogue
from services.competency.training.mappings.catalogue_changes.idnumbers import use_first_idnumbers
from services.competency.training.mappings.catalogue_changes.model import CatalogueMemory, Learners
from services.competency.training.mappings.validation import validate_mappings
from services.competency.training.translation.catalogue import Catalogue, Definition
from shared.config.mappings import MappingRow, MappingSet
from shared.contracts.training.catalogue import EntryAnswer
from shared.errors import DecisionError
from shared.events import ListedCertification, UnmappableEntry

FIRE, SAFEGUARDING, SAFEGUARDING_2, CONFLICT, GASES = "3100001", "3100002", "3100016", "3100004", "3190001"
DEFINITIONS = {
    item.competence_id: Definition(
        competence_id=item.competence_id,
        competence_name=item.name.format(vpd="999"),
        date_from=date(2015, 1, 1),
        renewal_period_frequency=str(item.months),
        renewal_period_units="Month",
    )
    for item in COMPETENCES
}
MAPPED = {
    "FIRE": (FIRE, "Fire Safety 2026"),
    "C0007": (SAFEGUARDING, "Keeping Adults Safe"),
    "GAS": (GASES, "Medical Gases"),
}
STAFF = range(40)


class Site:
    """A catalogue that has been compared once, with everyone in each mapped course."""

    def __init__(self, **old_courses):
        rows = tuple(MappingRow(competence_id=key, certification=name) for name, (key, _) in MAPPED.items())
        self.mappings = MappingSet(mappings=rows, for_esr=(GASES,))
        self.listed, self.learners, self.unmappable, self.unsettled = {}, {}, [], []
        self.memory, self.day = CatalogueMemory(), date(2026, 9, 1)
        for key, (_, name) in MAPPED.items():
            self.add(key, name, STAFF, untrained=0)
        for key, name in old_courses.items():
            self.add(key, name, STAFF, untrained=0)
        self.check()

    @property
    def catalogue(self):
        return Catalogue(DEFINITIONS, self.mappings, self.listed, unsettled=self.unsettled)

    def add(self, key, name, people=(), *, untrained=None, is_hidden=False):
        self.listed[key] = ListedCertification(
            key, name, "completion", "2 year", "1 month", id=len(self.listed) + 1, is_hidden=is_hidden
        )
        self.learners[key] = Learners(list(people), untrained=len(people) if untrained is None else untrained)

    def edit(self, key, **values):
        self.listed[key] = replace(self.listed[key], **values)

    def unassign(self, key, people=STAFF):
        self.learners[key] = Learners([person for person in STAFF if person not in people], list(people))

    def check(self, days=1):
        """Return each change as the sorted keys of the entries that are asked about at once."""
        self.day += timedelta(days=days)
        observed = Observation(self.catalogue, self.unmappable, self.learners, self.day)
        self.unsettled, self.memory, _ = compare_catalogue(observed, self.memory)
        changes = {entry.change for entry in self.unsettled if entry.is_asked}
        return sorted([entry.key for entry in self.unsettled if entry.change == change] for change in changes)

    def find(self, key):
        return find_entry(key, self.catalogue, self.day)

    def answer(self, key, answer, *replaced, draft=None, competence=""):
        given = Settlement(EntryAnswer(answer), replaced, competence)
        settled = settle_entry(self.find(key), given, self.catalogue, draft or self.mappings, self.day)
        findings = validate_mappings(Catalogue(DEFINITIONS, settled, self.listed, unsettled=self.unsettled), self.day)
        assert [finding.message for finding in findings if finding.is_error] == []
        return settled


def describe_rows(mappings, key):
    return [
        (row.competence_id, row.direction, row.starts, row.until)
        for row in mappings.mappings
        if row.certification == key
    ]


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


def test_split_and_merger_are_each_one_change_and_unrelated_changes_are_two():
    site = Site()
    site.add("ACUTE", "Fire in Acute Wards", range(25))
    site.add("HOME", "Staying Safe in Homes", range(25, 40))
    site.unassign("FIRE")
    site.add("CONF", "Conflict Resolution")
    assert site.check() == [["ACUTE", "HOME"], ["CONF"]]
    merged = Site()
    merged.add("DAY", "Fire and Friends Day", STAFF)
    for key in ("FIRE", "GAS"):
        merged.unassign(key)
    assert (merged.check(), merged.find("DAY").predecessors) == ([["DAY"]], ("FIRE", "GAS"))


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
    for key, name in (("PARK", "Car Parking"), ("SAFE", "Staying Safe")):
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
    site.add("SAFE", "Staying Safe", STAFF)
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


@pytest.mark.parametrize("is_assigned_at_once", [True, False])
def test_each_part_of_a_combined_course_takes_over_its_own_subject(is_assigned_at_once):
    site = Site()
    site.add("DAY", "Induction Day", STAFF)
    for key in ("FIRE", "C0007"):
        site.unassign(key)
    site.check()
    site.mappings = site.answer("DAY", "replaces")
    site.check(days=100)

    site.edit("DAY", is_hidden=True)
    site.add("FIRE28", "Fire Safety 2028", STAFF)
    site.add("BASICS", "Back to Basics", STAFF if is_assigned_at_once else ())
    site.check()
    site.mappings = site.answer("FIRE28", "new")
    assert describe_rows(site.mappings, "FIRE28") == [(FIRE, "both", None, None)]
    site.check()
    site.learners["BASICS"] = Learners(list(STAFF), untrained=len(STAFF))
    assert (site.check(days=5), site.find("BASICS").competence_ids) == ([["BASICS"]], (SAFEGUARDING,))
    for answer in ("replaces", "new"):
        assert describe_rows(site.answer("BASICS", answer), "BASICS") == [(SAFEGUARDING, "both", None, None)]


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


def split_fire_by_staff(site):
    """The bridge then records everyone's training in both parts."""
    site.add("ACUTE", "Fire in Acute Wards", range(25))
    site.add("HOME", "Staying Safe in Homes", range(25, 40))
    site.unassign("FIRE")
    site.check()
    site.mappings = site.answer("HOME", "replaces", draft=site.answer("ACUTE", "replaces"))
    site.learners["ACUTE"] = site.learners["HOME"] = Learners(list(STAFF))
    assert site.check(days=100) == []


@pytest.mark.parametrize("part", ["ACUTE", "HOME"])
def test_one_part_of_a_split_is_not_the_successor_of_the_other(part):
    site = Site()
    split_fire_by_staff(site)
    site.edit(part, is_hidden=True)
    site.add("KYP", "Know Your Part", range(25, 40))
    assert (site.check(), site.find("KYP").predecessors) == ([["KYP"]], (part,))

    deleted = Site()
    split_fire_by_staff(deleted)
    del deleted.listed[part]
    assert deleted.check() == [[part]]


def test_courses_that_were_replaced_in_turn_while_in_use_can_all_be_deleted():
    site = Site()
    for key, name, replaced in (("FIRE27", "Fire Safety 2027", "FIRE"), ("FIRE28", "Fire Safety 2028", "FIRE27")):
        site.add(key, name, STAFF)
        site.check()
        site.mappings = site.answer(key, "replaces", replaced)
    del site.listed["FIRE"], site.listed["FIRE27"]
    assert site.check() == []
