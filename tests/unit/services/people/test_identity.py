"""Whether a changed entry in a trust's list is still the same person or someone else."""

import pytest

from services.people.duplicates.identity import is_another_person


def parse(text):
    return dict(zip(("first_name", "last_name", "email", "date_of_birth", "start"), text.split(","), strict=False))


@pytest.mark.parametrize(
    ("known", "new"),
    [
        ("Fern,Sampleton,fs@a.example", "Fern,Mockford,fm@a.example"),
        ("Robert,Sampleton,,,2025-01-06", "Bob,Sampleton,,,2025-01-06"),
        ("Katherine,Sampleton,katherine@a.example", "Kate,Sampleton,kate@a.example"),
        ("Sian,Sampelton", "Siân,Sampleton"),
        ("Sampleton,Fern", "Fern,Sampleton"),
        ("F,Sampleton", "Fern,Sampleton-Mockford"),
        ("Fern,Sampleton,,1990-01-15", "Fern,Sampleton,,1991-01-15"),
        ("Fern,Sampleton,,1990-01-15", "Rowan,Mockford,,1990-01-15"),
        ("Fern,Sampleton,f@a.example", "Rowan,Mockford,F@a.example"),
        ("Fern,Sampleton", ""),
    ],
)
def test_a_correction_or_a_change_of_name_is_the_same_person(known, new):
    assert not is_another_person(parse(known), parse(new), same_file=False)


@pytest.mark.parametrize(
    ("known", "new"),
    [
        ("Fern,Sampleton", "Rowan,Mockford"),
        ("Fern,Sampleton,,,2025-01-06", "Rowan,Sampleton,,,2026-03-02"),
        ("Fern,Sampleton,f@a.example", "Rowan,Sampleton,r@a.example"),
        ("Fern,Sampleton,home@a.example,1990-01-15", "Rowan,Sampleton,home@a.example,1962-05-01"),
        ("Fern,Sampleton,,1990-01-15", "Fern,Mockford,,1962-05-01"),
        ("Zoe,Hart,zh@a.example,,2025-01-06", "Zoe,Quinn,zq@a.example,2007-09-09,2026-03-02"),
        ("Ian,Peat,i@a.example,2004-06-06,2025-01-06", "Ian,Peat,i2@a.example,1975-07-07,2026-03-02"),
        ("Paula,Sampleton,,1990-01-15", "Paul,Sampleton,,1988-05-01"),
        ("Paula,Sampleton,home@a.example,,2025-01-06", "Paul,Sampleton,home@a.example,,2026-03-02"),
        ("Anna Maria,Sampleton,,2002-04-17,2025-01-06", "Anna Sofia,Sampleton,,2002-04-17,2026-03-02"),
    ],
)
def test_two_changed_details_are_another_person(known, new):
    assert is_another_person(parse(known), parse(new), same_file=False)


def test_within_one_file_one_different_name_is_enough_and_a_spelling_is_not():
    assert is_another_person(parse("Fern,Sampleton"), parse("Fern,Mockford"), same_file=True)
    assert not is_another_person(parse("Fern,Sampleton"), parse("Fern,Sampelton"), same_file=True)
    assert not is_another_person(parse("Fern,Łoś"), parse("Fern,Los"), same_file=True)
