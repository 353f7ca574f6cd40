"""The AsyncAPI document has every event, exchange and queue."""

from shared import events
from shared.messaging.topology import EXCHANGES, QUEUES
from tools.reference.asyncapi import asyncapi


def test_every_event_type_exchange_and_queue_is_in_the_document() -> None:
    document = asyncapi()

    assert set(events.TYPES) < set(document["components"]["messages"])
    assert set(document["channels"]) == {*EXCHANGES, *(queue.name for queue in QUEUES)}


def test_every_event_has_a_summary_sentence() -> None:
    messages = asyncapi()["components"]["messages"]

    assert all(messages[name]["summary"].endswith(".") for name in events.TYPES)
