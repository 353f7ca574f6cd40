"""Records that could be misread: a repeated reference, other capitals, a mistyped year, two dates of achievement."""

from datetime import date

import pytest
from msgspec.structs import replace

from services.competency.training.translation.domain import Catalogue, PersonState, decide
from services.competency.training.translation.history import summarise_history
from services.competency.training.translation.holdings import compute_holdings
from shared.config.mappings import MappingSet
from shared.events import ListedCertification
from shared.facts import Version
from tests.support.competency.facts import FIRE, KNOWN, completion, element

TODAY = date(2026, 3, 10)
YEARLY = {FIRE: replace(KNOWN[FIRE], renewal_period_frequency="1", renewal_period_units="Year")}


def build_catalogue(*certifications, listed=None, **settings):
    rows = [{"competence_id": FIRE, "certification": name} for name in certifications]
    return Catalogue(YEARLY, MappingSet.model_validate({"mappings": rows} | settings), listed)


def row(day, file_no, name="FIRE", **fields):
    return replace(completion(name, f"{day}T00:00:00", **fields), version=Version(f"{file_no}.csv", file_no, 1))


class Person:
    """Stores facts and decisions as the service does."""

    def __init__(self, catalogue=None):
        self.catalogue, self.facts, self.stored, self.active = catalogue or build_catalogue("FIRE"), {}, {}, {}

    def receive(self, *facts, day=TODAY):
        self.facts |= {fact.key: fact for fact in facts}
        for _ in range(2):  # a second round must change nothing
            self.active = decide(PersonState("employee"), self.facts.values(), self.catalogue, self.stored, day)
            self.stored = {key: replace(item, verdict="removed") for key, item in self.stored.items()} | self.active
        return self

    @property
    def for_esr(self):
        return {item.key: item.achieved_on for item in self.active.values() if item.verdict == "to_esr"}

    @property
    def counted(self):
        return [(str(item.achieved_on), str(item.expires_on)) for item in compute_holdings(self.catalogue, self.active)]

    @property
    def conflicts(self):
        return [conflict.code for conflict in summarise_history(self.active.values()).conflicts]


# One reference


def test_each_later_file_corrects_the_date_under_the_same_key():
    person = Person().receive(row("2026-02-11", 1))
    (key,) = person.for_esr
    for file_no, day in enumerate(["2025-11-02", "2026-02-11", "2026-02-12", "2024-02-12"], start=2):
        assert person.receive(row(day, file_no)).for_esr == {key: day}
    assert person.counted == [("2024-02-12", "2025-02-12")]


@pytest.mark.parametrize(("first", "second"), [("C9", "c9"), ("00001", "1")])
def test_a_reference_in_other_capitals_or_without_its_zeros_is_the_same(first, second):
    person = Person().receive(row("2026-02-11", 1, reference=first)).receive(row("2025-11-02", 2, reference=second))
    assert list(person.for_esr.values()) == ["2025-11-02"]


def test_the_later_file_wins_in_any_order_of_arrival():
    first, second = row("2026-02-11", 1), row("2025-11-02", 2)
    for person in (Person().receive(first, second), Person().receive(second).receive(first)):
        assert list(person.for_esr.values()) == ["2025-11-02"]


@pytest.mark.parametrize(
    "second",
    [row("2026-02-11", 2), row("2025-03-01", 1), row("2025-03-01", 2, reference="other")],
    ids=["a renewal", "in the same file", "another reference"],
)
def test_a_second_completion_is_no_correction(second):
    assert len(Person().receive(row("2025-02-11", 1)).receive(second).for_esr) == 2


def test_completions_that_already_count_side_by_side_stay():
    person = Person().receive(row("2026-02-11", 1), row("2025-11-02", 1))
    assert len(person.receive(row("2025-11-02", 2)).for_esr) == 2


