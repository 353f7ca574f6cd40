"""How mappings decide achievements and completions: direction, dates, many-to-many and acceptance rules."""

from collections.abc import Mapping
from datetime import date
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from services.competency.training.translation.domain import Catalogue, Decision, Definition, PersonState, decide
from shared.config.mappings import mappings_from_json
from shared.facts import Fact, Version

Identity = tuple[str, str]

FIRE, NEWER, COOKING = "100", "101", "900"
NAMES = {
    FIRE: "NHS|CSTF|Fire Safety - 2 Years|",
    NEWER: "NHS|CSTF|Fire Safety - 1 Year|",
    COOKING: "999|LOCAL|Cooking|",
}
DAY = "2026-03-03"
EMPLOYEE = PersonState("employee", "2026-01-01")


def row(competence_id: str, certification: str, direction: str = "both", **overrides: Any) -> dict[str, Any]:
    return {"competence_id": competence_id, "certification": certification, "direction": direction, **overrides}


def make_catalogue(
    *rows: dict[str, Any], ended: Mapping[str, date] | None = None, names: Mapping[str, str] = NAMES, **overrides: Any
) -> Catalogue:
    known = {
        key: Definition(
            competence_id=key,
            competence_name=name,
            date_from=date(2020, 1, 1),
            date_to=(ended or {}).get(key),
        )
        for key, name in names.items()
    }
    return Catalogue(known, mappings_from_json({"mappings": rows, **overrides}))


def achievement(competence_id: str = FIRE, day: str = DAY, key: str = "7", **overrides: str) -> Fact:
    data = {
        "competency_element_id": key,
        "competency_type": "PERSONAL",
        "competency_name": NAMES[competence_id],
        "competence_id": competence_id,
        "person_id": "1",
        "date_from": day,
        **overrides,
    }
    return Fact("999", "competency_element", key, "", "1", Version("A.DAT", 1, 1), data)


def completion(certification: str = "FIRE", day: str = DAY) -> Fact:
    at = f"{day}T10:00:00"
    data = {
        "reference": "r",
        "user_idnumber": "999-1",
        "certification_idnumber": certification,
        "completed_at": at,
    }
    return Fact("999", "completion", f"999-1|{certification}|{at}", "", "1", Version("C.csv", 7, 1), data)


def run_decide(
    catalogue: Catalogue, *facts: Fact, known: PersonState = EMPLOYEE, before: Mapping[Identity, Decision] | None = None
) -> dict[Identity, Decision]:
    return decide(known, facts, catalogue, before or {})


def summarise(decisions: Mapping[Identity, Decision]) -> set[tuple[str, str, str]]:
    return {(decision.verdict, decision.competence_id, decision.certification) for decision in decisions.values()}


# Many-to-many mappings


def test_one_competence_maps_to_several_certifications() -> None:
    decisions = run_decide(make_catalogue(row(FIRE, "FIRE"), row(FIRE, "WARD")), achievement())
    assert summarise(decisions) == {("certification", FIRE, "FIRE"), ("certification", FIRE, "WARD")}
    assert set(decisions) == {("esr", "7"), ("esr", "7|WARD")}


def test_several_competences_map_to_one_certification_both_ways() -> None:
    both = make_catalogue(row(FIRE, "FIRE"), row(COOKING, "FIRE"), for_esr=[COOKING])
    decisions = run_decide(both, achievement(FIRE), achievement(COOKING, key="8"))
    assert summarise(decisions) == {("certification", FIRE, "FIRE"), ("certification", COOKING, "FIRE")}
    assert summarise(run_decide(both, completion())) == {("to_esr", FIRE, "FIRE"), ("to_esr", COOKING, "FIRE")}


