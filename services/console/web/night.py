"""Summarises last night's processing from the services' responses. No I/O.

A section is *act* only if an issue needs attention, according to the same list that feeds notifications and metrics. It
is *wait* while work continues automatically, and *good* if there is nothing to do. A section whose data cannot be read
is also *act*, because its state is unknown.
"""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import date, datetime
from typing import Final, Literal

from services.console.needs.acknowledgements import Acknowledgement
from services.console.web import words
from shared.attention.matters import Matter, What
from shared.clock import LONDON
from shared.json_types import Json

State = Literal["act", "wait", "good"]

RUNNING: Final = frozenset({"received", "checked", "ready", "splitting", "split"})
_DATE: Final = re.compile(r"(?<!\d)(20\d{6})(?!\d)")
_RANK: Final[dict[State, int]] = {"act": 0, "wait": 1, "good": 2}

_PARTS: Final[Mapping[str, Sequence[What]]] = {
    "files": (
        What.FILE_LATE,
        What.FEED_SILENT,
        What.FILE_HELD,
        What.FILE_QUARANTINED,
        What.FILE_STUCK,
        What.FILE_LOST,
        What.FULL_FILE_NEEDED,
    ),
    "sent": (What.COMPLETIONS, What.ANSWERS_OVERDUE, What.ANSWERS_ODD, What.MISSING_IN_ESR, What.COMPLETIONS_PARKED),
    "steps": (What.STEP_LATE,),
    "letters": (What.DEAD_LETTERS, What.REPLAYS),
    "mappings": (What.NOTHING_MAPPED, What.MAPPING_DRAFT),
    "settings": (What.SETTINGS,),
    "notifications": (What.NOTIFICATIONS_FAILING,),
}
"""The issue kinds shown in each section; all others appear under accounts."""


@dataclass(frozen=True, slots=True)
class Part:
    """One section of the nightly summary."""

    key: str
    title: str
    state: State
    sentence: str
    facts: Sequence[tuple[str, int | str]] = ()
    page: str = ""
    """The trust's page that has the details."""
    running: Sequence["Progress"] = ()
    notes: Sequence[str] = ()


@dataclass(frozen=True, slots=True)
class Progress:
    """The progress of a file that is being processed."""

    name: str
    done: int
    of: int


@dataclass(frozen=True, slots=True)
class Said:
    """The services' responses for one trust. A field is None if its service was unavailable."""

    now: datetime
    matters: Sequence[Matter] = ()
    """Issues that need attention."""
    acknowledged: Sequence[Acknowledgement] = ()
    unread: Sequence[str] = ()
    """Services whose issues could not be read."""
    files: list[Json] | None = None
    nights: list[Json] | None = None
    refused: list[Json] | None = None
    guards: list[Json] | None = None
    matches: list[Json] | None = None
    site: Json | None = None
    letters: Mapping[str, int] = field(default_factory=dict)
    """Open dead letters by code."""
    uncounted: frozenset[str] = frozenset()
    """Codes whose count is only a lower bound."""
    settings: Sequence[str] = ()
    """Validation errors in the trust's settings."""

    def is_acknowledged(self, what: What) -> bool:
        """Whether an issue of this kind is acknowledged."""
        return any(item.what is what for item in self.acknowledged)

    def of(self, key: str) -> list[Matter]:
        """Return a section's issues, except those that will resolve by themselves."""
        told = {what: part for part, kinds in _PARTS.items() for what in kinds}
        return [one for one in self.matters if told.get(one.what, "accounts") == key and not one.passes(self.now)]


def night(said: Said) -> list[Part]:
    """Return the sections of a trust's nightly summary, in display order."""
    today = said.now.astimezone(LONDON).date()
    return [
        _unread("files", "Files from ESR and the LMS", "ingest")
        if said.files is None
        else came(said.files, said.of("files"), today),
        _unread("accounted", "Every line accounted for", "ingest")
        if said.files is None
        else accounted(said.files, today),
        _unread("sent", "Completions sent to ESR", "confirmations")
        if said.nights is None or said.refused is None
        else sent(said.nights, said.refused, said.of("sent")),
        steps(said.of("steps"), said.unread),
        letters(said.letters, said.uncounted, said.of("letters")),
        accounts(said, today),
        *_part_if_needed("mappings", "Mappings", said, "mappings"),
        *_part_if_needed("notifications", "Notifications", said, "settings"),
        *(
            [settings(said.settings, acknowledged=said.is_acknowledged(What.SETTINGS))]
            if said.settings
            else _part_if_needed("settings", "Settings", said, "settings")
        ),
    ]