def test_withdrawing_a_corrected_completion_does_not_revive_its_first_date():
    person = Person().receive(row("2026-02-11", 1)).receive(row("2025-11-02", 2))
    assert (person.receive(row("2025-11-02", 3, withdrawn="yes")).for_esr, person.conflicts) == ({}, [])


# Capitals


def test_other_capitals_are_sent_counted_and_withdrawn():
    person = Person().receive(row("2026-02-09", 1, "fire"))
    assert (list(person.for_esr.values()), person.counted) == (["2026-02-09"], [("2026-02-09", "2027-02-09")])
    assert person.receive(row("2026-02-09", 2, "Fire", withdrawn="yes")).for_esr == {}


def test_other_capitals_follow_a_new_mapping_and_outlast_its_end():
    person = Person(build_catalogue()).receive(row("2026-02-09", 1, "fire"))
    person.catalogue = build_catalogue("FIRE")
    sent = person.receive().for_esr
    person.catalogue = build_catalogue()
    assert (len(sent), person.receive().for_esr) == (1, sent)


def test_capitals_that_fit_two_mappings_need_attention():
    person = Person(build_catalogue("FIRE", "Fire")).receive(row("2026-02-09", 1, "fire"))
    assert (person.for_esr, person.conflicts) == ({}, ["other-capitals"])


def test_a_certification_that_the_lms_lists_is_not_taken_for_another():
    listed = {name: ListedCertification(name, name, "", "", "") for name in ("FIRE", "fire")}
    person = Person(build_catalogue("FIRE", listed=listed)).receive(row("2026-02-09", 1, "fire"))
    assert (person.for_esr, person.conflicts) == ({}, [])


def test_an_unmapped_completion_takes_a_later_mapping_with_other_capitals():
    person = Person(build_catalogue()).receive(row("2026-02-09", 1, "fire"))
    person.catalogue = build_catalogue("FIRE")
    assert (len(person.receive().for_esr), person.conflicts) == (1, [])


# Years


@pytest.mark.parametrize(("expiry", "conflicts"), [("2072-02-09", ["impossible-date"]), ("2029-02-09", [])])
def test_an_expiry_many_years_beyond_the_period_needs_attention(expiry, conflicts):
    assert Person().receive(row("2026-02-09", 1, expires_on=expiry)).conflicts == conflicts


def test_an_achievement_far_in_the_future_needs_attention_until_its_day_is_near():
    person = Person().receive(element(day=date(2052, 6, 1)))
    assert (person.conflicts, person.active["esr", "12000001"].provenance.review_on) == (
        ["impossible-date"],
        "2052-05-01",
    )
    assert person.receive(day=date(2052, 5, 1)).conflicts == []


# Certification Date


@pytest.mark.parametrize(
    ("setting", "certified", "counted", "warnings", "conflicts"),
    [
        ("", "2025-06-01", "2025-06-01", 1, ["earlier-certification-date"]),
        ("date-from", "2025-06-01", "2026-03-03", 1, []),
        ("certification-date", "2025-06-01", "2025-06-01", 0, []),
        ("certification-date", "2026-03-04", "2026-03-03", 0, []),
        ("certification-date", "1951-01-01", "2026-03-03", 0, []),
        ("", "unknown", "2026-03-03", 0, []),
    ],
)
def test_an_earlier_certification_date_counts_or_is_reported(setting, certified, counted, warnings, conflicts):
    person = Person(build_catalogue("FIRE", dates={"achieved": setting})).receive(element(certification_date=certified))
    (decision,) = person.active.values()
    assert (decision.achieved_on, person.counted[0][0], person.conflicts) == (counted, counted, conflicts)
    assert sum(warning.startswith("RW21") for warning in decision.warnings) == warnings


def test_esrs_copy_of_a_completion_keeps_its_day_whatever_its_certification_date():
    person = Person(build_catalogue("FIRE", dates={"achieved": "certification-date"})).receive(row("2026-03-03", 1))
    assert person.receive(element(certification_date="2025-06-01")).active["esr", "12000001"].verdict == "mirror"
