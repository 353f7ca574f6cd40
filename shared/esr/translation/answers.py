"""Completes ESR's answers: our code for each message, and what a summary leaves unsaid."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Final

from shared.esr.faults import FileCode, RecordCode
from shared.esr.profile import Profile
from shared.esr.translation.messages import classify_message
from shared.esr.translation.rules import Rule
from shared.esr.translation.vocabulary import ANSWER, COMPLETION, SUMMARY, WITHDRAWAL

_OWN_TYPES: Final = {COMPLETION: "TCA", WITHDRAWAL: "TCD"}
"""The words of ``confirmed_record_type`` in the bridge's own record."""


def complete_answer(profile: Profile, rule: Rule, fields: dict[str, str]) -> dict[str, str]:
    """Return an answer or summary in the bridge's own words."""
    fields = fields | _classify(profile, rule, fields)
    if "confirmed_record_type" in fields:
        fields["confirmed_record_type"] = _translate_type(profile, fields["confirmed_record_type"])
    if "lms_reference" not in profile.completion_facts:
        fields.pop("echoed_reference", None)  # it cannot be ours
    if fields.get("record_line", "").isdecimal():
        kind = profile.completion_kind
        fields["record_position"] = str(int(fields.pop("record_line")) - bool(kind and kind.header))
    if fields.get("file_status") == "FAIL" and fields["message_code"] == FileCode.F007 and not rule.is_routed:
        fields["file_status"] = "DUPLICATE"  # the first copy was loaded, and its answer stands
    return {name: value for name, value in fields.items() if value}


def _classify(profile: Profile, rule: Rule, fields: Mapping[str, str]) -> dict[str, str]:
    code, text = fields.get("message_code", ""), fields.get("message_text", "")
    patterns = profile.dialect.messages
    if rule.is_routed and "message_code" in rule.sources and not patterns:
        return {"message_code": code}
    own_code = classify_message(patterns, code, text)
    if not own_code and "FAIL" in (fields.get("load_status"), fields.get("file_status")):
        own_code = str(RecordCode.X200)
    return {"message_code": own_code, "message_text": f"{code} {text}".strip()}


def _translate_type(profile: Profile, code: str) -> str:
    """Return our word for the type of a line that we sent. It is empty if one type serves for both."""
    rules = profile.dialect.list_outgoing(*_OWN_TYPES)
    words = {_OWN_TYPES[rule.record] for rule in rules if profile.records[rule.layout].code == code}
    if len(words) > 1:
        return ""
    return words.pop() if words else code


@dataclass(slots=True)
class AnswerCount:
    """The lines under one summary. A line that cannot be read counts as a failure, because it may be one."""

    listed: int = 0
    failed: int = 0

    def complete(self, summary: Mapping[str, str]) -> dict[str, str]:
        """Return a summary with the status and the count that ESR left out."""
        has_failures = self.failed or summary.get("records_failed", "").strip("0")
        derived = {"file_status": "PARTIAL" if has_failures else "SUCCESS"}
        if "records_failed" not in summary:
            derived["records_listed"] = str(self.listed)
        return derived | dict(summary)


def count_answers(lines: Iterable[tuple[str, Mapping[str, str]]]) -> list[AnswerCount]:
    """Return a count for each summary among these (routing, fields). The first also covers the lines above it."""
    counts, has_summary = [AnswerCount()], False
    for routing, fields in lines:
        if routing == SUMMARY:
            if has_summary:
                counts.append(AnswerCount())
            has_summary = True
        else:
            counts[-1].listed += 1
            counts[-1].failed += routing != ANSWER or fields.get("load_status") != "SUCCESS"
    return counts
