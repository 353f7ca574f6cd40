"""Ranking people against a search text."""

import pytest

from services.people.search.matching import SearchIndex, build_entry, is_whole_name
from shared.events import Job, Person

PEOPLE = (
    Person("1", "employee", first_name="Siân", last_name="O'Brien", email="Sian.OBrien@trust.example",
           employee_number="00123", organisation_id="A",
           jobs=(Job("x", "123-2", organisation_id="B"),)),
    Person("2", "employee", first_name="Elizabeth", last_name="Testley-Jones", previous_last_name="Maidenly",
           preferred_name="Buffy", organisation_id="C"),
    Person("3", "applicant", first_name="Łukasz", last_name="De Sample", applicant_number="AP77"),
    Person("4", "leaver", first_name="Al", last_name="Morgan"),
    Person("5", "employee", first_name="Morgan", last_name="Abel"),
    Person("6", "employee", first_name="Zed", last_name="Morgan"),
    Person("7", "employee", first_name="Al", last_name="Morgen"),
    Person("8", "leaver", first_name="Sian", last_name="Oldname", same_as="1", employee_number="888",
           organisation_id="C"),
    Person("10", "employee", last_name="Bankjob", same_as="1", organisation_id="D"),
    Person("9", "out_of_scope", first_name="Una", last_name="Unsuccessful", applicant_number="AP99"),
)  # fmt: skip
INDEX = SearchIndex(map(build_entry, PEOPLE))


def find(text: str, organisations: set[str] | None = None) -> str:
    return " ".join(person_id for person_id, _ in INDEX.rank(INDEX.score_records(text), organisations))


@pytest.mark.parametrize(
    ("person_id", "texts"),
    [
        (
            "1",
            ["obrien", "O\u2019BRIEN", "o brien", "obrein", "Sian OBrien", "O'Brien, Siân", "s obrien", "Dr O'Brien"],
        ),
        ("1", ["sian.obrien@trust.example", "sian.obrein@trust.example", "sian.obrien@old.example", "sian.obrien"]),
        ("1", ["oldname", "sian"]),
        ("2", ["jones", "testley jones", "testleyjones", "maidenly", "buffy jones", "liz jones", "testl"]),
        ("3", ["lukasz", "desample", "de sample"]),
        ("", ["124", "sian jones", "unsuccessful", "%", "'", " ", "\0", "@", "x" * 200]),
    ],
)
def test_who_is_found(person_id: str, texts: list[str]) -> None:
    assert {text: find(text) for text in texts} == dict.fromkeys(texts, person_id)


def test_surnames_and_current_staff_come_first_and_other_spellings_last() -> None:
    assert find("morgan") == "6 4 5 7"


def test_any_current_assignment_puts_a_person_in_an_organisation() -> None:
    assert [find("oldname", keys) for keys in ({"A"}, {"B"}, {"D"}, {"C"}, set())] == ["1", "1", "1", "", ""]


def test_a_whole_name_has_all_of_a_first_and_a_last_name() -> None:
    whole = ["Elizabeth Testley-Jones", "testley jones, BUFFY", "Maidenly Elizabeth", "Mrs Elizabeth Testleyjones"]
    partial = ["Elizabeth Jones", "Testley Jones", "Liz Testley-Jones", "E Maidenly", "Elizabeth Ann Maidenly", ""]
    partial.append("Elizabeth Maidenly 123")
    assert [text for text in whole + partial if is_whole_name(text, PEOPLE[1])] == whole
