"""The audit entry message that services send to the console."""

from datetime import datetime
from typing import Final, Literal, get_args
from uuid import uuid4

import msgspec

from shared.messaging.message import Message
from shared.messaging.topology import AUDIT

Outcome = Literal["done", "refused", "no answer", "failed"]

AUDIT_QUEUE: Final = "console.audit"


class AuditEntry(msgspec.Struct, frozen=True, kw_only=True):
    """A record of an action or of access to personal data. It contains only IDs, never names or record values."""

    id: str
    vpd: str
    at: datetime
    service: str
    request_id: str
    who: str
    credential: str
    action: str
    outcome: Outcome
    why: str
    subject: str
    person_ids: tuple[str, ...] = ()
    """Used when ``subject`` is empty. The console stores them as keyed hashes, and only it holds the key."""

    def to_message(self) -> Message:
        """Return the entry as a message for the console."""
        return Message(
            exchange=AUDIT,
            type=f"{self.service}.audit",
            message_id=self.id,
            vpd=self.vpd,
            body=msgspec.json.encode(self),
            timestamp=int(self.at.timestamp()),
        )


def build_person_entry(
    *, service: str, vpd: str, person_id: str, who: str, action: str, why: str, at: datetime
) -> AuditEntry:
    """Return the entry for something that a service did to one person outside a request."""
    return AuditEntry(
        id=uuid4().hex,
        vpd=vpd,
        at=at,
        service=service,
        request_id="",
        who=who,
        credential="",
        action=action,
        outcome="done",
        why=why,
        subject="",
        person_ids=(person_id,),
    )


def append_outcome(action: str, outcome: Outcome) -> str:
    """Return an action name as stored in the audit trail, such as ``files: release (refused)``."""
    return action if outcome == "done" else f"{action} ({outcome})"


def parse_outcome(stored_action: str) -> str:
    """Return the outcome that ``append_outcome`` added to a name."""
    return next((outcome for outcome in get_args(Outcome) if stored_action.endswith(f" ({outcome})")), "done")