def test_a_certification_keeps_its_key_when_others_come_and_go() -> None:
    first = run_decide(make_catalogue(row(FIRE, "FIRE")), achievement())
    two = run_decide(make_catalogue(row(FIRE, "WARD"), row(FIRE, "FIRE")), achievement(), before=first)
    assert {key: first.certification for (_, key), first in two.items()} == {"7": "FIRE", "7|WARD": "WARD"}
    left = run_decide(make_catalogue(row(FIRE, "WARD")), achievement(), before=two)
    assert {key: decision.certification for (_, key), decision in left.items()} == {"7": "", "7|WARD": "WARD"}
    assert (left["esr", "7"].verdict, left["esr", "7"].why) == ("older", "no_longer_mapped")
    other = run_decide(make_catalogue(row(FIRE, "WARD"), row(FIRE, "NEW")), achievement(), before=left)
    assert {key: decision.certification for (_, key), decision in other.items()} == {"7": "NEW", "7|WARD": "WARD"}


@pytest.mark.parametrize("steps", ["AB", "A AB", "A BA B", "A AB B BC", "- AB BA", "AB - BC"])
def test_an_achievement_has_one_item_of_evidence_however_its_certifications_change(steps):
    decisions = {}
    for names in steps.split():
        catalogue = make_catalogue(*(row(FIRE, name) for name in names.strip("-")), unassigned="evidence")
        decisions = run_decide(catalogue, achievement(), before=decisions)
        copies = [copy for decision in decisions.values() for copy in decision.provenance.copies]
        assert [(copy.certification, copy.day) for copy in copies] == [("", DAY)]
        evidence = [decision for decision in decisions.values() if decision.verdict == "evidence"]
        assert [decision.certification in names for decision in evidence] == [True]


def test_the_one_item_of_evidence_follows_a_corrected_date():
    catalogue = make_catalogue(row(FIRE, "A"), row(FIRE, "B"), unassigned="evidence")
    corrected = run_decide(catalogue, achievement(day="2026-03-02"), before=run_decide(catalogue, achievement()))
    (evidence,) = (decision for decision in corrected.values() if decision.provenance.copies)
    assert (evidence.verdict, evidence.achieved_on) == ("evidence", "2026-03-02")
    assert [copy.completed_on for copy in evidence.provenance.retired] == [DAY]


# Directions


def test_a_mapping_to_the_lms_only_sends_nothing_to_esr() -> None:
    only = make_catalogue(row(FIRE, "FIRE", "to-lms"))
    assert summarise(run_decide(only, achievement())) == {("certification", FIRE, "FIRE")}
    assert summarise(run_decide(only, completion())) == {("not_for_esr", "", "FIRE")}


def test_to_esr_only_mapping_records_achievements_as_evidence() -> None:
    only = make_catalogue(row(FIRE, "FIRE", "to-esr"))
    assert summarise(run_decide(only, achievement())) == {("evidence", FIRE, "")}
    assert summarise(run_decide(only, completion())) == {("to_esr", FIRE, "FIRE")}


def test_a_competence_neither_of_the_cstf_nor_on_the_trusts_list_is_not_sent_to_esr() -> None:
    assert summarise(run_decide(make_catalogue(row(COOKING, "COOK")), completion("COOK"))) == {
        ("not_for_esr", "", "COOK")
    }
    assert summarise(run_decide(make_catalogue(row(COOKING, "COOK")), achievement(COOKING))) == {
        ("certification", COOKING, "COOK")
    }


# Dates


@pytest.mark.parametrize(
    ("day", "verdicts"),
    [
        ("2026-02-28", {"evidence", "unmapped"}),
        ("2026-03-01", {"certification", "to_esr"}),
        ("2026-03-31", {"certification", "to_esr"}),
        ("2026-04-01", {"evidence", "unmapped"}),
    ],
)
def test_mapping_applies_from_its_first_day_to_its_last_inclusive(day: str, verdicts: set[str]) -> None:
    catalogue = make_catalogue(row(FIRE, "FIRE", **{"from": "2026-03-01", "until": "2026-03-31"}))
    facts = achievement(day=day), completion(day=day)
    assert {decision.verdict for fact in facts for decision in run_decide(catalogue, fact).values()} == verdicts


