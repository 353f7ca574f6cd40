"""Generates the AsyncAPI 3 document from the broker topology and message definitions."""

from typing import Any, Final

import msgspec

from shared import events
from shared.common.release import RELEASE
from shared.contracts.feeds.outcomes import Outcomes
from shared.messaging.topology import BUNDLES, DEAD, EVENTS, LMS, OUTCOMES, RECORDS, Topology
from shared.platform.bundles.bundle import Bundle

_MEANINGS: Final = {
    RECORDS: "One message per new or changed record in ESR's files; routing key <entity>.<action>.",
    LMS: "One message per completion that the LMS reports.",
    EVENTS: "Domain events; routing key <service>.<Event>.",
    OUTCOMES: "Line outcomes, published by the service that owns the lines.",
    BUNDLES: "Batched records from a full file after the first; routing key <service>.bundles.",
    DEAD: "Dead-lettered messages, each with a code and reason; routing key <queue>.dead.",
}


def asyncapi() -> dict[str, Any]:
    """Build the AsyncAPI document.

    A test checks that ``docs/asyncapi.json`` matches the result.
    """
    topology = Topology()
    kinds: list[type[msgspec.Struct]] = [*events.TYPES.values(), Outcomes, Bundle]
    _, components = msgspec.json.schema_components(kinds, ref_template="#/components/schemas/{name}")
    schemas = msgspec.json.decode(msgspec.json.encode(components))  # round-trip to turn tuples into lists
    messages = {name: _event(name, kind) for name, kind in sorted(events.TYPES.items())}
    messages["record"] = {
        "title": "A record",
        "summary": (
            "The columns of one record, keyed by profile name. All values are strings, with dates in ISO format."
        ),
        "contentType": "application/json",
        "headers": _headers(),
        "payload": {"type": "object", "additionalProperties": {"type": "string"}},
    }
    messages["outcomes"] = {
        "title": "Line outcomes for one file",
        "contentType": "application/json",
        "headers": _headers(),
        "payload": {"$ref": "#/components/schemas/Outcomes"},
    }
    messages["bundle"] = {
        "title": "Records from one full file",
        "contentType": "application/json",
        "headers": _headers(),
        "payload": {"$ref": "#/components/schemas/Bundle"},
    }
    return {
        "asyncapi": "3.0.0",
        "info": {"title": "ESR Bridge", "version": RELEASE, "description": "The messages on the broker."},
        "defaultContentType": "application/json",
        "channels": {
            **{name: _exchange(topology, name, messages) for name in topology.exchanges},
            **{queue.name: _queue(queue.name) for queue in topology.queues},
        },
        "operations": {
            f"{queue.owner}-consumes-{queue.name}": {
                "action": "receive",
                "channel": {"$ref": f"#/channels/{queue.name}"},
                "summary": ", ".join(f"{binding.exchange}: {binding.pattern}" for binding in queue.bindings),
            }
            for queue in topology.queues
        },
        "components": {"messages": messages, "schemas": schemas},
    }


def _event(name: str, kind: type[events.Event]) -> dict[str, Any]:
    return {
        "name": name,
        "title": kind.__name__,
        "summary": " ".join((kind.__doc__ or "").split()),
        "contentType": "application/json",
        "headers": _headers(),
        "payload": {"$ref": f"#/components/schemas/{kind.__name__}"},
    }


def _exchange(topology: Topology, name: str, messages: dict[str, Any]) -> dict[str, Any]:
    if name == EVENTS:
        carried = [key for key in messages if key in events.TYPES]
    else:
        carried = [{OUTCOMES: "outcomes", BUNDLES: "bundle"}.get(name, "record")]
    return {
        "address": name,
        "description": _MEANINGS[name],
        "messages": {key: {"$ref": f"#/components/messages/{key}"} for key in carried},
        "bindings": {
            "amqp": {"is": "routingKey", "exchange": {"name": name, "type": topology.kind(name), "durable": True}}
        },
    }


def _queue(name: str) -> dict[str, Any]:
    return {"address": name, "bindings": {"amqp": {"is": "queue", "queue": {"name": name, "durable": True}}}}


def _headers() -> dict[str, Any]:
    text, number = {"type": "string"}, {"type": "integer"}
    return {
        "type": "object",
        "required": ["vpd"],
        "properties": {
            "vpd": text, "stream": text, "file_no": number, "line": number, "traceparent": text, "told": text,
            "replay": number, "code": text, "reason": text, "queue": text,
        },
    }  # fmt: skip