def worst(parts: Sequence[Part]) -> State:
    """Return the most severe state among the sections."""
    return min((part.state for part in parts), key=_RANK.__getitem__, default="good")


def day_of(name: str) -> date | None:
    """Return the day in a file's name, if it has one."""
    found = _DATE.search(name)
    try:
        return datetime.strptime(found.group(1), "%Y%m%d").date() if found else None  # noqa: DTZ007 - a day only
    except ValueError:
        return None


def came_on(one: Json) -> date:
    """Return the date on which a file was received, in UK time."""
    return datetime.fromisoformat(one["received_at"]).astimezone(LONDON).date()


def place_of(one: Json) -> str:
    """Return a file's pagination cursor, in the format ``ingest`` uses."""
    return f"{one['received_at']}~{one['name']}~{one['sha256']}"


def of_tonight(files: Sequence[Json], today: date) -> list[Json]:
    """Return the files of the latest date up to today, plus any that are in progress or held."""
    days = [day for one in files if (day := day_of(one["name"])) and day <= today]
    newest = max(days, default=today)
    return [one for one in files if day_of(one["name"]) == newest or one["status"] in RUNNING | {"held"}]


def came(files: Sequence[Json], matters: Sequence[Matter], today: date) -> Part:
    """Summarise whether the files arrived."""
    title = "Files from ESR and the LMS"
    if not files:
        return Part("files", title, "act", "No file has ever come for this trust.", page="files")
    tonight = of_tonight(files, today)
    running = [Progress(one["name"], _settled(one), one["records"]) for one in tonight if one["status"] in RUNNING]
    held = [one for one in tonight if one["status"] == "held"]
    notes = [f"{one['name']} is held ({one['code']})." for one in held]
    facts = [("Files of the newest day", len(tonight)), ("At work", len(running)), ("Held", len(held))]
    if matters:
        return Part("files", title, "act", meanings(matters), facts, "files", running, notes)
    if running or held:
        return Part("files", title, "wait", "Files are being worked on.", facts, "files", running, notes)
    newest = max((day for one in files if (day := day_of(one["name"]))), default=None)
    last = f"The newest is of {newest.day} {newest:%B %Y}." if newest else "None carries a date in its name."
    return Part("files", title, "good", f"All files that came were taken. {last}", facts, "files")


def accounted(files: Sequence[Json], today: date) -> Part:
    """Summarise whether every line has a result."""
    title = "Every line accounted for"
    tonight = [one for one in of_tonight(files, today) if one["accounted"]]
    if not tonight:
        return Part("accounted", title, "wait", "No file of the newest day has been applied yet.", page="files")
    groups: dict[str, int] = {}
    for one in tonight:
        for group, number in one["accounted"].items():
            groups[group] = groups.get(group, 0) + number
    records = sum(one["records"] for one in tonight)
    settled = sum(_settled(one) for one in tonight)
    names = [(words.result(group), number) for group, number in groups.items() if number]
    facts: list[tuple[str, int | str]] = [("Lines", records), *names]
    if all(one["adds_up"] for one in tonight):
        return Part("accounted", title, "good", "The sum over all lines is right.", facts, "files")
    rest = records - settled
    return Part("accounted", title, "wait", f"{rest:,} lines have no result yet; work goes on.", facts, "files")


