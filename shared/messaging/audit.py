"""The audit entry message that services send to the console."""

from datetime import datetime
from typing import Final, Literal, get_args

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


def append_outcome(action: str, outcome: Outcome) -> str:
    """Return an action name as stored in the audit trail, such as ``files: release (refused)``."""
    return action if outcome == "done" else f"{action} ({outcome})"


def parse_outcome(stored_action: str) -> str:
    """Return the outcome that ``append_outcome`` added to a name."""
    return next((outcome for outcome in get_args(Outcome) if stored_action.endswith(f" ({outcome})")), "done")
