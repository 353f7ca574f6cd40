"""Summarises in one sentence how new mappings affect people. No I/O."""

from collections.abc import Mapping

from shared.common.counts import format_count
from shared.contracts.training.mappings import PreviewTotals


def describe_effects(people: Mapping[str, PreviewTotals]) -> str:
    """Describe how many people gain or lose what. ``people`` holds distinct counts by direction."""
    lms, esr, evidence = people["to-lms"], people["to-esr"], people["evidence"]
    parts = []
    if lms.gain:
        parts.append(f"{_count_people(lms.gain, 'gets', 'get')} an LMS certification for training recorded in ESR")
    if esr.gain:
        parts.append(f"training that {_count_people(esr.gain, 'has', 'have')} completed in the LMS is sent to ESR")
    if lms.lose:
        parts.append(f"training for {_count_people(lms.lose)} no longer counts towards its current certification")
    if esr.lose:
        parts.append(f"completions for {_count_people(esr.lose)} no longer count towards their current ESR competence")
    if not parts and (evidence.gain or evidence.lose):
        parts.append(f"only LMS evidence changes, for {_count_people(max(evidence.gain, evidence.lose))}")
    if not parts:
        return "No one is affected today."
    text = ", and ".join(filter(None, ("; ".join(parts[:-1]), parts[-1])))
    return f"{text[0].upper()}{text[1:]}."


def _count_people(number: int, singular: str = "", plural: str = "") -> str:
    return format_count(number, f"person {singular}", f"people {plural}").rstrip()
