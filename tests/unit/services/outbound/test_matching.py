"""Account matching: link only if everything agrees, ask an operator if some of it does, never mislink."""

from dataclasses import replace
from random import Random

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st

from bench.matching.population import SETTINGS as AUTO
from bench.matching.population import invent_population
from bench.matching.scoring import score_matches
from services.outbound.matching.evidence import compare
from services.outbound.matching.matcher import Claimant, match_people
from services.outbound.model.matches import Match
from shared.events import Person
from shared.formats.names import normalise_name
from shared.identity import Evidence, describe_person
from shared.lms.account_settings import LinkSettings
from shared.lms.writer_port import Candidate

BY_NI = LinkSettings(by="ni_number", ni_number_field="nino", birth_date_field="dob")
FERN = Person(
    "9000001", "employee", first_name="Fern", last_name="O'Placeholder", ni_number="QQ123456A", birth_date="1990-02-01",
    email="fern@trust.example", employee_number="29000001", hire_date="2020-01-06",
)  # fmt: skip
MODES = ["nothing", "auto", "ni_number", "employee_number", "email", "directory"]


def match_account(person: Person, candidates, settings: LinkSettings = AUTO, **changes) -> Match:
    claimant = Claimant("999-9000001", msgspec.structs.replace(person, **changes), "fplaceholder")
    return match_people([claimant], candidates, settings, {})[claimant.key]


def named(lms_id: str = "17", **overrides: str) -> Candidate:
    """Return an account with only Fern's names, unless overridden."""
    return account(lms_id, **({"nino": "", "dob": ""} | overrides))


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
    return match_account(FERN, candidates, BY_NI)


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


@pytest.mark.parametrize(
    ("name", "plain"),
    [
        ("Núñez-O'Brien", "NUNEZ OBRIEN"),
        ("Nun\u0303ez \u2605", "Nunez"),
        ("O\u02bcBrien", "O'Brien"),
        ("Łoś-Ærø", "Los Aero"),
        ("Ħili", "Hili"),
        ("Ɔpɔku", "Opoku"),
    ],
)
def test_accents_make_no_difference(name: str, plain: str) -> None:
    assert normalise_name(name) == normalise_name(plain)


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


def test_without_a_rule_a_likely_account_is_asked_about() -> None:
    assert match_account(FERN, [account()], LinkSettings()) == Match("ask", "likely-account", among=("17",))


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
    assert match_account(FERN, [account(**told)], settings) == Match("link", "all-agree", "17")
    assert match_account(FERN, [account(**told, last="Mockford")], settings).reason == "name-differs"
    assert match_account(FERN, [account("17", **told), account("18", **told)], settings).verdict == "ask"
    assert match_account(FERN, [account(idnumber="29000009")], settings).reason == "details-differ"


def test_employee_number_can_be_in_a_profile_field() -> None:
    settings = LinkSettings(by="employee_number", employee_number_field="esr")
    candidate = Candidate("17", "", "x", "Fern", "OPlaceholder", fields={"esr": "29000001"})
    assert match_account(FERN, [candidate], settings).lms_id == "17"


@pytest.mark.parametrize("by", ["email", "directory", "employee_number"])
def test_blank_values_do_not_match_each_other(by: str) -> None:
    settings = LinkSettings.model_validate({"by": by})
    blank = Claimant("999-1", Person("1", "employee", first_name="Rowan", last_name="Placeholder"))
    matches = match_people([blank], [Candidate("17", "", "", "Fern", "Placeholder")], settings, {})
    assert matches["999-1"].verdict == "new"


@given(st.lists(st.sampled_from(["QQ123456A", "QQ123465A", ""]), max_size=4), st.data())
def test_the_order_of_the_candidates_makes_no_difference(numbers: list[str], data: st.DataObject) -> None:
    candidates = [account(str(n), nino=number) for n, number in enumerate(numbers)]
    shuffled = data.draw(st.permutations(candidates))
    ours, theirs = by_ni(*candidates), by_ni(*shuffled)
    assert (ours.verdict, ours.lms_id) == (theirs.verdict, theirs.lms_id)


