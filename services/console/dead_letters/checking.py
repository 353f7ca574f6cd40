"""Validates a dead letter's record, before a replay and for display.

ESR's records are validated against the trust's profile, rows of the LMS's files against their known columns, and events
and outcomes against their types. Only the format is checked: whether the person is known, or a newer record exists, is
up to the service that owns the record.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from datetime import datetime
from functools import lru_cache

import msgspec

from shared import events, outcomes
from shared.bundles import bundle
from shared.codes import Code, LmsCode, MessageCode
from shared.config import BridgeConfig
from shared.esr.faults import RecordCode
from shared.esr.profile import Profile, load_profile
from shared.lms.files.subjects import SUBJECTS, Subject
from shared.lms.files.wrong import LONGEST_TEXT
from shared.messaging.message import Message
from shared.saved.spoilt import SPOILT

_SUBJECTS = {subject.record: subject for subject in SUBJECTS.values()}
_CODES: Mapping[str, Code] = {str(one): one for kind in (RecordCode, LmsCode, MessageCode) for one in kind}
_EVENTS = frozenset(events.NAMES.values())
_OWN: Mapping[str, Callable[[bytes], object]] = {".outcomes": outcomes.decode, bundle.ENDING: bundle.decode}
"""Decoders of internal messages other than events, by the suffix of their type."""


@dataclass(frozen=True, slots=True)
class Finding:
    """One validation error. ``text`` names columns, never values; ``column`` is empty for the whole record."""

    code: str
    column: str
    text: str

    @property
    def told(self) -> dict[str, str]:
        """The finding as JSON, with its advice."""
        return {"code": self.code, "column": self.column, "text": self.text, "advice": advice(self.code)}


def meaning(code: str) -> str:
    """Return a code's meaning; empty if the code is unknown."""
    return _CODES[code].meaning if code in _CODES else ""


def advice(code: str) -> str:
    """Return a code's advice for operators; empty if the code is unknown."""
    return _CODES[code].advice if code in _CODES else ""


class Schemas:
    """Validates records, using each trust's profile."""

    def __init__(self, config: BridgeConfig | None = None) -> None:
        self._profiles = {trust.vpd: trust.profile for trust in config.trusts} if config else {}

    def own_key(self, message: Message) -> tuple[str, ...]:
        """Return the columns that make the key of an ESR record; empty for anything else."""
        profile = self._profile(message.vpd)
        code = _record_code(profile, message.type) if profile else ""
        return profile.records[code].key if profile and code else ()

    def check(self, message: Message) -> tuple[Finding, ...]:
        """Return the validation errors of a dead letter's body; empty if it can be replayed."""
        if message.type in _EVENTS:
            return _decoded(lambda: events.decode(message.type, message.body))
        own = next((read for ending, read in _OWN.items() if message.type.endswith(ending)), None)
        if own is not None:
            return _decoded(lambda: own(message.body))
        try:
            fields = msgspec.json.decode(message.body, type=dict[str, str])
        except msgspec.DecodeError:
            return (Finding(MessageCode.R901, "", "the body is not a flat object of texts"),)
        if any("\0" in value for value in fields.values()):
            return (Finding(RecordCode.R106, "", "a column holds a NUL character, which cannot be stored"),)
        entity = message.type.partition(".")[0]
        if entity in _SUBJECTS and message.stream not in ("feed", "cmc"):
            return tuple(_row(_SUBJECTS[entity], fields))
        return self._record(message, fields)

    def _record(self, message: Message, fields: Mapping[str, str]) -> tuple[Finding, ...]:
        profile = self._profile(message.vpd)
        if profile is None:
            return ()
        code = _record_code(profile, message.type)
        if not code:
            return (Finding(MessageCode.R903, "", "no record of the trust's profile has this type"),)
        return tuple(
            Finding(str(fault.code), fault.column or "", fault.text)
            for fault in profile.rows[code].check(fields)
            if not fault.warning
        )

    def _profile(self, vpd: str) -> Profile | None:
        return _loaded(self._profiles[vpd]) if vpd in self._profiles else None


def worse(before: tuple[Finding, ...], after: tuple[Finding, ...]) -> tuple[Finding, ...]:
    """Return the validation errors that an edit would add."""
    known = {(one.code, one.column) for one in before}
    return tuple(one for one in after if (one.code, one.column) not in known)


def forget_profiles() -> None:
    """Clear the cached profiles, for a process that runs several commands in turn."""
    _loaded.cache_clear()


def _record_code(profile: Profile, type_: str) -> str:
    return next((code for code, routing in profile.routing.items() if routing == type_), "")


def _row(subject: Subject, fields: Mapping[str, str]) -> list[Finding]:
    found = [
        Finding(RecordCode.R108, "", f"there is a column that no {subject.record} has")
        for name in fields
        if name not in subject.fields
    ][:1]
    found += [Finding(LmsCode.L101, name, f"{name} is mandatory") for name in subject.mandatory if not fields.get(name)]
    for name, value in fields.items():
        if name in subject.times and not _is_time(value):
            found.append(Finding(LmsCode.L103, name, f"{name} is not a valid date or time"))
        if len(value) > LONGEST_TEXT:
            found.append(Finding(LmsCode.L104, name, f"{name} is too long"))
        if SPOILT.fullmatch(value):
            found.append(Finding(LmsCode.L109, name, f"{name}: {LmsCode.L109.meaning}"))
    return found


def _is_time(value: str) -> bool:
    try:
        datetime.fromisoformat(value)
    except ValueError:
        return False
    return True


def _decoded(decode: Callable[[], object]) -> tuple[Finding, ...]:
    try:
        decode()
    except (msgspec.DecodeError, KeyError, ValueError):
        return (Finding(MessageCode.R901, "", "the body is not one of this type"),)
    return ()


@lru_cache(maxsize=64)
def _loaded(profile: str) -> Profile:
    return load_profile(profile)
