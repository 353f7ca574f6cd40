"""Account matching: link only if everything agrees, ask an operator if some of it does, never mislink."""

from random import Random

import pytest
from hypothesis import given
from hypothesis import strategies as st

from services.outbound.accounts.matching import Match, match_account, normalise_name
from shared.lms.account_settings import LinkSettings
from shared.lms.writer_port import AccountSearchCriteria, Candidate

BY_NI = LinkSettings(by="ni_number", ni_number_field="nino", birth_date_field="dob")
FERN = AccountSearchCriteria(
    "999-9000001", last_name="O'Placeholder", ni_number="QQ123456A", birth_date="1990-02-01",
    email="fern@trust.example", employee_number="29000001", username="fplaceholder",
)  # fmt: skip


def account(lms_id: str = "17", **overrides: str) -> Candidate:
    """Return an existing LMS account with Fern's details, unless overridden."""
    values = {
        "idnumber": "",
        "first": "Fern",
        "last": "O'Placeholder",
        "nino": "QQ123456A",
        "dob": "1990-02-01",
    } | overrides
    return Candidate(
        lms_id, values["idnumber"], values.get("username", f"user{lms_id}"), values["first"], values["last"],
        values.get("email", ""), fields={"nino": values["nino"], "dob": values["dob"]},
    )  # fmt: skip


def by_ni(*candidates: Candidate) -> Match:
    return match_account(FERN, "Fern", candidates, BY_NI)


def test_an_account_with_the_persons_key_is_theirs_whatever_else_it_says() -> None:
    other = account("17", idnumber="999-9000001", first="Someone", last="Else", nino="", dob="")
    assert by_ni(account("18"), other) == Match("link", "key", "17")


def test_ni_number_birth_date_and_last_name_that_agree_in_one_account_link_it() -> None:
    stranger = account("18", first="Rowan", last="Mockford", nino="QQ999999A", dob="1980-01-01")
    assert by_ni(account(), stranger) == Match("link", "all-agree", "17")


@pytest.mark.parametrize(
    "told",
    [{"nino": "qq 12 34 56 a"}, {"last": "o placeholder"}, {"last": "O\u2019PLACEHOLDER"}, {"first": "F."}],
)
def test_case_spaces_punctuation_and_first_names_are_ignored(told: dict[str, str]) -> None:
    assert by_ni(account(**told)).verdict == "link"


def test_accents_make_no_difference() -> None:
    assert normalise_name("Núñez-O'Brien") == normalise_name("NUNEZ OBRIEN")


@pytest.mark.parametrize(
    ("told", "reason"),
    [
        ({"last": "Mockford"}, "ni-number-agrees-alone"),
        ({"dob": "1990-01-02"}, "ni-number-agrees-alone"),
        ({"dob": ""}, "ni-number-agrees-alone"),
        ({"nino": "QQ123465A"}, "ni-number-differs"),
        ({"nino": ""}, "ni-number-missing"),
        ({"nino": "", "dob": ""}, "ni-number-missing"),
        ({"nino": "", "last": "Mockford"}, "ni-number-missing"),
    ],
)
def test_partial_match_is_referred_to_an_operator(told: dict[str, str], reason: str) -> None:
    assert by_ni(account(**told)) == Match("ask", reason, among=("17",))  # type: ignore[arg-type]


@pytest.mark.parametrize(
    "told",
    [
        {"first": "Rowan", "nino": "QQ654321A"},
        {"first": "Rowan", "last": "Mockford", "nino": ""},
        {"nino": "", "dob": "1985-05-05"},
        {"first": "Rowan", "nino": "", "dob": ""},
        {"nino": "QQ654321A", "dob": "1985-05-05"},
    ],
    ids=["a twin", "the same birthday", "a namesake", "the same family name", "another namesake"],
)
def test_account_of_a_different_person_is_not_a_candidate(told: dict[str, str]) -> None:
    assert by_ni(account(**told)) == Match("new", "no-candidate")


def test_two_accounts_that_agree_are_put_to_an_operator() -> None:
    assert by_ni(account("17"), account("18")) == Match("ask", "several-candidates", among=("17", "18"))


def test_one_account_that_agrees_and_one_that_may_are_put_to_an_operator() -> None:
    stranger = account("19", first="Rowan", last="Mockford", nino="QQ999999A", dob="1980-01-01")
    match = by_ni(account("17"), stranger, account("18", nino=""))
    assert match == Match("ask", "several-candidates", among=("17", "18"))


@pytest.mark.parametrize("key", ["999-9000002", "998-9000001", "1234-5"])
def test_an_account_that_the_bridge_gave_to_another_person_or_trust_is_never_taken_away(key: str) -> None:
    assert by_ni(account(idnumber=key)) == Match("new", "no-candidate")


def test_without_a_rule_nobody_is_linked() -> None:
    assert match_account(FERN, "Fern", [account()], LinkSettings()) == Match("new", "no-candidate")


