"""ESR's confirmations, as competency receives them."""

from typing import Any

from shared import events
from shared.messaging.message import Message
from shared.messaging.topology import EVENTS
from tests.support.competency.mapping_rig import VPD, MappingRig

FIRST, SECOND = "CS_991_CST_CMP_20260303_00000001.DAT", "CS_991_CST_CMP_20260304_00000002.DAT"
NO_CAUSE = events.Cause("", "", 0)


async def deliver_events(rig: MappingRig, *incoming: events.Event) -> None:
    await rig.competency.on_events(
        [
            Message(
                exchange=EVENTS, type=events.NAMES[type(item)], message_id=str(index), vpd=VPD, body=events.encode(item)
            )
            for index, item in enumerate(incoming)
        ]
    )


def key_of(rig: MappingRig, person: str) -> str:
    completions = [
        item for item in rig.published if isinstance(item, events.CertificationCompleted) and item.person_id == person
    ]
    return completions[-1].key


def confirmation(
    rig: MappingRig, person: str, *, file: str = FIRST, element_id: str = "12000101", **overrides: Any
) -> events.Event:
    kind = overrides.pop("kind", events.CompletionConfirmed)
    fields = {
        "vpd": VPD, "cause": NO_CAUSE, "person_id": person, "key": key_of(rig, person), "sent_file": file,
        "reference": f"L991-{person}", "position": 1, "revision": 1,
    }  # fmt: skip
    if kind is events.CompletionConfirmed:
        fields |= {
            "esr_record_id": element_id, "competence_id": "100", "achieved_on": "2026-03-02",
            "expires_on": "2028-03-02",
        }  # fmt: skip
    event: events.Event = kind(**(fields | overrides))
    return event
