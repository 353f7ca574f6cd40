"""Mapping validation, and the mappings proposed when ESR ends a competence and starts another."""

from datetime import date
from typing import Any

import pytest

from services.competency.training.mappings.rules import changed_rows
from services.competency.training.mappings.successors import propose_successors
from services.competency.training.mappings.validation import (
    MappingFinding,
    confirm_names,
    find_new_mismatches,
    validate_mappings,
)
from services.competency.training.translation.catalogue import Catalogue, Definition
from shared.config.mappings import MappingRow, MappingSet, mappings_from_json
from shared.events import ListedCertification

TODAY = date(2026, 3, 3)

FIRE, NEWER, SAFE, COOKING = "100", "101", "200", "900"


def definition(key: str, name: str, start: str = "2020-01-01", end: str = "") -> Definition:
    until = date.fromisoformat(end) if end else None
    return Definition(competence_id=key, competence_name=name, date_from=date.fromisoformat(start), date_to=until)


KNOWN = [
    definition(FIRE, "NHS|CSTF|Fire Safety - 2 Years|"),
    definition(SAFE, "NHS|CSTF|Safeguarding Adults - Level 1 - 3 Years|"),
    definition(COOKING, "999|LOCAL|Cooking|"),
]


def row(competence_id: str, certification: str, direction: str = "both", **overrides: Any) -> dict[str, Any]:
    return {"competence_id": competence_id, "certification": certification, "direction": direction, **overrides}


def catalogue(
    *rows: dict[str, Any],
    known: list[Definition] = KNOWN,
    listed: list[ListedCertification] | None = None,
    **overrides: Any,
) -> Catalogue:
    lms = None if listed is None else {item.idnumber: item for item in listed}
    return Catalogue(
        {item.competence_id: item for item in known}, mappings_from_json({"mappings": rows, **overrides}), lms
    )


def findings_for(*rows: dict[str, Any], **overrides: Any) -> list[tuple[str, tuple[int, ...]]]:
    return [(str(finding.code), finding.rows) for finding in validate_mappings(catalogue(*rows, **overrides), TODAY)]


COVERED = (row(FIRE, "FIRE"), row(SAFE, "SGA"))


def certification(idnumber: str, name: str) -> ListedCertification:
    return ListedCertification(idnumber=idnumber, name=name, renewal="", active_period="", window_period="")


@pytest.mark.parametrize(
    ("competence", "idnumber", "name", "differs"),
    [
        ("NHS|CSTF|Fire Safety - 2 Years|", "C17", "Information Governance", True),
        ("NHS|CSTF|Fire Safety - 2 Years|", "IG-1Y", "", True),
        ("NHS|CSTF|Safeguarding Adults - Level 1 - 3 Years|", "C17", "Safeguarding Children 1", True),
        ("999|LOCAL|Fire Warden|", "IG-1Y", "", True),
        ("NHS|CSTF|Fire Safety - 2 Years|", "IG-1Y", "Fire safety", False),
        ("NHS|CSTF|Fire Safety - 2 Years|", "C17", "Fire and information governance day", False),
        ("NHS|CSTF|Fire Safety - 2 Years|", "C17", "Induction day", False),
        ("NHS|CSTF|Infection Prevention and Control - Level 1|", "C17", "Infection prevention", False),
        ("999|LOCAL|Cooking|", "FIRE", "", False),
    ],
)
def test_subjects_differ_only_if_both_names_reveal_them(
    competence: str, idnumber: str, name: str, differs: bool
) -> None:
    found = findings_for(
        row("1", idnumber), known=[definition("1", competence)], listed=[certification(idnumber, name)]
    )
    assert (("MW10", (1,)) in found) is differs


