"""Template filters that format numbers, dates and times in the style of the NHS content guide."""

import re
from collections.abc import Callable, Mapping
from datetime import date, datetime
from typing import Any, Final

from services.console.codes import code_advice, code_meaning
from services.console.dead_letters.wording import describe_column, describe_kind
from services.console.web.navigation import MENU
from shared.accounting import WORDS
from shared.common.clock import LONDON, format_day
from shared.common.counts import format_count
from shared.contracts.attention.task_wording import write_out_days
from shared.contracts.base import Attributed
from shared.contracts.completions.confirmation_codes import descriptions as answer_words
from shared.formats.cstf import format_competence_name

_BATCH_NAME: Final = re.compile(r"(api|moodle)-([a-z]+-)*[0-9a-f]{32}\.csv")
_ACRONYMS: Final = frozenset({"esr", "lms", "url", "vpd"})
_COMMAND: Final = re.compile(r" \(`esrbridge [^`]+`\)")
"""Matches a command in brackets, which pages omit because they have a button for it."""


def format_number(value: int | str) -> str:
    """Format 12345 as 12,345. Strings are returned unchanged."""
    return value if isinstance(value, str) else f"{value:,}"


def format_date(value: str | date) -> str:
    """Format 2026-03-04 as 4 March 2026."""
    return format_day(date.fromisoformat(value) if isinstance(value, str) else value)


def format_external_date(value: str) -> str:
    """Format a date from another system, or return it unchanged if it is not a valid date."""
    try:
        return format_date(value[:10]) if value else "not provided"
    except ValueError:
        return value


def format_timestamp(value: str | datetime | None) -> str:
    """Format a timestamp as 4 March 2026, 6:30am, in UK time."""
    if value is None:
        return "not yet"
    parsed = datetime.fromisoformat(value) if isinstance(value, str) else value
    local = parsed.astimezone(LONDON)
    suffix = "am" if local.hour < 12 else "pm"
    clock = f"{local.hour % 12 or 12}:{local:%M}{suffix}"
    return f"{format_date(local.date())}, {clock}"


def format_age(since: datetime, now: datetime) -> str:
    """Format the time since something began as 3 days, 5 hours or under an hour."""
    hours = int((now - since).total_seconds() // 3600)
    if hours < 1:
        return "under an hour"
    return format_count(hours // 24, "day") if hours >= 24 else format_count(hours, "hour")


def humanise(value: str) -> str:
    """Format dead_lettered as Dead lettered, and lms as LMS."""
    if value in _ACRONYMS:
        return value.upper()
    text = value.replace("_", " ").replace("-", " ")
    return text[:1].upper() + text[1:]


def capitalise_first(value: str) -> str:
    """Capitalise the first letter."""
    return value[:1].upper() + value[1:]


def menu_label(page: str) -> str:
    """Return a page's menu label."""
    return next((entry.label for entry in MENU if entry.page == page), humanise(page))


def result_label(group: str) -> str:
    """Format dead_lettered as Failed."""
    return capitalise_first(WORDS.get(group, humanise(group)))


def is_lms_batch(name: str) -> bool:
    """Whether the bridge made this file from what an LMS posted, or from one reading of it."""
    return bool(_BATCH_NAME.fullmatch(name))


def format_file_name(name: str) -> str:
    """Return a file's name, or words for a batch from the LMS, whose name is only a digest."""
    return "Completions from the LMS" if is_lms_batch(name) else name


def explain_completion_code(code: str) -> dict[str, str]:
    """Return a completion code's meaning and advice, which can differ for files that we sent."""
    return {name: remove_commands(text) for name, text in answer_words.describe_code(code).items()}


def remove_commands(text: str) -> str:
    """Return advice without the commands in brackets."""
    return _COMMAND.sub("", text).replace("`", "")


def explain_code_field(service: str, name: str, value: str) -> str:
    """Explain a code in a service's row, or return an empty string if the value is not a known code."""
    if name.rpartition(".")[2] not in CODE_FIELDS or not code_meaning(value):
        return ""
    completion_help = explain_completion_code(value) if service in ("outbound", "confirmations") else {}
    explanation = completion_help or {"meaning": code_meaning(value), "advice": code_advice(value)}
    return f"{explanation['meaning']}. {explanation['advice']}"


CODE_FIELDS: Final = frozenset({"code", "withheld_code", "reason"})
"""Names of the fields in which services store codes."""


def name_actor(entry: Attributed | Mapping[str, Any]) -> str:
    """Return the actor's name, flagged as self-declared unless the console verified it."""
    fields = dict(entry)
    return f"{fields['who']} (self-declared)" if fields.get("self_declared") else str(fields["who"])


FILTERS: Final[dict[str, Callable[..., Any]]] = {
    "competence": format_competence_name,
    "actor": name_actor,
    "number": format_number,
    "day": format_date,
    "known_day": format_external_date,
    "days_in_words": write_out_days,
    "age": format_age,
    "moment": format_timestamp,
    "plain": humanise,
    "count": format_count,
    "menu": menu_label,
    "result": result_label,
    "sentence": capitalise_first,
    "file_title": format_file_name,
    "record_kind": describe_kind,
    "column_name": describe_column,
    "meaning": code_meaning,
    "advice": code_advice,
    "without_commands": remove_commands,
    "of_completion": explain_completion_code,
}
