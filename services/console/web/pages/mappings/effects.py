"""Summarises in one sentence how new mappings affect people. No I/O."""

from collections.abc import Mapping

from services.console.web.words import count

Counts = Mapping[str, Mapping[str, int]]


def sentence(people: Counts) -> str:
    """Describe how many people gain or lose what. ``people`` holds distinct counts by direction."""
    lms, esr, evidence = people["to-lms"], people["to-esr"], people["evidence"]
    parts = []
    if lms["gain"]:
        parts.append(f"{_people(lms['gain'], 'gets', 'get')} a certification in the LMS for training that ESR holds")
    if esr["gain"]:
        parts.append(f"training that {_people(esr['gain'], 'has', 'have')} completed in the LMS is sent to ESR")
    if lms["lose"]:
        parts.append(f"training of {_people(lms['lose'])} no longer counts as the certification it counted as")
    if esr["lose"]:
        parts.append(f"completions of {_people(esr['lose'])} no longer stand for the competence they stood for in ESR")
    if not parts and (evidence["gain"] or evidence["lose"]):
        parts.append(f"only evidence in the LMS changes, for {_people(max(evidence['gain'], evidence['lose']))}")
    if not parts:
        return "Nothing changes for anybody today."
    said = ", and ".join(filter(None, ("; ".join(parts[:-1]), parts[-1])))
    return f"{said[0].upper()}{said[1:]}."


def _people(number: int, one: str = "", many: str = "") -> str:
    verb = one if number == 1 else many
    return f"{count(number, 'person', 'people')}{f' {verb}' if verb else ''}"