@pytest.mark.parametrize(
    "candidate",
    [
        named(idnumber="29000001-2"),
        named(idnumber="029000001.0"),
        named(username="rxx29000001"),
        replace(named(), fields={"payroll": " 29000001-12 "}),
        named(username="FERN@trust.example"),
        named(username="fplaceholder", last="O'Placehodler"),
        named(dob="01/02/1990"),
        named(nino="QQ123456", first="O'Placeholder", last="Fern"),
        named(idnumber="29000001", last="Mockford", dob="1990-02-01"),
        named(idnumber="29000001", dob="1970-01-01"),
    ],
)
def test_auto_links_on_any_identifier_wherever_it_is_stored(candidate) -> None:
    assert match_account(FERN, [candidate]) == Match("link", "all-agree", "17")


def test_previous_and_preferred_names_agree() -> None:
    candidate = named(first="Bunty", last="Mockford", email="fern@trust.example")
    assert match_account(FERN, [candidate]).reason == "name-differs"
    match = match_account(FERN, [candidate], preferred_name="Bunty", previous_last_name="Mockford")
    assert (match.verdict, match.evidence) == ("link", {"17": Evidence(("first_name", "previous_last_name", "email"))})


def test_managers_number_is_no_evidence() -> None:
    report = replace(named(first="Rowan", last="Mockford"), fields={"line_manager": "29000001"})
    assert match_account(FERN, [report]).verdict == "new"


def test_field_of_unrelated_numbers_contradicts_nothing() -> None:
    others = [named(str(n), first="Rowan", last="Mockford", idnumber=str(70_000_000 + n)) for n in range(20, 40)]
    assert match_account(FERN, [account(idnumber="70000001"), *others]).verdict == "link"


@pytest.mark.parametrize("by", MODES)
@pytest.mark.parametrize(
    "told", [{"dob": "1961-07-08"}, {"nino": "QQ654321A"}, {"username": "29000002", "idnumber": "old"}]
)
def test_contradiction_blocks_a_link_in_every_mode(by, told) -> None:
    agreeing = {"idnumber": "29000001", "email": "fern@trust.example", "username": "fplaceholder"}
    settings = AUTO.model_copy(update={"by": by})
    assert match_account(FERN, [account(**agreeing)], settings).verdict == ("ask" if by == "nothing" else "link")
    assert match_account(FERN, [account(**agreeing | told)], settings).verdict == "ask"


@pytest.mark.parametrize("by", MODES)
@pytest.mark.parametrize("told", [{}, {"first": "Fren"}, {"last": "Placeholder"}, {"first": "Dr F"}])
def test_names_alone_neither_link_nor_allow_a_new_account(by, told) -> None:
    assert match_account(FERN, [named(**told)], AUTO.model_copy(update={"by": by})).verdict == "ask"


def test_address_that_a_namesake_had_before_the_hire_does_not_link() -> None:
    match = match_account(FERN, [replace(named(email="fern@trust.example"), last_login="2017-05-01")])
    assert (match.reason, match.evidence["17"].differs) == ("details-differ", ("last_login",))


def test_unexplained_account_in_use_is_asked_about_for_established_staff_only() -> None:
    in_use = replace(named(first="Bunty"), last_login="2026-02-02")
    assert match_account(FERN, [in_use]).reason == "name-differs"
    assert match_account(FERN, [in_use], hire_date="2026-01-05").verdict == "new"


def test_twin_with_a_similar_name_is_not_linked() -> None:
    assert match_account(FERN, [named(first="Ferne", dob="1990-02-01")]).verdict == "ask"


HOUSEHOLD, COUPLE = "placeholders@home.example", "sam.and.sam@home.example"