@pytest.mark.parametrize(
    ("title", "idnumber", "name", "differs"),
    [
        ("Safeguarding Adults - Level 3 - 3 Years", "SGA-L1-3Y", "", True),
        ("Safeguarding Adults - Level 3 - 3 Years", "SGA1", "Safeguarding adults", True),
        ("Safeguarding Adults - Level 3 - 3 Years", "C17", "Safeguarding Level 1 - 3 yearly", True),
        ("Safeguarding Adults - Level 2 - 3 Years", "C17", "Safeguarding Adults Level 1 - 2026", True),
        ("Safeguarding Adults - Level 1 - 3 Years", "C17", "Safeguarding Adults 3", True),
        ("Moving and Handling - Level 2 - 2 Years", "C17", "Level 1 Moving and Handling", True),
        ("Preventing Radicalisation - Prevent Awareness - Levels 3, 4 & 5", "PREVENT-BASIC", "", True),
        ("Resuscitation - Level 2 - Paediatric Basic Life Support", "C17", "Adult BLS", True),
        ("Resuscitation - Level 3 - Adult Immediate Life Support", "BLS", "", True),
        ("Resuscitation - Level 2 - Adult Basic Life Support", "C17", "Adult and paediatric life support", False),
        ("Safeguarding Adults - Level 2 - 3 Years", "SGA1", "Safeguarding Adults Level 1 and Level 2", False),
        ("Safeguarding Adults - Level 2 - 3 Years", "SGA-3Y", "Safeguarding Adults part 1", False),
        ("Safeguarding Children (Version 2) - Level 3", "COURSE1", "", False),
        ("Preventing Radicalisation - Prevent Awareness - Levels 3, 4 & 5", "C17", "Prevent awareness", False),
        ("Fire Safety - 2 Years", "FIRE3", "", False),
    ],
)
def test_levels_and_topics_differ_only_if_both_names_state_them(
    title: str, idnumber: str, name: str, differs: bool
) -> None:
    known = [definition("1", f"NHS|CSTF|{title}|")]
    found = findings_for(row("1", idnumber), known=known, listed=[certification(idnumber, name)])
    assert (("MW11", (1,)) in found) is differs


@pytest.mark.parametrize(
    ("draft", "needs_confirmation"),
    [
        (row(FIRE, "IG", "to-lms", until="2026-12-31"), False),
        (row(FIRE, "IG", "to-lms", until="2026-06-30"), False),
        (row(NEWER, "IG", "to-lms", until="2026-12-31"), False),
        (row(FIRE, "IG", "to-lms"), True),
        (row(FIRE, "IG", "both", until="2026-12-31"), True),
        (row(FIRE, "SGA", "to-lms", until="2026-12-31"), True),
        (row(SAFE, "IG", "to-lms", until="2026-12-31"), True),
    ],
)
def test_an_active_mismatch_needs_confirmation_only_if_it_widens(
    draft: dict[str, Any], needs_confirmation: bool
) -> None:
    active = catalogue(row(FIRE, "IG", "to-lms", until="2026-12-31")).mapping_set
    known = [*KNOWN, definition(NEWER, "NHS|CSTF|Fire Safety - 1 Year|", "2026-01-01")]
    edited = catalogue(draft, known=known)
    assert bool(find_new_mismatches(edited, active)) is needs_confirmation
    confirmed = confirm_names(edited.with_mappings(active))
    assert confirm_names(edited, confirmed).mappings[0].confirmed is not needs_confirmation


def test_mappings_that_cover_every_subject_have_no_findings() -> None:
    assert findings_for(*COVERED) == []


def listed(name: str, active: str = "2 year") -> ListedCertification:
    return ListedCertification(name, name, "expiry", active, "3 month")


def test_mappings_are_compared_with_the_certifications_that_the_lms_lists() -> None:
    assert findings_for(*COVERED, listed=[listed("FIRE"), listed("SGA")]) == []
    assert findings_for(*COVERED, listed=[listed("FIRE")]) == [("ME06", (2,))]
    assert findings_for(*COVERED, listed=[listed("FIRE"), listed("SGA", active="")]) == [("MW07", (2,))]
    yearly = [{"certification": "FIRE", "method": "expiry", "active": "1 year", "window": "3 months"}]
    assert findings_for(*COVERED, listed=[listed("FIRE"), listed("SGA")], renewals=yearly) == [("MW06", (1,))]


def test_lms_without_renewals_is_checked_only_for_to_lms_mappings() -> None:
    rated = [ListedCertification("FIRE", "Fire", "", "", ""), ListedCertification("SGA", "Adults", "", "", "")]
    assert findings_for(*COVERED, listed=rated) == []
    assert findings_for(*COVERED, row(SAFE, "COURSE", "to-esr"), listed=rated) == []
    assert findings_for(*COVERED, row(SAFE, "COURSE", "to-lms"), listed=rated) == [("ME06", (3,))]


def test_removed_certification_is_allowed_in_ended_mappings() -> None:
    ended = row(SAFE, "OLD", "to-lms", until="2026-03-02")
    assert findings_for(*COVERED, ended, listed=[listed("FIRE"), listed("SGA")]) == [("MW05", (3,))]
    assert findings_for(*COVERED, ended | {"until": "2026-03-03"}, listed=[listed("FIRE"), listed("SGA")]) == [
        ("ME06", (3,))
    ]


def test_renewals_come_from_the_mappings_or_else_from_the_lms() -> None:
    yearly = [{"certification": "FIRE", "method": "completion", "active": "1 year", "window": "3 months"}]
    known = catalogue(*COVERED, listed=[listed("FIRE"), listed("SGA")], renewals=yearly)
    assert [str(known.renewal_for(name).method) for name in ("FIRE", "SGA")] == ["completion", "expiry"]
    assert known.renewal_for("MOVING") is None