@pytest.mark.parametrize(
    ("by", "told"),
    [
        ("email", {"email": "Fern@Trust.example"}),
        ("directory", {"username": "FPlaceholder"}),
        ("employee_number", {"idnumber": "29000001"}),
    ],
)
def test_other_keys_link_if_the_last_name_agrees_and_ask_otherwise(by: str, told: dict[str, str]) -> None:
    settings = LinkSettings.model_validate({"by": by})
    assert match_account(FERN, "Fern", [account(**told)], settings) == Match("link", "all-agree", "17")
    assert match_account(FERN, "Fern", [account(**told, last="Mockford")], settings).reason == "name-differs"
    assert match_account(FERN, "Fern", [account("17", **told), account("18", **told)], settings).verdict == "ask"
    assert match_account(FERN, "Fern", [account(idnumber="29000009")], settings) == Match("new", "no-candidate")


def test_employee_number_can_be_in_a_profile_field() -> None:
    settings = LinkSettings(by="employee_number", employee_number_field="esr")
    candidate = Candidate("17", "", "x", "Fern", "OPlaceholder", fields={"esr": "29000001"})
    assert match_account(FERN, "Fern", [candidate], settings).lms_id == "17"


@pytest.mark.parametrize("by", ["email", "directory", "employee_number"])
def test_blank_values_do_not_match_each_other(by: str) -> None:
    settings = LinkSettings.model_validate({"by": by})
    blank = AccountSearchCriteria("999-9000001", last_name="Placeholder")
    assert match_account(blank, "Fern", [Candidate("17", "", "", "Fern", "Placeholder")], settings).verdict == "new"


@given(st.lists(st.sampled_from(["QQ123456A", "QQ123465A", ""]), max_size=4), st.data())
def test_the_order_of_the_candidates_makes_no_difference(numbers: list[str], data: st.DataObject) -> None:
    candidates = [account(str(n), nino=number) for n, number in enumerate(numbers)]
    shuffled = data.draw(st.permutations(candidates))
    ours, theirs = by_ni(*candidates), by_ni(*shuffled)
    assert (ours.verdict, ours.lms_id) == (theirs.verdict, theirs.lms_id)


# Randomised bulk tests

FIRST = ("Fern", "Rowan", "Orla", "Zoe", "Tom", "Sian", "Ivo", "Nia")
LAST = ("Placeholder", "Mockford", "Sampleton", "Specimen", "Loosestrife", "Example")


def random_person(rng: Random) -> dict[str, str]:
    return {
        "first": rng.choice(FIRST),
        "last": rng.choice(LAST),
        "dob": f"19{rng.randrange(60, 64)}-{rng.randrange(1, 13):02}-{rng.randrange(1, 29):02}",
        "nino": f"QQ{rng.randrange(10**6):06}{rng.choice('ABCD')}",
    }


def twin(rng: Random, sibling: dict[str, str]) -> dict[str, str]:
    other = rng.choice([name for name in FIRST if name != sibling["first"]])
    return sibling | {"first": other, "nino": random_person(rng)["nino"]}


def mistype(rng: Random, details: dict[str, str]) -> dict[str, str]:
    """Return the details as someone might type them: with a typo, a former name or a missing value."""
    kind = rng.choice(["nothing", "nothing", "digit", "swap", "name", "married", "no-ni", "no-dob", "day"])
    nino, last, dob = details["nino"], details["last"], details["dob"]
    position = rng.randrange(2, 7)
    changes = {
        "nothing": {},
        "digit": {"nino": nino[:position] + str(rng.randrange(10)) + nino[position + 1 :]},
        "swap": {"nino": nino[:position] + nino[position + 1] + nino[position] + nino[position + 2 :]},
        "name": {"last": last[:1] + last[2:]},
        "married": {"last": rng.choice(LAST)},
        "no-ni": {"nino": ""},
        "no-dob": {"dob": ""},
        "day": {"dob": dob[:8] + f"{rng.randrange(1, 29):02}"},
    }
    return details | changes[kind]


@pytest.mark.system
def test_of_100_000_pairs_with_twins_errors_and_changed_names_none_is_linked_wrongly() -> None:
    rng = Random(2026)
    linked = 0
    for number in range(100_000):
        person = random_person(rng)
        owners = [person, twin(rng, person), random_person(rng), random_person(rng)]
        present = [owner for owner in owners if rng.random() < 0.7]
        owner_by_id = {str(n): owner for n, owner in enumerate(present)}
        typed = {lms_id: mistype(rng, owner) for lms_id, owner in owner_by_id.items()}
        candidates = [account(lms_id, **details) for lms_id, details in typed.items()]
        criteria = AccountSearchCriteria(
            f"999-{number}", last_name=person["last"], ni_number=person["nino"], birth_date=person["dob"]
        )
        match = match_account(criteria, person["first"], candidates, BY_NI)
        if match.verdict == "link":
            linked += 1
            assert owner_by_id[match.lms_id] is person
        if any(typed[lms_id] == person for lms_id, owner in owner_by_id.items() if owner is person):
            assert match.verdict != "new"
    assert linked > 15_000


def test_where_nobody_mistyped_anything_no_operator_is_asked() -> None:
    rng = Random(7)
    for number in range(10_000):
        person = random_person(rng)
        owners = [owner for owner in (person, twin(rng, person), random_person(rng)) if rng.random() < 0.7]
        candidates = [account(str(n), **owner) for n, owner in enumerate(owners)]
        criteria = AccountSearchCriteria(
            f"999-{number}", last_name=person["last"], ni_number=person["nino"], birth_date=person["dob"]
        )
        verdict = match_account(criteria, person["first"], candidates, BY_NI).verdict
        assert verdict == ("link" if any(owner is person for owner in owners) else "new")