def test_ended_competence_is_not_sent_when_a_current_version_exists() -> None:
    ended = {FIRE: date(2026, 3, 2)}
    catalogue = make_catalogue(row(FIRE, "FIRE"), row(NEWER, "FIRE"), ended=ended)
    assert summarise(run_decide(catalogue, completion())) == {("to_esr", NEWER, "FIRE")}
    alone = make_catalogue(row(FIRE, "FIRE"), ended=ended)
    assert summarise(run_decide(alone, completion())) == {("to_esr", FIRE, "FIRE")}


def test_achievements_of_an_ended_version_go_on_counting_in_the_lms() -> None:
    catalogue = make_catalogue(row(FIRE, "FIRE", "to-lms"), row(NEWER, "FIRE"), ended={FIRE: date(2026, 3, 2)})
    assert summarise(run_decide(catalogue, achievement(day="2026-02-01"))) == {("certification", FIRE, "FIRE")}


# Acceptance rules


@pytest.mark.parametrize(
    ("known", "day", "written", "source"),
    [
        (EMPLOYEE, "2026-01-01", "", "own"),
        (EMPLOYEE, "2025-12-31", "2025-12-31T10:00:00", "brought_before_hire"),
        (EMPLOYEE, "2025-12-31", "", "brought_before_hire"),
        (EMPLOYEE, "2025-12-31", "2026-01-01T08:00:00", "brought_after_hire"),
        (PersonState("applicant"), "2025-12-31", "", "brought_before_hire"),
        (PersonState("employee"), "2025-12-31", "", "own"),
    ],
)
def test_learning_is_accepted_by_source(known: PersonState, day: str, written: str, source: str) -> None:
    for accepted_source in ("own", "brought_before_hire", "brought_after_hire"):
        catalogue = make_catalogue(row(FIRE, "FIRE"), accept=[{"sources": [accepted_source]}])
        (decision,) = run_decide(catalogue, achievement(day=day, last_update=written), known=known).values()
        assert (decision.verdict, decision.why) == (
            ("certification", "") if accepted_source == source else ("evidence", "not_accepted")
        )


@pytest.mark.parametrize(
    ("day", "accepted"), [("2025-01-01", True), ("2024-12-02", True), ("2024-12-01", False), ("2026-02-01", True)]
)
def test_learning_that_was_too_old_on_the_day_of_hire_is_evidence(day: str, accepted: bool) -> None:
    catalogue = make_catalogue(row(FIRE, "FIRE"), accept=[{"max_age_months": 12}])
    (decision,) = run_decide(catalogue, achievement(day=day)).values()
    assert (decision.verdict == "certification") is accepted


def test_first_matching_rule_applies_unless_the_mapping_has_its_own() -> None:
    rules = [{"subject": "fire_safety", "level": "2", "sources": []}, {"subject": "fire_safety", "sources": ["own"]}]
    everything_else: dict[str, Any] = {"sources": []}
    own, brought = achievement(day="2026-02-01"), achievement(day="2025-02-01")
    catalogue = make_catalogue(row(FIRE, "FIRE"), accept=[*rules, everything_else])
    assert summarise(run_decide(catalogue, own)) == {("certification", FIRE, "FIRE")}
    assert summarise(run_decide(catalogue, brought)) == {("evidence", FIRE, "")}
    with_own_rule = make_catalogue(
        row(FIRE, "FIRE", accept={"sources": ["brought_before_hire"]}), accept=[*rules, everything_else]
    )
    assert summarise(run_decide(with_own_rule, brought)) == {("certification", FIRE, "FIRE")}


def test_acceptance_rules_do_not_block_completions_for_esr() -> None:
    catalogue = make_catalogue(row(FIRE, "FIRE"), accept=[{"sources": []}])
    assert summarise(run_decide(catalogue, completion())) == {("to_esr", FIRE, "FIRE")}


# Changing the mappings later


def test_mapping_change_does_not_withdraw_sent_completions() -> None:
    sent = run_decide(make_catalogue(row(FIRE, "FIRE")), completion())
    for other in (make_catalogue(), make_catalogue(row(FIRE, "FIRE", "to-lms")), make_catalogue(row(FIRE, "OTHER"))):
        assert run_decide(other, completion(), before=sent) == sent
    added = run_decide(make_catalogue(row(COOKING, "FIRE"), for_esr=[COOKING]), completion(), before=sent)
    assert summarise(added) == {("to_esr", FIRE, "FIRE"), ("to_esr", COOKING, "FIRE")}