def test_an_id_that_esr_never_sent_is_an_error() -> None:
    assert findings_for(*COVERED, row("777", "X"))[0] == ("ME01", (3,))


def test_the_same_mapping_twice_at_the_same_time_is_an_error() -> None:
    assert ("ME02", (1, 3)) in findings_for(*COVERED, row(FIRE, "FIRE", "to-lms"))


def test_the_same_mapping_by_id_and_by_name_is_an_error() -> None:
    by_name = {"competence": KNOWN[0].competence_name, "certification": "FIRE"}
    assert ("ME02", (1, 3)) in findings_for(*COVERED, by_name)


def test_the_same_mapping_one_time_after_the_other_is_fine() -> None:
    first, then = row(FIRE, "FIRE", until="2026-01-31"), row(FIRE, "FIRE", **{"from": "2026-02-01"})
    assert findings_for(first, then, row(SAFE, "SGA")) == []
    assert ("ME02", (1, 2)) in findings_for(row(FIRE, "FIRE", until="2026-02-01"), then, row(SAFE, "SGA"))


def test_the_same_mapping_in_different_directions_is_fine() -> None:
    assert findings_for(row(FIRE, "FIRE", "to-lms"), row(FIRE, "FIRE", "to-esr"), row(SAFE, "SGA")) == []


def test_one_to_many_and_many_to_one_are_not_cycles() -> None:
    assert findings_for(*COVERED, row(FIRE, "FIRE-WARD")) == []
    assert findings_for(row(FIRE, "BOTH"), row(SAFE, "BOTH")) == [("MW08", (1, 2))]


def test_mapping_cycle_is_an_error() -> None:
    rows = (row(FIRE, "A", "to-lms"), row(SAFE, "A", "to-esr"), row(SAFE, "B", "to-lms"), row(FIRE, "B", "to-esr"))
    assert ("ME03", (1, 2, 3, 4)) in findings_for(*rows)
    assert "ME03" not in [code for code, _ in findings_for(*rows[:3])]


VERSIONS = [*KNOWN, definition(NEWER, "NHS|CSTF|Fire Safety - 1 Year|", "2026-04-01")]


def test_one_completion_sent_as_two_current_versions_is_an_error() -> None:
    both = (*COVERED, row(NEWER, "FIRE"))
    assert findings_for(*both, known=VERSIONS) == [("ME04", (1, 3))]
    older = definition(FIRE, KNOWN[0].competence_name, end="2026-03-31")
    later = row(NEWER, "FIRE", **{"from": "2026-04-01"})
    assert findings_for(*COVERED, later, known=[older, *VERSIONS[1:]]) == []


def test_a_certification_that_goes_back_as_something_else_is_an_error() -> None:
    assert ("ME05", (1, 2)) in findings_for(row(FIRE, "X", "to-lms"), row(SAFE, "X", "to-esr"))


def test_subjects_without_a_mapping_are_warned_of_for_each_direction() -> None:
    assert findings_for(row(FIRE, "FIRE")) == [("MW01", ()), ("MW02", ())]
    assert findings_for(row(FIRE, "FIRE"), row(SAFE, "SGA", "to-lms")) == [("MW02", ())]


def test_expired_mapping_covers_nothing() -> None:
    assert ("MW02", ()) in findings_for(row(FIRE, "FIRE", until="2026-03-02"), row(SAFE, "SGA"))


def test_local_competence_gets_a_warning_whether_or_not_it_is_sent() -> None:
    assert findings_for(*COVERED, row(COOKING, "COOK")) == [("MW03", (3,))]
    assert findings_for(*COVERED, row(COOKING, "COOK"), for_esr=[COOKING]) == [("MW09", (3,))]
    assert findings_for(*COVERED, row(COOKING, "COOK"), for_esr=["999|LOCAL|Cooking|"]) == [("MW09", (3,))]
    assert findings_for(*COVERED, row(COOKING, "COOK", "to-lms")) == []


def test_errors_come_first_and_each_finding_says_what_to_do() -> None:
    findings = [finding.describe().to_json() for finding in validate_mappings(catalogue(row("777", "X")), TODAY)]
    assert [finding["level"] for finding in findings] == ["error", "warning", "warning", "warning", "warning"]
    assert all(finding["sentence"].endswith(".") for finding in findings)


# New versions


ENDED = [definition(FIRE, KNOWN[0].competence_name, end="2026-03-31"), *VERSIONS[1:]]


