"""Resends replayed records that have no outcome although all queues are empty.

A queue may have been purged, or the broker restored without the message. A record keeps its version, so sending it
twice is harmless. A message without a source line has no outcome, and is not resent.
"""

import time
from collections import defaultdict
from collections.abc import Sequence
from datetime import timedelta
from typing import Final

import structlog
from sqlalchemy import text

from services.console import store
from services.console.dead_letters.actions import build_replay_message, replayed_values
from services.console.dead_letters.history import DeadLetterAction, record_actions
from services.console.dead_letters.validation import RecordValidator
from shared.db.conditions import has_rows
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.messaging.broker import Broker
from shared.messaging.topology import QUEUES

JOB: Final = "lost-replays"

OUTCOME_TIMEOUT: Final = timedelta(minutes=30)
"""How long to wait for a replayed record's outcome."""

POLL_INTERVAL_SECONDS: Final = 60.0
"""The time between two checks."""

MAX_RESENT: Final = 2_000
"""Maximum dead letters resent at once for a trust."""

AUDIT_REASON: Final = "no outcome was received, and the record is not in any queue"

log = structlog.get_logger(__name__)


class LostReplayResender:
    """Periodically finds lost replays and resends them."""

    def __init__(
        self, work: UnitOfWorkFactory, broker: Broker, vpds: Sequence[str], schemas: RecordValidator | None = None
    ) -> None:
        self._schemas = schemas or RecordValidator()
        self._work = work
        self._broker = broker
        self._vpds = list(vpds)
        self._polled_at = -POLL_INTERVAL_SECONDS

    async def run(self) -> int:
        """Resend lost records and return their count."""
        if time.monotonic() - self._polled_at < POLL_INTERVAL_SECONDS:
            return 0
        self._polled_at = time.monotonic()
        by_trust = await self._find()
        if not by_trust or any(
            [await self._broker.depth(queue.name) for queue in QUEUES]
        ):  # consumers are slow or down
            return 0
        return sum([await self._send(vpd, letters) for vpd, letters in by_trust.items()])

    async def _find(self) -> dict[str, list[str]]:
        params = {"vpds": self._vpds, "before": self._work.clock.now() - OUTCOME_TIMEOUT, "most": MAX_RESENT}
        by_trust = defaultdict(list)
        async with self._work.reading() as connection:
            for vpd, letter in await connection.execute(_LOST, params):
                by_trust[vpd].append(letter)
        return by_trust

    async def _send(self, vpd: str, letters: Sequence[str]) -> int:
        now = self._work.clock.now()
        async with self._work.unit() as uow:
            rows = (await store.lock_letters(uow.connection, vpd, letters)).values()
            lost = [row for row in rows if row.state == "replayed" and row.sent_at <= now - OUTCOME_TIMEOUT]
            uow.messages += [build_replay_message(row, self._schemas) for row in lost]
            await store.update_letters(uow.connection, vpd, [row.id for row in lost], replayed_values(now))
            await record_actions(
                uow.connection,
                vpd,
                now,
                [(row.id, DeadLetterAction("console", "replay", AUDIT_REASON)) for row in lost],
            )
        log.warning("replayed records lost, resending", vpd=vpd, count=len(lost))
        return len(lost)


_LOST: Final = text(
    "SELECT t.vpd, d.id FROM unnest(CAST(:vpds AS text[])) AS t(vpd) CROSS JOIN LATERAL ("
    "SELECT id FROM console.dead_letters d WHERE d.vpd = t.vpd AND d.state = 'replayed' AND d.line > 0 "
    "AND d.sent_at <= :before ORDER BY d.file_no, d.line, d.id LIMIT :most) d"
)
HAS_REPLAYED: Final = has_rows("console.dead_letters", "state = 'replayed'")
