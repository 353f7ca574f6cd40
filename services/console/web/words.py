"""Template filters that format numbers, dates and times in the style of the NHS content guide."""

import re
from collections.abc import Callable, Mapping
from datetime import date, datetime
from typing import Any, Final

from shared.accounting import WORDS
from shared.answers import words as answer_words
from shared.clock import LONDON
from shared.codes import Code, CompletionCode, ConfirmationCode, LmsCode, MessageCode
from shared.esr.faults import FileCode, RecordCode
from shared.service.credentials import VIA_CONSOLE

_KINDS: Final[tuple[type[Code], ...]] = (FileCode, RecordCode, LmsCode, MessageCode, ConfirmationCode, CompletionCode)
_SHORT: Final = frozenset({"esr", "lms", "url", "vpd"})
_COMMAND: Final = re.compile(r" \(`esrbridge [^`]+`\)")
"""Matches a command in brackets, which pages omit because they have a button for it."""
_CODES: Final[dict[str, Code]] = {one.value: one for kind in _KINDS for one in kind}


def number(value: int | str) -> str:
    """Format 12345 as 12,345. Strings are returned unchanged."""
    return value if isinstance(value, str) else f"{value:,}"


def day(value: str | date) -> str:
    """Format 2026-03-04 as 4 March 2026."""
    one = date.fromisoformat(value) if isinstance(value, str) else value
    return f"{one.day} {one:%B %Y}"


def known_day(value: str) -> str:
    """Format a date from another system, or return it unchanged if it is not a valid date."""
    try:
        return day(value[:10]) if value else "not said"
    except ValueError:
        return value


def moment(value: str | datetime | None) -> str:
    """Format a timestamp as 4 March 2026, 6:30am, in UK time."""
    if value is None:
        return "not yet"
    one = datetime.fromisoformat(value) if isinstance(value, str) else value
    local = one.astimezone(LONDON)
    clock = f"{local.hour % 12 or 12}:{local:%M}{'am' if local.hour < 12 else 'pm'}"
    return f"{day(local.date())}, {clock}"


def plain(value: str) -> str:
    """Format dead_lettered as Dead lettered, and lms as LMS."""
    if value in _SHORT:
        return value.upper()
    text = value.replace("_", " ").replace("-", " ")
    return text[:1].upper() + text[1:]


def sentence(value: str) -> str:
    """Capitalise the first letter."""
    return value[:1].upper() + value[1:]


MENU: Final = {
    "tonight": "Last night",
    "dead-letters": "Records that failed",
    "guards": "Approvals",
    "matches": "Accounts",
    "person": "One person",
}
"""Short menu labels. Other pages are labelled from their URL."""


def menu(page: str) -> str:
    """Return a page's menu label."""
    return MENU.get(page, plain(page))


def result(group: str) -> str:
    """Format dead_lettered as Failed."""
    return sentence(WORDS.get(group, plain(group)))


def count(value: int, one: str, many: str = "") -> str:
    """Format a count with its noun: 1 file, 2 files."""
    return f"{number(value)} {one if value == 1 else many or one + 's'}"


def meaning(code: str) -> str:
    """Return a code's meaning, or an empty string for an unknown code."""
    return _CODES[code].meaning if code in _CODES else ""


def advice(code: str) -> str:
    """Return the advice for a code, or an empty string for an unknown code."""
    return _CODES[code].advice if code in _CODES else ""


def of_completion(code: str) -> dict[str, str]:
    """Return a completion code's meaning and advice, which can differ for files that we sent."""
    return {name: _COMMAND.sub("", said).replace("`", "") for name, said in answer_words.about(code).items()}


def coded(service: str, name: str, value: str) -> str:
    """Explain a code in a service's row, or return an empty string if the value is not a known code."""
    if name.rpartition(".")[2] not in CODED or value not in _CODES:
        return ""
    said = of_completion(value) if service in ("outbound", "confirmations") else {}
    told = said or {"meaning": meaning(value), "advice": advice(value)}
    return f"{told['meaning']}. {told['advice']}"


CODED: Final = frozenset({"code", "withheld_code", "reason"})
"""Names of the fields in which services store codes."""


def name_actor(entry: Mapping[str, Any]) -> str:
    """Return who did something, marked if the name is self-declared and was not passed on by the console."""
    is_marked = entry.get("self_declared") and entry.get("credential") != VIA_CONSOLE
    return f"{entry['who']} (self-declared)" if is_marked else str(entry["who"])


FILTERS: Final[dict[str, Callable[..., Any]]] = {
    "actor": name_actor,
    "number": number,
    "day": day,
    "known_day": known_day,
    "moment": moment,
    "plain": plain,
    "count": count,
    "menu": menu,
    "result": result,
    "sentence": sentence,
    "meaning": meaning,
    "advice": advice,
    "of_completion": of_completion,
}
