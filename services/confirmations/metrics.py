"""Metrics of ``confirmations`` that alerts use. See docs/runbook.md."""

from collections.abc import Iterable
from typing import Final

from shared import events
from shared.common.metrics.registry import Metrics
from shared.messaging.message import Message

_REJECTED: Final = events.NAMES[events.CompletionRejected]


def count_refusals(committed: Iterable[Message], metrics: Metrics) -> None:
    """Increment the refusal counter for each rejection among the committed messages."""
    for message in committed:
        if message.type == _REJECTED:
            event = events.decode(message.type, message.body)
            if isinstance(event, events.CompletionRejected):
                metrics.completions_refused.labels(event.vpd, event.code).inc()
