"""The part of the story that goes to ESR: a completion, its correction and withdrawal, and a rejection."""

from dataclasses import replace
from typing import Final

from msgspec.structs import replace as replace_fields

from esrbridge.rehearsal.feed import FeedStory
from esrbridge.rehearsal.sample_files import RehearsalError, SampleExchange, SampleFile
from esrbridge.rehearsal.sample_lines import Echo, Facts
from services.outbound.model.completions import DesiredCompletion, NextStep, PersonSummary
from services.outbound.model.esr_interface import describe_interface
from services.outbound.model.esr_records import CompletionContent, completion_record, make_reference
from services.outbound.model.esr_state import CompletionItem
from services.outbound.rules.to_esr.completions import decide_next_step
from shared import records
from shared.config import CompletionPolicy
from shared.esr import Kind
from shared.esr.translation.outgoing import OutgoingLine, spell_record
from shared.esr.translation.vocabulary import ANSWER, COMPLETION, SUMMARY, WITHDRAWAL

_MAX_ITEMS_PER_STEP: Final = 3
_IDENTIFYING_FACTS: Final = (
    "record_position", "person_id", "competence_id", "date_from", "confirmed_file",
    "confirmed_number",
)  # fmt: skip
_SENT_AS: Final = {"new": "a new record", "correction": "a correction", "withdrawal": "a withdrawal"}