def propose(
    *rows: dict[str, Any], known: list[Definition] = ENDED, **overrides: Any
) -> tuple[tuple[MappingRow, ...], str]:
    content, why = propose_successors(catalogue(*rows, known=known, **overrides))
    return content.mappings, why


def test_a_successor_is_proposed_when_esr_ends_a_definition_and_starts_another() -> None:
    rows, why = propose(*COVERED)
    summary = [
        (mapping.competence_id, mapping.certification, mapping.direction, str(mapping.starts), str(mapping.until))
        for mapping in rows
    ]
    assert summary == [
        (FIRE, "FIRE", "to-lms", "None", "None"),
        (FIRE, "FIRE", "to-esr", "None", "2026-03-31"),
        (NEWER, "FIRE", "both", "2026-04-01", "None"),
        (SAFE, "SGA", "both", "None", "None"),
    ]
    assert why == "ESR ended 100 and started 101"


def test_proposed_mappings_are_valid_and_need_no_further_proposal() -> None:
    content, _ = propose_successors(catalogue(*COVERED, known=ENDED))
    after = Catalogue({known.competence_id: known for known in ENDED}, content)
    assert validate_mappings(after, TODAY) == []
    assert propose_successors(after)[1] == ""


def test_a_successor_that_is_not_mapped_yet_is_warned_of() -> None:
    assert "MW04" in [code for code, _ in findings_for(*COVERED, known=ENDED)]


@pytest.mark.parametrize(
    "known",
    [
        KNOWN,
        VERSIONS,
        [ENDED[0], *KNOWN[1:]],
        [ENDED[0], *KNOWN[1:], definition(NEWER, "NHS|CSTF|Fire Safety - 1 Year|", "2019-01-01")],
        [ENDED[0], *KNOWN[1:], definition(NEWER, "NHS|CSTF|Fire Safety - 1 Year|", "2026-01-01", "2026-03-30")],
        [ENDED[0], *KNOWN[1:], definition(NEWER, "NHS|CSTF|Fire Safety - Level 2 - 1 Year|", "2026-04-01")],
    ],
    ids=["nothing new", "the old one goes on", "no other", "an older one", "one that ended before", "another level"],
)
def test_non_successors_are_not_proposed(known: list[Definition]) -> None:
    rows, why = propose(*COVERED, known=known)
    assert (len(rows), why) == (2, "")


def test_a_successor_of_the_same_name_is_known_where_the_mapping_is_by_name() -> None:
    name = KNOWN[0].competence_name
    same = [ENDED[0], *KNOWN[1:], definition(NEWER, name, "2026-04-01")]
    assert propose({"competence": name, "certification": "FIRE"}, row(SAFE, "SGA"), known=same)[1] == ""


def test_only_differing_rows_count_as_changed_unless_acceptance_changes() -> None:
    before, after = (
        mappings_from_json({"mappings": COVERED}),
        mappings_from_json({"mappings": [COVERED[0], row(SAFE, "OTHER")]}),
    )
    assert {row.certification for row in changed_rows(before, after)} == {"SGA", "OTHER"}
    stricter = MappingSet(
        mappings=before.mappings, accept=mappings_from_json({"accept": [{"sources": ["own"]}]}).accept
    )
    assert {row.certification for row in changed_rows(before, stricter)} == {"FIRE", "SGA"}


def test_is_error_distinguishes_errors_from_warnings() -> None:
    (first, *rest) = validate_mappings(catalogue(row("777", "X")), TODAY)
    assert isinstance(first, MappingFinding)
    assert first.is_error
    assert not any(finding.is_error for finding in rest)


@pytest.mark.parametrize(
    ("title", "name", "safe_direction"),
    [
        ("Safeguarding Adults - Level 3 - 3 Years", "Safeguarding Adults Level 2", "to-lms"),
        ("Safeguarding Adults - Level 1 - 3 Years", "Safeguarding Adults Level 2", "to-esr"),
        ("Resuscitation - Level 3 - Adult Immediate Life Support", "Adult BLS", "to-lms"),
        ("Resuscitation - Level 3 - Adult Immediate Life Support", "Paediatric BLS Level 2", None),
        ("Safeguarding Adults - Level 3 - 3 Years", "Safeguarding Children Level 2", None),
    ],
)
@pytest.mark.parametrize("direction", ["to-lms", "to-esr", "both"])
def test_only_a_direction_that_grants_more_than_was_taught_needs_confirmation(title, name, safe_direction, direction):
    known = [definition("1", f"NHS|CSTF|{title}|")]
    mapped = catalogue(row("1", "C17", direction), known=known, listed=[certification("C17", name)])
    is_asked = any(finding.needs_confirmation for finding in validate_mappings(mapped, TODAY))
    assert is_asked == (direction != safe_direction)
