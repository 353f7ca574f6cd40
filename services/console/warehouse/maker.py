"""The task that makes each trust's tables when its night is over."""

import random
from collections.abc import Mapping, Sequence
from time import monotonic
from typing import Final, NamedTuple

import structlog

from services.console.warehouse import store
from services.console.warehouse.drafts import Draft, DraftCollector
from services.console.warehouse.saving import save_draft
from services.console.warehouse.schedule import is_due
from shared.common.transient_errors import get_error_code, is_transient
from shared.config import TrustConfig
from shared.contracts.warehouse.sources import LIST_NIGHT_STATES
from shared.db.conditions import ALWAYS, NEVER
from shared.network.service_client import ServiceError
from shared.platform.service.component import Context
from shared.platform.service.peers import create_peer_client

RETRY_SECONDS: Final = 300.0

log = structlog.get_logger(__name__)


class _Failure(NamedTuple):
    code: str
    retry_at: float


class TableMaker:
    """Makes one set at a time, a step in each run. Nothing is stored until a set is complete."""

    def __init__(self, context: Context, trusts: Sequence[TrustConfig]) -> None:
        self._context = context
        self._trusts = trusts
        self._client = context.share(create_peer_client)
        self._pause_seconds = 0.0 if context.embedded else 2 * context.claim_seconds
        self._look_at = 0.0
        self._collector: DraftCollector | None = None
        self._failures: dict[str, _Failure] = {}

    def get_condition(self) -> str:
        """Return the SQL condition under which ``run`` looks for work. Only ``outbound`` knows whether there is any."""
        return ALWAYS if monotonic() >= self._look_at else NEVER

    def get_waiting(self) -> Mapping[str, str]:
        """Return the error code of each trust whose last attempt failed."""
        return {vpd: failure.code for vpd, failure in self._failures.items()}

    async def run(self) -> int:
        """Take a step, and return 1 if there was one."""
        if self._collector:
            return int(await self._try_step(self._collector))
        for draft in await self._list_due():
            if await self._try_step(DraftCollector(self._context, self._client, draft)):
                return 1
        self._look_at = monotonic() + self._pause_seconds
        return 0

    async def _list_due(self) -> list[Draft]:
        try:
            nights = await self._client.call(LIST_NIGHT_STATES)
        except ServiceError:  # it has an incident of its own
            return []
        async with self._context.work.reading() as connection:
            newest = await store.load_newest_sets(connection, list(nights))
        now, is_idle = self._context.clock.now(), self._context.embedded
        due = []
        for trust in self._trusts:
            night, previous = nights.get(trust.vpd), newest.get(trust.vpd)
            if not night or not is_due(previous, night, now, is_idle=is_idle, is_planning=trust.is_planning):
                self._failures.pop(trust.vpd, None)
            elif trust.vpd not in self._failures or self._failures[trust.vpd].retry_at <= monotonic():
                due.append(Draft(trust, now.date(), night, previous))
        random.shuffle(due)  # so that replicas seldom make the same set
        return due

    async def _try_step(self, collector: DraftCollector) -> bool:
        vpd = collector.draft.trust.vpd
        is_begun, self._collector = self._collector is not None, None
        try:
            return await self._take_step(collector, is_begun=is_begun)
        except Exception as error:  # a report must not stop other trusts' tables, or the rest of a folder's night
            if is_transient(error) and not isinstance(error, ServiceError):
                raise
            log.exception("failed to make the tables", vpd=vpd)
            self._failures[vpd] = _Failure(get_error_code(error), monotonic() + RETRY_SECONDS)
            return False

    async def _take_step(self, collector: DraftCollector, *, is_begun: bool) -> bool:
        draft = collector.draft
        if not is_begun and not await collector.collect_all_but_training():
            return False
        if draft.unread_training:
            await collector.collect_some_training()
            self._collector = collector
            return True
        async with self._context.work.engine.begin() as connection:
            await save_draft(connection, draft, self._context.clock.now())
        self._failures.pop(draft.trust.vpd, None)
        log.info("tables made", vpd=draft.trust.vpd, day=str(draft.day))
        return True
