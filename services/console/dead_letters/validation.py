"""Validates a dead letter's record, before a replay and for display.

ESR's records are validated against the trust's profile, rows of the LMS's files against their known columns, and events
and outcomes against their types. Only the format is checked: whether the person is known, or a newer record exists, is
up to the service that owns the record.
"""

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from datetime import datetime

import msgspec

from shared import events, records
from shared.codes import LmsCode, MessageCode
from shared.config import BridgeConfig
from shared.config.trust_profiles import load_trust_profile
from shared.contracts.feeds import outcomes
from shared.esr.faults import RecordCode
from shared.esr.profile import Profile
from shared.esr.specification.layout import ANSWER_STREAM, FEED_STREAM
from shared.esr.translation.failed_lines import find_layout_name, list_date_fields, translate_again
from shared.esr.translation.posts import divide_facts
from shared.esr.translation.vocabulary import FROM_ESR, UNTRANSLATED
from shared.formats.parsing.cell_errors import CELL_ERROR
from shared.formats.parsing.dates import parse_typed_datetime
from shared.lms.files.field_error import MAX_FIELD_LENGTH
from shared.lms.files.subjects import SUBJECTS, Subject
from shared.messaging.message import Message
from shared.platform.bundles import bundle
from shared.platform.erasure.rules import read_fields

_SUBJECTS = {subject.record: subject for subject in SUBJECTS.values()}
_ISO_START = re.compile(r"\d{4}-\d\d-\d\d")
_EVENTS = frozenset(events.NAMES.values())
_INTERNAL_DECODERS: Mapping[str, Callable[[bytes], object]] = {
    ".outcomes": outcomes.decode_outcomes,
    bundle.BUNDLE_SUFFIX: bundle.decode_bundle,
}
"""Decoders of internal messages other than events, by the suffix of their type."""


@dataclass(frozen=True, slots=True)
class RecordFinding:
    """One validation error. ``text`` names columns, never values; ``column`` is empty for the whole record."""

    code: str
    column: str
    text: str


class RecordValidator:
    """Validates records, using each trust's profile."""

    def __init__(self, config: BridgeConfig | None = None) -> None:
        trusts = config.trusts if config else ()
        self._profiles = {trust.vpd: trust.profile for trust in trusts}
        self._loaded: dict[str, Profile] = {}
        self._with_posts = {trust.vpd for trust in trusts if trust.posts.source}

    def get_key_columns(self, message: Message) -> tuple[str, ...]:
        """Return the key columns of an ESR record, or an empty tuple for other messages."""
        profile = self._get_profile(message)
        if profile is None:
            return ()
        name = find_layout_name(profile, message.type, {})
        if name:
            return profile.records[name].key
        is_translated = message.stream == FEED_STREAM and message.type in FROM_ESR
        return (FROM_ESR[message.type].key, "effective_start", "effective_from") if is_translated else ()

    def translate(self, message: Message) -> Message:
        """Return the message to replay. A line that kept ESR's columns is translated by the current profile."""
        profile = self._get_profile(message)
        if profile is None or f'"{UNTRANSLATED}"'.encode() not in message.body:
            return message
        result = translate_again(profile, message.type, read_fields(message))
        if not result.routing:
            return message
        return msgspec.structs.replace(message, type=result.routing, body=records.encode(result.fields))

    def normalise_dates(self, message: Message, changes: Mapping[str, str]) -> dict[str, str]:
        """Return an edit with the dates that were typed day first in ISO form. Other values are left to ``check``."""
        has_time = self._find_date_columns(message)
        return {
            name: _to_iso(name, value, with_time=has_time[name]) if name in has_time else value
            for name, value in changes.items()
        }

    def _find_date_columns(self, message: Message) -> dict[str, bool]:
        """Return a record's date columns, each with whether it also holds a time."""
        entity = message.type.partition(".")[0]
        if entity in _SUBJECTS and message.stream not in (FEED_STREAM, ANSWER_STREAM):
            return {name: name == "completed_at" for name in _SUBJECTS[entity].times}
        profile = self._get_profile(message)
        return list_date_fields(profile, message.type, read_fields(message)) if profile else {}

    def check(self, message: Message) -> tuple[RecordFinding, ...]:
        """Return the validation errors of a dead letter's body; empty if it can be replayed."""
        if message.type in _EVENTS:
            return _check_decodable(lambda: events.decode(message.type, message.body))
        decoder = next((read for ending, read in _INTERNAL_DECODERS.items() if message.type.endswith(ending)), None)
        if decoder is not None:
            return _check_decodable(lambda: decoder(message.body))
        try:
            fields = msgspec.json.decode(message.body, type=dict[str, str])
        except msgspec.DecodeError:
            return (RecordFinding(MessageCode.R901, "", "the body is not a flat object with string values"),)
        if any("\0" in value for value in fields.values()):
            return (RecordFinding(RecordCode.R106, "", "a column contains a NUL character, which cannot be stored"),)
        entity = message.type.partition(".")[0]
        if entity in _SUBJECTS and message.stream not in (FEED_STREAM, ANSWER_STREAM):
            return tuple(_check_lms_row(_SUBJECTS[entity], fields))
        return self._check_esr_record(message, fields)

    def _check_esr_record(self, message: Message, fields: Mapping[str, str]) -> tuple[RecordFinding, ...]:
        profile = self._get_profile(message)
        if profile is None:
            return ()
        result = translate_again(profile, message.type, fields)
        if not result.routing or not (
            profile.dialect.list_incoming(result.routing) or result.routing in profile.routing.values()
        ):
            return (RecordFinding(MessageCode.R903, "", "this record type is not in the trust's profile"),)
        return tuple(
            RecordFinding(str(fault.code), fault.column or "", fault.text)
            for fault in result.faults
            if not fault.warning
        )

    def _get_profile(self, message: Message) -> Profile | None:
        """Return the profile of a record. One from a second source of posts has none, and is checked by its service."""
        if message.vpd not in self._profiles:
            return None
        if message.vpd not in self._loaded:
            self._loaded[message.vpd] = load_trust_profile(self._profiles[message.vpd], message.vpd)
        profile = self._loaded[message.vpd]
        entity = message.type.partition(".")[0]
        if message.vpd in self._with_posts and entity in {"post", *divide_facts(profile.dialect).org_units}:
            return None
        return profile