def sent(nights: Sequence[Json], refused: Sequence[Json], matters: Sequence[Matter]) -> Part:
    """Summarise the completions sent to ESR and their confirmations."""
    title = "Completions sent to ESR"
    notes = [
        f"{one.get('standing', one['number'])} refused: {_words(one)}"
        for one in refused
        if one.get("standing", one["number"])
    ]
    if not nights:
        said = "Nothing was sent in the last seven days."
        state: State = "act" if matters else "good"
        return Part("sent", title, state, meanings(matters) or said, page="completions", notes=notes)
    newest = nights[0]
    facts: list[tuple[str, int | str]] = [
        ("Sent", newest["sent"]),
        ("Confirmed", newest["confirmed"]),
        ("Refused", newest["refused"]),
        ("Open", newest["open"]),
        ("Overdue", sum(one.number for one in matters if one.what is What.ANSWERS_OVERDUE)),
    ]
    last = date.fromisoformat(newest["day"])
    told = f"The last file left on {last.day} {last:%B %Y}."
    if matters:
        return Part("sent", title, "act", f"{meanings(matters)} {told}", facts, "completions", notes=notes)
    if newest["open"] or notes:
        sentence = "ESR has not answered everything yet." if newest["open"] else "ESR refused some; work goes on."
        return Part("sent", title, "wait", f"{sentence} {told}", facts, "completions", notes=notes)
    return Part("sent", title, "good", f"ESR confirmed everything. {told}", facts, "completions")


def steps(matters: Sequence[Matter], silent: Sequence[str]) -> Part:
    """Summarise late scheduled steps and unavailable services."""
    title = "Steps of the night"
    notes = [f"{service} cannot be asked." for service in silent]
    notes += [f"{words.plain(one.code)} was not done in time." for one in matters]
    if notes:
        return Part("steps", title, "act", "A step is late or failed, or a service is silent.", notes=notes)
    return Part("steps", title, "good", "Every step ran when it was due.")


def letters(by_code: Mapping[str, int], uncounted: frozenset[str], matters: Sequence[Matter]) -> Part:
    """Summarise the open dead letters."""
    title = "Records that failed"
    number = sum(by_code.values())
    ordered = sorted(by_code.items(), key=lambda one: -one[1])
    facts = [(code, f"more than {letters:,}" if code in uncounted else letters) for code, letters in ordered]
    if matters:
        return Part("letters", title, "act", meanings(matters), facts, "dead-letters")
    if number:
        return Part(
            "letters", title, "wait", "They are acknowledged, or held until a later day.", facts, "dead-letters"
        )
    return Part("letters", title, "good", "No record failed that waits for somebody.", page="dead-letters")


def accounts(said: Said, today: date) -> Part:
    """Summarise LMS account issues that need a decision."""
    title = "Accounts in the LMS"
    if said.guards is None or said.matches is None:
        return _unread("accounts", title, "outbound")
    held = sum(one["waiting"] for one in said.guards if one["day"] == today.isoformat())
    site = said.site or {}
    findings = [one["sentence"] for one in site.get("findings", [])]
    facts = [("People to match", len(said.matches)), ("Suspensions held", held)]
    if matters := said.of("accounts"):
        page = "guards" if held else "matches" if said.matches else ""
        return Part("accounts", title, "act", meanings(matters), facts, page, notes=findings)
    if site.get("waits"):
        note = f"The LMS is left alone for now ({site['code']}); it is tried again by itself."
        return Part("accounts", title, "wait", "The LMS is away.", facts, notes=[note])
    return Part("accounts", title, "good", "Nothing about accounts waits for a decision.", facts)


def settings(faults: Sequence[str], *, acknowledged: bool = False) -> Part:
    """Summarise settings errors, which leave the previous settings active."""
    sentence = "What the files say of this trust cannot be used. It goes on with its former settings."
    return Part("settings", "Settings", "wait" if acknowledged else "act", sentence, page="settings", notes=faults)


def meanings(matters: Sequence[Matter]) -> str:
    """Describe the issues, once per kind."""
    return " ".join(f"{words.sentence(what.meaning)}." for what in dict.fromkeys(one.what for one in matters))


def _part_if_needed(key: str, title: str, said: Said, page: str) -> list[Part]:
    matters = said.of(key)
    return [Part(key, title, "act", meanings(matters), page=page)] if matters else []


def _unread(key: str, title: str, service: str) -> Part:
    return Part(key, title, "act", f"This cannot be told: the service {service} does not answer.")


def _settled(one: Json) -> int:
    return sum(number for group, number in one["accounted"].items() if group != "pending")


def _words(one: Json) -> str:
    said = words.of_completion(one["code"])
    meaning = one.get("meaning") or said["meaning"]
    return f"{one['code']}, {meaning}. What to do: {said['advice']}"