def test_sent_expiry_is_kept_when_its_mapping_ends() -> None:
    sent = run_decide(make_catalogue(row(FIRE, "FIRE", expiry="local", period="1 year")), completion())
    assert [decision.expires_on for decision in sent.values()] == ["2027-03-03"]
    for other in (make_catalogue(), make_catalogue(row(FIRE, "FIRE", "to-lms"))):
        assert run_decide(other, completion(), before=sent) == sent


def test_sent_completion_is_kept_when_esr_renames_the_competence() -> None:
    by_name = {"competence": NAMES[FIRE], "certification": "FIRE"}
    sent = run_decide(make_catalogue(by_name), completion())
    renamed = NAMES | {FIRE: "NHS|CSTF|Fire Safety - 2 Years (new)|"}
    for rows in ([by_name], [{"competence": renamed[FIRE], "certification": "FIRE"}]):
        decisions = run_decide(make_catalogue(*rows, names=renamed), completion(), before=sent)
        assert [(item.identity, item.verdict) for item in decisions.values()] == [(item, "to_esr") for item in sent]


def test_completion_before_a_new_version_starts_is_sent_as_the_old_one() -> None:
    new = Definition(competence_id=NEWER, competence_name=NAMES[FIRE], date_from=date(2026, 4, 1))
    old = Definition(
        competence_id=FIRE, competence_name=NAMES[FIRE], date_from=date(2020, 1, 1), date_to=date(2026, 3, 31)
    )
    both = {"mappings": [row(FIRE, "FIRE"), row(NEWER, "FIRE")]}
    by_name = {"mappings": [{"competence": NAMES[FIRE], "certification": "FIRE"}]}
    for config in (both, by_name):
        before = run_decide(Catalogue({FIRE: old}, mappings_from_json(config)), completion())
        now = Catalogue({FIRE: old, NEWER: new}, mappings_from_json(config))
        assert summarise(run_decide(now, completion())) == {("to_esr", FIRE, "FIRE")}
        sent = run_decide(now, completion(), before=before)
        assert {decision.competence_id for decision in sent.values() if decision.verdict == "to_esr"} == {FIRE}
        assert summarise(run_decide(now, completion(day="2026-04-02"))) == {("to_esr", NEWER, "FIRE")}


def send_as_ended_version() -> tuple[dict[Identity, Decision], str]:
    sent = run_decide(make_catalogue(row(FIRE, "FIRE"), ended={FIRE: date(2026, 3, 2)}), completion())
    ((_, key),) = sent
    return sent, key


MOVED = make_catalogue(row(NEWER, "FIRE"), ended={FIRE: date(2026, 3, 2)})


@pytest.mark.parametrize(
    ("refusal", "in_esr", "expected"),
    [("F1~1", [], NEWER), ("", [], FIRE), ("F1~1", [achievement(NEWER)], FIRE)],
    ids=["refused", "loaded or unconfirmed", "refused and entered by hand"],
)
def test_sent_completion_follows_its_mapping_only_if_esr_refused_it_and_lacks_it(
    refusal: str, in_esr: list[Fact], expected: str
) -> None:
    sent, key = send_as_ended_version()
    after = decide(EMPLOYEE, [completion(), *in_esr], MOVED, sent, refusals={key: refusal})
    assert {item.key: item.competence_id for item in after.values() if item.verdict == "to_esr"} == {key: expected}


def test_one_refusal_moves_a_completion_once() -> None:
    sent, key = send_as_ended_version()
    moved = decide(EMPLOYEE, [completion()], MOVED, sent, refusals={key: "F1~1"})
    assert decide(EMPLOYEE, [completion()], MOVED, moved, refusals={key: "F1~1"}) == moved
    undone = make_catalogue(row(FIRE, "FIRE"))
    for refusal, expected in (("F1~1", NEWER), ("F2~1", FIRE)):
        after = decide(EMPLOYEE, [completion()], undone, moved, refusals={key: refusal})
        assert summarise(after) == {("to_esr", expected, "FIRE")}


