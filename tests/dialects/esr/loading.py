"""Applies a line of a completion file to ESR's records, by the dialect's rules."""

from dataclasses import dataclass

from tests.dialects.esr.files import Line
from tests.dialects.esr.records import Training

MESSAGES = {
    "person_unknown": "Person {person_id} not found, or not in this VPD",
    "already_held": "This competence already exists for the person",
    "newer_held": "A later award is on file",
    "record_unknown": "Element not found",
}


@dataclass(frozen=True)
class Outcome:
    line: Line
    is_loaded: bool
    reason: str | None = None
    training: Training | None = None


def identify(candidates, facts):
    """Return the person or competence that a line names, if it names any. All that it says of them must be true."""
    candidates = list(candidates)
    stated = {fact: value for fact, value in facts.items() if value and fact in candidates[0].facts}
    if not stated:
        return None
    matches = [candidate for candidate in candidates if stated.items() <= candidate.facts.items()]
    assert len(matches) == 1, f"{len(matches)} records have {stated}"
    return matches[0]


def load_line(records, rules, line):
    facts = line.facts
    person = identify(records.people.values(), facts)
    competence = identify(records.competences, facts)
    if person and person.is_locked:
        return Outcome(line, False, "person_unknown")
    change = facts.get("change") or line.layout.changes[0]
    if change == "withdrawal":
        named = {"reference": facts.get("lms_reference"), "date_from": facts.get("date_from")}
        held = records.find_training(
            person=person, competence=competence, record_id=facts.get("esr_record_id"), **named
        )
        return _withdraw(records, line, held)
    named = {
        "reference": facts.get("replaces_reference"),
        "record_id": facts.get("esr_record_id") or facts.get("held_record_id"),
        "date_from": facts.get("previous_date_from"),
    }
    if not any(named.values()):
        assert change == "new" or rules.correction == "same_day", f"a correction names no record: {facts}"
        return _add(records, rules, line, person, competence)
    assert facts.get("change") != "new" or facts.get("held_record_id"), f"a new record names another: {facts}"
    if held := records.find_training(person=person, competence=competence, **named):
        return _overwrite(held[0], line)
    if rules.repeat != "loads" and records.find_training(person=person, date_from=facts["date_from"]):
        return _add(records, rules, line, person, competence)  # a correction that was loaded before
    return Outcome(line, False, "record_unknown")


def _withdraw(records, line, held):
    if not held:
        return Outcome(line, False, "record_unknown")
    assert len(held) == 1, f"a withdrawal fits several records: {line.facts}"
    records.training.remove(held[0])
    return Outcome(line, True, training=held[0])


def _add(records, rules, line, person, competence):
    day = line.facts["date_from"]
    held = records.find_training(person=person, competence=competence)
    same_day = next((training for training in held if training.date_from == day), None)
    if same_day and rules.correction == "same_day":
        return _overwrite(same_day, line)
    if same_day and rules.repeat == "warns":
        return Outcome(line, True, "already_held", same_day)
    if (same_day and rules.repeat == "fails") or (held and "held_record_id" in line.facts):
        return Outcome(line, False, "already_held")
    if held and rules.renews_in_place:
        return Outcome(line, False, "newer_held") if held[0].date_from > day else _overwrite(held[0], line)
    return _overwrite(records.add_training(person, competence, day), line)


def _overwrite(training, line):
    training.date_from = line.facts["date_from"]
    training.date_to = line.facts.get("date_to") or training.competence.calculate_expiry(training.date_from)
    training.reference = line.facts.get("lms_reference")
    return Outcome(line, True, training=training)