@pytest.mark.parametrize(
    ("in_esr", "in_lms"),
    [
        ({"first_name": "Paul", "email": HOUSEHOLD}, {"first": "Paula", "email": HOUSEHOLD}),
        ({"first_name": "Sam", "email": HOUSEHOLD}, {"first": "Samantha", "email": HOUSEHOLD}),
        ({"first_name": "Sam", "email": COUPLE}, {"first": "Samantha", "email": COUPLE}),
        ({"middle_names": "Orla", "email": HOUSEHOLD}, {"first": "Orla", "email": HOUSEHOLD}),
        ({"email": HOUSEHOLD, "has_home_email": True}, {"email": HOUSEHOLD}),
        ({"first_name": "Anna Maria"}, {"first": "Anna Sofia", "dob": FERN.birth_date}),
        ({"first_name": "Anna", "middle_names": "Maria"}, {"first": "Anna Sofia", "dob": FERN.birth_date}),
        ({"first_name": "Anna Maria"}, {"first": "Anna", "dob": FERN.birth_date}),
        ({"middle_names": "Orla"}, {"first": "Orla", "dob": FERN.birth_date}),
        ({"first_name": "Paul"}, {"first": "Paula", "idnumber": FERN.employee_number}),
    ],
)
@pytest.mark.parametrize("by", ["auto", "email"])
def test_account_that_may_be_a_relatives_is_a_question(in_esr, in_lms, by) -> None:
    assert match_account(FERN, [named(**in_lms)], AUTO.model_copy(update={"by": by}), **in_esr).verdict == "ask"


@pytest.mark.parametrize(
    ("in_esr", "in_lms"),
    [
        ({"first_name": "Elizabeth"}, {"first": "Liz", "idnumber": FERN.employee_number}),
        ({"first_name": "Christopher"}, {"first": "Chris", "idnumber": FERN.employee_number}),
        ({"first_name": "Susan", "email": "susan.o@trust.example"}, {"first": "Sue", "email": "susan.o@trust.example"}),
        ({"first_name": "Anna", "middle_names": "Maria"}, {"first": "Anna M", "dob": FERN.birth_date}),
        ({"email": HOUSEHOLD, "has_home_email": True}, {"email": HOUSEHOLD, "dob": FERN.birth_date}),
        ({}, {"first": "Fren", "idnumber": FERN.employee_number, "email": FERN.email}),
        ({}, {"dob": "1990-02-02", "idnumber": FERN.employee_number, "email": FERN.email}),
    ],
)
def test_details_that_no_relative_shares_still_link(in_esr, in_lms) -> None:
    assert match_account(FERN, [named(**in_lms)], **in_esr).verdict == "link"


@pytest.mark.parametrize(("domain", "is_home"), [("Hotmail.co.uk", True), ("live.example", False)])
def test_address_at_a_public_provider_is_a_home_address_wherever_it_was_entered(domain, is_home) -> None:
    assert describe_person(Person("1", "non_staff", email=f"@{domain}")).has_home_email == is_home


@pytest.mark.parametrize(("lms_id", "verdict"), [("9", "ask"), ("21", "link")])
def test_address_does_not_link_an_unused_account_from_before_the_hire(lms_id, verdict) -> None:
    left_long_ago = replace(named("20", first="Rowan", last="Mockford"), last_login="2017-05-01")
    assert (
        match_account(FERN, [replace(named(lms_id, email=FERN.email), last_login=""), left_long_ago]).verdict == verdict
    )


def test_stale_account_with_the_identifier_is_not_preferred_to_the_one_in_use() -> None:
    stale, in_use = replace(account("17"), last_login="2021-01-04"), replace(named("18"), last_login="2026-02-02")
    assert match_account(FERN, [stale, in_use]) == Match("ask", "several-candidates", among=("17", "18"))


def test_account_with_a_childs_address_and_a_parents_number_is_asked_about_for_both() -> None:
    parent = msgspec.structs.replace(FERN, person_id="2", employee_number="29000002", email="")
    mixed = named(idnumber="29000002", email=FERN.email)
    matches = match_people([Claimant("999-1", FERN), Claimant("999-2", parent)], [mixed], AUTO, {})
    assert [match.verdict for match in matches.values()] == ["ask", "ask"]


def test_account_of_a_known_namesake_raises_no_question() -> None:
    namesake = Person("2", "employee", first_name="Fern", last_name="O'Placeholder", employee_number="29000002")
    claimants = [Claimant("999-1", FERN), Claimant("999-2", namesake)]
    matches = match_people(claimants, [named(idnumber="29000002")], AUTO, {})
    assert [match.verdict for match in matches.values()] == ["new", "link"]