class CompletionStory:
    """Each step returns what happened, or raises RehearsalError."""

    def __init__(self, exchange: SampleExchange, feed: FeedStory, kind: Kind) -> None:
        self._exchange = exchange
        self._profile = exchange.profile
        self._feed = feed
        self._kind = kind
        self._items: list[CompletionItem] = []
        self._sent_count = 0

    def complete(self) -> str:
        """Send a completion."""
        return self._reach(DesiredCompletion(self._build_content("02-24")))

    def correct(self) -> str:
        """Change its expiry or, where ESR can do more, its date."""
        content = self._build_content("02-25")
        if self._profile.abilities.correction == "same_day":
            content = replace_fields(self._build_content("02-24"), expires_on=content.expires_on)
        return self._reach(DesiredCompletion(content))

    def withdraw(self) -> str:
        """Take it back."""
        return self._reach(DesiredCompletion(self._items[-1].content, is_active=False))

    def reject(self) -> str:
        """Send another completion, which ESR refuses."""
        self._items = []
        answer = self._exchange_item(self._decide(DesiredCompletion(self._build_content("02-27"))), is_loaded=False)
        text = "with" if "message_text" in answer else "without"
        return f"it is recorded as rejected, with the code {answer.get('message_code', 'X200')} and {text} ESR's text"

    def _build_content(self, day: str) -> CompletionContent:
        definition = next(iter(self._feed.definitions.values()))
        return CompletionContent(
            competence_id=definition.competence_id, competence_name=definition.competence_name,
            achieved_on=f"2026-{day}", expires_on=f"2028-{day}", completed_at=f"2026-{day}T14:05:00",
            method=self._choose_method(), course="FIRE",
        )  # fmt: skip

    def _choose_method(self) -> str:
        """Return a method that the profile has a word for. The LMS's real ones are not known here."""
        sources = [
            source for rule in self._profile.dialect.list_outgoing(COMPLETION) for source in rule.sources.values()
        ]
        methods = [word for source in sources if "certification_method" in source.names for word in source.words]
        return methods[0] if methods else "Course"

    def _decide(self, desired: DesiredCompletion) -> NextStep:
        person, today = PersonSummary("employee", 1), self._exchange.now.date()
        return decide_next_step(
            desired, self._items, person, CompletionPolicy(), today, describe_interface(self._profile)
        )

    def _reach(self, desired: DesiredCompletion) -> str:
        sent = []
        for _ in range(_MAX_ITEMS_PER_STEP):
            step = self._decide(desired)
            if not step.change:
                break
            self._exchange_item(step, is_loaded=True)
            sent.append(_SENT_AS[step.change])
        results = [f"ESR is sent {' and '.join(sent)}, and its answer matches"] if sent else []
        if step.tasks:
            results.append("ESR's administrator gets a task on the worklist")
        if step.change or not results:
            raise RehearsalError("it does not reach ESR")
        return "; ".join(results)

    def _exchange_item(self, step: NextStep, *, is_loaded: bool) -> Facts:
        """Send a step's record, and return ESR's answer as the bridge reads it."""
        self._exchange.start_next_night()
        self._sent_count += 1
        vpd, change = self._exchange.vpd, step.change or "new"
        reference = step.reference or make_reference(vpd, self._sent_count)
        context = step.context
        if step.replaces and context.previous is None:
            context = replace_fields(context, previous=self._items[-1].content)
        facts = completion_record(vpd, reference, self._feed.person, step.content, change, step.replaces, context)
        facts["record_position"] = "1"
        line = spell_record(self._profile, self._kind, WITHDRAWAL if change == "withdrawal" else COMPLETION, facts)
        if line.faults:
            raise RehearsalError(
                f"{_SENT_AS[change]} cannot be written: {'; '.join(fault.text for fault in line.faults)}"
            )
        file = self._exchange.send(self._kind, [(line.layout, line.columns)])
        record_id = context.record_id or str(8100 + self._sent_count)
        facts |= {"echoed_reference": self._find_sent_reference(line), "esr_record_id": record_id if is_loaded else ""}
        facts["confirmed_record_type"] = self._profile.records[line.layout].code
        item = CompletionItem(reference, change, step.content, "confirmed", step.replaces, context=step.context)
        self._items.append(replace(item, esr_record_id=record_id, order=(file.number, 1)))
        return self._answer(file, facts, is_loaded=is_loaded)

    def _find_sent_reference(self, line: OutgoingLine) -> Echo:
        """Return what a line has in the column for our reference. ESR can repeat nothing else."""
        rules = self._profile.dialect.list_outgoing(COMPLETION, WITHDRAWAL)
        for rule in sorted(rules, key=lambda rule: rule.layout != line.layout):
            for column, source in rule.sources.items():
                if "lms_reference" in source.names and column in line.columns:
                    return Echo(line.columns[column])
        return Echo("")

    def _answer(self, file: SampleFile, sent: Facts, *, is_loaded: bool) -> Facts:
        detail, status = self._profile.abilities.answer_detail, "SUCCESS" if is_loaded else "FAIL"
        has_line = detail == "every_record" or (detail == "exceptions_only" and not is_loaded)
        about = {"confirmed_file": file.name, "confirmed_number": str(file.number)}
        message = {} if is_loaded else self._invent_message()
        line = {**sent, **about, **message, "load_status": status, "record_line": "2" if self._kind.header else "1"}
        summary = {**about, "records_read": "1", "records_warning": "0"}
        summary |= {"records_success": str(int(is_loaded)), "records_failed": str(int(not is_loaded))}
        summary |= {"file_status": "PARTIAL"} if has_line and not is_loaded else {**message, "file_status": status}
        kinds = self._exchange.list_kinds("answers")
        samples = self._exchange.invent(kinds, SUMMARY, {SUMMARY: summary})[:1]
        samples += self._exchange.invent(kinds, ANSWER, {ANSWER: line})[:1] if has_line else []
        answer: dict[str, str] = {}
        for received in self._exchange.receive(samples):
            answer |= records.decode(received).fields
        name = "load_status" if has_line else "file_status"
        if answer.get(name) != status and not (is_loaded and answer.get(name) == "PARTIAL" and detail != "file_only"):
            raise RehearsalError(f"no answer is read as {status}. Check the words of {name}, and the kind's detail")
        reference = sent["lms_reference"]
        if sent["echoed_reference"] and answer.get("echoed_reference", reference) != reference:
            raise RehearsalError(_describe_wrong_echo(sent))
        for name in _IDENTIFYING_FACTS:
            if answer.get(name, line[name]) != line[name]:
                raise RehearsalError(f"{name} of the answer does not match what was sent. Check its source and length")
        return answer

    def _invent_message(self) -> dict[str, str]:
        known = [entry.pattern for entry in self._profile.dialect.messages if entry.code == "B201"]
        codes = [pattern for pattern in known if " " not in pattern]
        return {
            "message_type": "ERROR",
            "message_code": codes[0] if codes else "B201",
            "message_text": known[0].replace("*", "9001") if known else "Person not found",
        }


def _describe_wrong_echo(sent: Facts) -> str:
    if sent["echoed_reference"] == sent.get("replaces_reference"):
        return (
            "ESR would echo the reference that is replaced, so its answer would match nothing. The correction replace "
            "needs one column for lms_reference and another for replaces_reference. With only one, choose another "
            "correction under abilities"
        )
    return "echoed_reference of the answer does not match what was sent. Check its source and length"
