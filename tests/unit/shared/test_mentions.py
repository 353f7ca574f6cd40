"""What an erasure removes from typed text, and what it leaves."""

import pytest

from shared.platform.erasure.mentions import IS_NAMESAKE, Mentions

MYRTLE = {
    "first_name": "Myrtle",
    "middle_names": "Jane",
    "preferred_name": "Tilly",
    "last_name": "Mockley",
    "previous_last_name": "O'Müller-Sánchez",
    "office_email": "mm7@trust.example",
    "employee_number": "02770001",
    "applicant_number": "A5551234",
    "ni_number": "QQ987123C",
    "date_of_birth": "1971-05-07",
}
NAMESAKES = [
    {IS_NAMESAKE: "yes", "first_name": first, "last_name": last}
    for first, last in (("Sam", "Mockley"), ("Tilly", "Sample"), ("Ann", "Mockley-Smith"))
]


@pytest.mark.parametrize(
    "mention",
    [
        *("Myrtle Mockley", "MOCKLEY", "mockley", "Mockley, Myrtle", "Myrtle Jane Mockley", "Tilly Mockley", "Myrtle"),
        *("myrtle.mockley", "MyrtleMockley", "mmockley", "Mockleys", "Mockléy", "Mockle\u0301y", "myrtle_mockley"),
        *("O'Müller-Sánchez", "O\u2019Muller Sanchez", "OMueller", "sanchez", "MM7@Trust.example"),
        *("02770001", "2770001", "2770001-2", "0277 0001", "a5551234", "QQ987123C", "qq 98 71 23 c", "QQ-987123"),
        *("1971-05-07", "07/05/1971", "7.5.71", "7th of May 1971", "07-May-71", "May 7, 1971", "19710507"),
    ],
)
@pytest.mark.parametrize("sentence", ["{}", "for {}.", "{}'s request", "{}\u2019S", "(see {})", 'ticket "{}"/17'])
def test_a_mention_is_removed(sentence, mention):
    assert Mentions([MYRTLE, *NAMESAKES]).redact(sentence.format(mention)) == sentence.format("[erased]")


@pytest.mark.parametrize(
    "text",
    [
        *("Sam Mockley's exemption", "Mockley, Sam", "S. Mockley", "sam.mockley@trust.example", "Ann Mockley-Smith"),
        *(
            "Tilly Sample",
            "ask Tilly",
            "ask Jane",
            "Mockleyville",
            "127700012",
            "17/05/1971",
            "7 May 2026",
            "QQ987124C",
        ),
        "xmm7@trust.example",
    ],
)
def test_other_people_and_other_values_stay(text):
    assert Mentions([MYRTLE, *NAMESAKES]).redact(text) == text


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("May Ward asked in May", "[erased] asked in May"),
        ("Ward's request, for Ward, mrs ward", "[erased]'s request, for [erased], mrs [erased]"),
        ("Ward closed. Moved to Ward 7, as her ward may close", None),
    ],
)
def test_a_name_that_is_an_ordinary_word_is_removed_only_as_a_name(text, expected):
    assert Mentions([{"first_name": "May", "last_name": "Ward"}]).redact(text) == (expected or text)


def test_particles_and_short_forms_go_only_with_the_name():
    mentions = Mentions([{"first_name": "Elizabeth", "last_name": "van der Berg"}])
    assert mentions.redact("Liz Van Der Berg's van, said Liz") == "[erased]'s van, said Liz"