@pytest.mark.parametrize(
    ("shared", "reason"),
    [
        ({}, "no-candidate"),
        ({"idnumber": FERN.employee_number}, "belongs-to-another"),
        ({"nino": FERN.ni_number}, "belongs-to-another"),
        ({"dob": FERN.birth_date}, "belongs-to-another"),
        ({"email": FERN.email}, "belongs-to-another"),
        ({"username": "fplaceholder"}, "belongs-to-another"),
    ],
)
def test_linked_account_is_asked_about_only_if_more_than_its_names_agree(shared, reason) -> None:
    starter = Claimant("999-1", FERN, "fplaceholder")
    assert match_people([starter], [named(**shared)], AUTO, {"17": "999-2"})["999-1"].reason == reason


def test_linked_account_is_found_among_hundreds_with_the_same_birth_date() -> None:
    numbers = [str(number) for number in range(100, 400)]
    others = [Claimant(f"999-{number}", Person(number, "employee", birth_date=FERN.birth_date)) for number in numbers]
    accounts = [named(number, first="Rowan", last="Mockford", dob=FERN.birth_date) for number in numbers]
    accounts.append(named(dob=FERN.birth_date))
    holders = {item.lms_id: f"999-{item.lms_id}" for item in accounts}
    match = match_people([*others, Claimant("999-1", FERN)], accounts, AUTO, holders)["999-1"]
    assert (match.reason, match.among) == ("belongs-to-another", ("17",))


def test_holder_keeps_a_claim_that_rests_on_names_alone() -> None:
    match = match_people([Claimant("999-1", FERN)], [named()], AUTO, {"17": "999-1"})["999-1"]
    assert (match.verdict, match.among) == ("ask", ("17",))


def test_invented_trust_meets_the_goal_in_any_order() -> None:
    population = invent_population(3_000, seed=7)
    matches = match_people(population.claimants, population.accounts, AUTO, {})
    score = score_matches(population, matches)
    assert (score.wrong_links, score.unasked_duplicates) == (0, 0)
    assert 0 < score.questions <= 0.03 * score.people
    assert match_people(population.claimants[::-1], population.accounts[::-1], AUTO, {}) == matches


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


def match_details(details: dict[str, str], candidates: list[Candidate]) -> Match:
    names = {"first_name": details["first"], "last_name": details["last"]}
    return match_account(FERN, candidates, BY_NI, ni_number=details["nino"], birth_date=details["dob"], **names)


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
def test_of_20_000_pairs_with_twins_errors_and_changed_names_none_is_linked_wrongly() -> None:
    rng = Random(2026)
    linked = 0
    for _ in range(20_000):
        person = random_person(rng)
        owners = [person, twin(rng, person), random_person(rng), random_person(rng)]
        present = [owner for owner in owners if rng.random() < 0.7]
        owner_by_id = {str(n): owner for n, owner in enumerate(present)}
        typed = {lms_id: mistype(rng, owner) for lms_id, owner in owner_by_id.items()}
        candidates = [account(lms_id, **details) for lms_id, details in typed.items()]
        match = match_details(person, candidates)
        if match.verdict == "link":
            linked += 1
            assert owner_by_id[match.lms_id] is person
        if any(typed[lms_id] == person for lms_id, owner in owner_by_id.items() if owner is person):
            assert match.verdict != "new"
    assert linked > 3_000


def test_where_nobody_mistyped_anything_no_operator_is_asked() -> None:
    rng = Random(7)
    for _ in range(2_000):
        person = random_person(rng)
        owners = [owner for owner in (person, twin(rng, person), random_person(rng)) if rng.random() < 0.7]
        candidates = [account(str(n), **owner) for n, owner in enumerate(owners)]
        verdict = match_details(person, candidates).verdict
        assert verdict == ("link" if any(owner is person for owner in owners) else "new")


def test_a_name_that_everyone_shares_is_not_compared_pair_by_pair(monkeypatch):
    size, comparisons = 1_000, 0

    def count(*details):
        nonlocal comparisons
        comparisons += 1
        assert comparisons < size * 50
        return compare(*details)

    monkeypatch.setattr("services.outbound.matching.matcher.compare", count)
    numbers = [str(21_000_000 + index) for index in range(size)]
    people = [Person(n, "employee", first_name="Fern", last_name="O'Placeholder", employee_number=n) for n in numbers]
    claimants = [Claimant(person.person_id, person) for person in people]
    matches = match_people(claimants, [named(number, idnumber=number) for number in numbers], AUTO, {})
    assert {key: match.lms_id for key, match in matches.items()} == {number: number for number in numbers}
