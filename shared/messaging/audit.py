"""An entry of the audit trail, as a service sends it to the console."""

from datetime import datetime
from typing import Final, Literal, get_args

import msgspec

from shared.messaging.message import Message
from shared.messaging.topology import AUDIT

Outcome = Literal["done", "refused", "no answer", "failed"]

AUDIT_QUEUE: Final = "console.audit"


class AuditEntry(msgspec.Struct, frozen=True, kw_only=True):
    """An action or a view of personal data. It holds IDs only, never a record's names or values."""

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
    """Where ``subject`` is empty. The console stores their keyed hashes, for which only it has the key."""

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


def append_outcome(action: str, outcome: Outcome) -> str:
    """Return an action's name as the trail stores it, such as ``files: release (refused)``."""
    return action if outcome == "done" else f"{action} ({outcome})"


def parse_outcome(stored_action: str) -> str:
    """Return the outcome that ``append_outcome`` added to a name."""
    return next((outcome for outcome in get_args(Outcome) if stored_action.endswith(f" ({outcome})")), "done")