def test_moved_completion_follows_the_expiry_of_its_new_mapping() -> None:
    sent, key = send_as_ended_version()
    moved = decide(EMPLOYEE, [completion()], MOVED, sent, refusals={key: "F1~1"})
    local = make_catalogue(row(NEWER, "FIRE", expiry="local", period="3 years"))
    assert run_decide(local, completion(), before=moved)["lms", key].expires_on.startswith("2029")


def test_later_mapping_does_not_write_the_lms_own_completion_back() -> None:
    before = run_decide(make_catalogue(), achievement(), completion())
    assert {decision.verdict for decision in before.values()} == {"evidence", "unmapped"}
    after = run_decide(make_catalogue(row(FIRE, "FIRE")), achievement(), completion(), before=before)
    assert {decision.verdict for decision in after.values()} == {"mirror", "held_by_esr"}


ROWS = [row(c, x, d) for c in (FIRE, NEWER, COOKING) for x in ("FIRE", "COOK") for d in ("both", "to-lms", "to-esr")]
FACTS = [
    achievement(),
    achievement(COOKING, key="8"),
    achievement(NEWER, "2026-01-01", "9"),
    completion(),
    completion("COOK"),
]
versions = st.lists(st.sampled_from(ROWS), max_size=5).map(lambda rows: make_catalogue(*rows, for_esr=[COOKING]))
facts = st.lists(st.sampled_from(FACTS), unique_by=lambda fact: fact.identity)


@given(versions, facts, st.lists(versions, max_size=3))
def test_deciding_again_under_the_same_mappings_changes_nothing(
    last: Catalogue, facts: list[Fact], earlier: list[Catalogue]
) -> None:
    before: dict[Identity, Decision] = {}
    for catalogue in (*earlier, last):
        before = run_decide(catalogue, *facts, before=before)
    assert run_decide(last, *facts, before=before) == before


@given(versions, facts, versions)
def test_desired_lms_state_follows_the_last_mapping_version(
    last: Catalogue, facts: list[Fact], earlier: Catalogue
) -> None:
    def lms_contents(decisions: Mapping[Identity, Decision]) -> list[tuple[str, str]]:
        verdicts = ("certification", "mirror", "evidence")
        return sorted(
            (decision.competence_id, decision.certification)
            for decision in decisions.values()
            if decision.verdict in verdicts
        )

    fresh = run_decide(last, *facts)
    older = {
        (decision.competence_id, decision.certification) for decision in fresh.values() if decision.verdict == "older"
    }
    after_earlier = run_decide(last, *facts, before=run_decide(earlier, *facts))
    # What was published under an earlier version stays published, although a newer achievement now counts.
    assert [pair for pair in lms_contents(after_earlier) if pair not in older] == [
        pair for pair in lms_contents(fresh) if pair not in older
    ]
    assert set(lms_contents(after_earlier)) <= {*lms_contents(fresh), *older}


@given(st.lists(versions, min_size=2, max_size=4), facts)
def test_what_was_sent_to_esr_stays_sent_under_every_version(by: list[Catalogue], facts: list[Fact]) -> None:
    before: dict[Identity, Decision] = {}
    for version in by:
        after = run_decide(version, *facts, before=before)
        sent = {identity: decision for identity, decision in before.items() if decision.verdict == "to_esr"}
        assert {identity: after[identity].content for identity in sent} == {k: v.content for k, v in sent.items()}
        before = after


def test_a_competence_mapped_by_name_instead_of_by_id_is_not_sent_to_esr_again() -> None:
    by_id = run_decide(make_catalogue(row(FIRE, "FIRE")), completion())
    by_name = make_catalogue({"competence": NAMES[FIRE], "certification": "FIRE"})
    assert run_decide(by_name, completion(), before=by_id) == by_id