def list_new_findings(before: tuple[RecordFinding, ...], after: tuple[RecordFinding, ...]) -> tuple[RecordFinding, ...]:
    """Return the validation errors that an edit would add."""
    known = {(finding.code, finding.column) for finding in before}
    return tuple(finding for finding in after if (finding.code, finding.column) not in known)


def _check_lms_row(subject: Subject, fields: Mapping[str, str]) -> list[RecordFinding]:
    findings = [
        RecordFinding(RecordCode.R108, "", f"a column is not valid for {subject.record} records")
        for name in fields
        if name not in subject.fields
    ][:1]
    findings += [
        RecordFinding(LmsCode.L101, name, f"{name} is mandatory") for name in subject.mandatory if not fields.get(name)
    ]
    for name, value in fields.items():
        if name in subject.times and not _is_timestamp(value):
            findings.append(RecordFinding(LmsCode.L103, name, f"{name} is not a valid date or time"))
        if len(value) > MAX_FIELD_LENGTH:
            findings.append(RecordFinding(LmsCode.L104, name, f"{name} is too long"))
        if CELL_ERROR.fullmatch(value):
            findings.append(RecordFinding(LmsCode.L109, name, f"{name}: {LmsCode.L109.meaning}"))
    return findings


def _to_iso(column: str, text: str, *, with_time: bool) -> str:
    if _ISO_START.match(text) and _is_timestamp(text):
        # A completion's owner needs a time, with seconds.
        is_short = column == "completed_at" and len(text) < len("2026-03-31T00:00:00")
        return datetime.fromisoformat(text).isoformat() if is_short else text
    parsed = parse_typed_datetime(text, birth="birth" in column)
    if parsed is None:
        return text
    return parsed.isoformat() if with_time else parsed.date().isoformat()


def _is_timestamp(value: str) -> bool:
    try:
        datetime.fromisoformat(value)
    except ValueError:
        return False
    return True


def _check_decodable(decode: Callable[[], object]) -> tuple[RecordFinding, ...]:
    try:
        decode()
    except (msgspec.DecodeError, KeyError, ValueError):
        return (RecordFinding(MessageCode.R901, "", "the body does not match the message type"),)
    return ()
