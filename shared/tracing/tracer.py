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
    from shared.tracing.spans import Spans

KEPT: Final = "-01"
"""The suffix of a sampled trace's ``traceparent``."""

_OF_COMPLETIONS: Final = (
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
        self._kept = 0
        self._spans: Spans | None = None

    def begin(self, service: str, share: float) -> None:
        """Start sampling this fraction of traces, from 0 to 1."""
        if share:
            self._spans = import_module("shared.tracing.spans").Spans(service)
            self._kept = int(share * 2**64)

    def end(self) -> None:
        """Flush pending spans and stop sampling."""
        if self._spans is not None:
            self._kept = 0
            self._spans.close()
            self._spans = None

    def of_record(self, vpd: str, stream: str, file_no: int, fields: Mapping[str, str]) -> str:
        """Return the ``traceparent`` for a record's subject; empty if it is not sampled."""
        if not self._kept:
            return ""
        if user := fields.get("user_idnumber"):
            certification, completed_at = fields.get("certification_idnumber", ""), fields.get("completed_at", "")
            return self.of_completion(vpd, f"{user}|{certification}|{completed_at}")
        return self.of_person(vpd, stream, file_no, fields.get("person_id", ""))

    def of_event(self, event: events.Event) -> str:
        """Return the ``traceparent`` for an event's subject; empty if it is not sampled."""
        if not self._kept:
            return ""
        if isinstance(event, _OF_COMPLETIONS):
            return self.of_completion(event.vpd, event.key)
        person_id = event.person.person_id if isinstance(event, events.PersonEvent) else getattr(event, "person_id", "")
        return self.of_person(event.vpd, event.cause.stream, event.cause.file_no, person_id)

    def of_person(self, vpd: str, stream: str, file_no: int, person_id: str) -> str:
        """Return the ``traceparent`` for a person in a file; empty if it is not sampled."""
        return self._picked(f"{vpd}/{stream}/{file_no}/{person_id}") if file_no and person_id else ""

    def of_completion(self, vpd: str, key: str) -> str:
        """Return the ``traceparent`` for a completion; empty if it is not sampled.

        The key begins with account, certification and timestamp; services append to it.
        """
        user, certification, moment, *_ = f"{key}||".split("|")
        return self._picked(f"{vpd}/{user}/{certification}/{moment[:10]}")

    def _picked(self, subject: str) -> str:
        said = hashlib.blake2b(subject.encode(), digest_size=16).hexdigest()
        return f"00-{said}-{said[:16]}{KEPT}" if int(said[16:], 16) < self._kept else ""

    def sent(self, message: Message) -> None:
        """Record the root span for a published line."""
        if self._spans is not None:
            self._spans.tell(message.type, message.traceparent, time.time_ns(), _about(message), first=True)

    def handled(self, queue: str, messages: Iterable[Message], began: int) -> None:
        """Record spans for a batch of messages, from ``started_ns`` (epoch nanoseconds) until now."""
        if self._spans is not None:
            for message in messages:
                if message.traceparent.endswith(KEPT):
                    about = _about(message) | {"queue": queue}
                    self._spans.tell(message.type, message.traceparent, began, about, first=False)

    def operated(self, operation: str, traceparents: Iterable[str], began: int) -> None:
        """Record spans for a batched LMS operation."""
        if self._spans is not None:
            for traceparent in filter(None, traceparents):
                self._spans.tell(f"lms {operation}", traceparent, began, {}, first=False)


def _about(message: Message) -> dict[str, str | int]:
    return {"vpd": message.vpd, "file": message.file, "line": message.line}


TRACER: Final = Tracer()
"""The process-wide tracer. It samples nothing until it is started."""
