"""OpenTelemetry tracing, off unless ``ESRBRIDGE_TRACING`` sets a sampling rate.

A trace follows one person in one file, from the line to the account, or one completion, from the LMS's line to ESR's
confirmation. Its id is derived from those identifiers, so every service and replica computes the same id and sampling
decision, even a day later. A message's ``traceparent`` shows whether it is sampled; for other messages, that check is
the only cost.
"""

import hashlib
import time
from collections.abc import Iterable, Mapping
from importlib import import_module
from typing import TYPE_CHECKING, Final

from shared import events
from shared.messaging.message import Message

if TYPE_CHECKING:
    from shared.messaging.tracing.spans import Spans

SAMPLED_SUFFIX: Final = "-01"
"""The suffix of a sampled trace's ``traceparent``."""

_COMPLETION_EVENTS: Final = (
    events.CertificationCompleted,
    events.CertificationWithdrawn,
    events.CompletionSent,
    events.CompletionWithheld,
    events.CompletionAnswer,
    events.ConfirmationOverdue,
)


class Tracer:
    """Decides which traces are sampled, and records their spans."""

    def __init__(self) -> None:
        self._sample_threshold = 0
        self._spans: Spans | None = None

    def start(self, service: str, share: float) -> None:
        """Start sampling this fraction of traces, from 0 to 1."""
        if share:
            self._spans = import_module("shared.messaging.tracing.spans").Spans(service)
            self._sample_threshold = int(share * 2**64)

    def stop(self) -> None:
        """Flush pending spans and stop sampling."""
        if self._spans is not None:
            self._sample_threshold = 0
            self._spans.close()
            self._spans = None

    def for_record(self, vpd: str, stream: str, file_no: int, fields: Mapping[str, str]) -> str:
        """Return the ``traceparent`` for a record's subject; empty if it is not sampled."""
        if not self._sample_threshold:
            return ""
        if user := fields.get("user_idnumber"):
            certification, completed_at = fields.get("certification_idnumber", ""), fields.get("completed_at", "")
            return self.for_completion(vpd, f"{user}|{certification}|{completed_at}")
        return self.for_person(vpd, stream, file_no, fields.get("person_id", ""))

    def for_event(self, event: events.Event) -> str:
        """Return the ``traceparent`` for an event's subject; empty if it is not sampled."""
        if not self._sample_threshold:
            return ""
        if isinstance(event, _COMPLETION_EVENTS):
            return self.for_completion(event.vpd, event.key)
        person_id = event.person.person_id if isinstance(event, events.PersonEvent) else getattr(event, "person_id", "")
        return self.for_person(event.vpd, event.cause.stream, event.cause.file_no, person_id)

    def for_person(self, vpd: str, stream: str, file_no: int, person_id: str) -> str:
        """Return the ``traceparent`` for a person in a file; empty if it is not sampled."""
        return self._sample(f"{vpd}/{stream}/{file_no}/{person_id}") if file_no and person_id else ""

    def for_completion(self, vpd: str, key: str) -> str:
        """Return the ``traceparent`` for a completion; empty if it is not sampled.

        The key begins with account, certification and timestamp; services append to it.
        """
        user, certification, timestamp, *_ = f"{key}||".split("|")
        return self._sample(f"{vpd}/{user}/{certification}/{timestamp[:10]}")

    def _sample(self, subject: str) -> str:
        digest = hashlib.blake2b(subject.encode(), digest_size=16).hexdigest()
        return f"00-{digest}-{digest[:16]}{SAMPLED_SUFFIX}" if int(digest[16:], 16) < self._sample_threshold else ""

    def record_sent(self, message: Message) -> None:
        """Record the root span for a published line."""
        if self._spans is not None:
            self._spans.record(message.type, message.traceparent, time.time_ns(), _span_attributes(message), first=True)

    def record_handled(self, queue: str, messages: Iterable[Message], started_ns: int) -> None:
        """Record spans for a batch of messages, from ``started_ns`` (epoch nanoseconds) until now."""
        if self._spans is not None:
            for message in messages:
                if message.traceparent.endswith(SAMPLED_SUFFIX):
                    attributes = _span_attributes(message) | {"queue": queue}
                    self._spans.record(message.type, message.traceparent, started_ns, attributes, first=False)

    def record_operation(self, operation: str, traceparents: Iterable[str], started_ns: int) -> None:
        """Record spans for a batched LMS operation."""
        if self._spans is not None:
            for traceparent in filter(None, traceparents):
                self._spans.record(f"lms {operation}", traceparent, started_ns, {}, first=False)


def _span_attributes(message: Message) -> dict[str, str | int]:
    return {"vpd": message.vpd, "file": message.file, "line": message.line}


TRACER: Final = Tracer()
"""The process-wide tracer. It samples nothing until it is started."""
