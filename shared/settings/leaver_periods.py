"""Trusts' answers to how long leavers are kept. The bridge cannot edit their files, so it adds them to the settings."""

from typing import Final, TypeVar

from sqlalchemy import select, text
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.audit.entry import Entry
from shared.audit.trail import record
from shared.config import BridgeConfig, TrustConfig
from shared.config.keys import Origin
from shared.contracts.staff.erasure import SET_LEAVERS_ACTION
from shared.db import locks
from shared.errors import DecisionError
from shared.settings.live_trusts import request_reload
from shared.settings.schema import LEAVER_PERIODS

Config = TypeVar("Config", bound=BridgeConfig)

_SETTING: Final = "retention.leavers_days"
_KEYS: Final = (("retention", "leavers_days"), ("retention", "keep_leavers"))
_KEPT: Final = "kept"


async def apply_to(connection: AsyncConnection, config: Config) -> Config:
    """Return the settings from the files with the answers added.

    An answer ends once the files have their own, so that removing theirs later does not bring it back. A period for
    all trusts does not end it, because that could erase leavers whom the trust chose to keep.
    """
    in_files = [trust.vpd for trust in config.trusts if _has_own_answer(trust)]
    answers = {row.vpd: row.days for row in await connection.execute(_END_AND_LIST, {"in_files": in_files})}
    if not answers:
        return config
    trusts = tuple(_add_answer(trust, answers[trust.vpd]) if trust.vpd in answers else trust for trust in config.trusts)
    return config.model_copy(update={"trusts": trusts})


def _has_own_answer(trust: TrustConfig) -> bool:
    is_shared = any(trust.origins.get(key) is Origin.ALL_TRUSTS for key in _KEYS)
    return trust.retention.has_leavers_answer and not is_shared


def _add_answer(trust: TrustConfig, days: int | None) -> TrustConfig:
    retention = trust.retention.model_copy(update={"leavers_days": days, "keep_leavers": days is None})
    return trust.model_copy(update={"retention": retention}).with_origins(dict.fromkeys(_KEYS, Origin.DECISION))


async def is_answered(connection: AsyncConnection, trust: TrustConfig) -> bool:
    """Whether the trust has answered anywhere. The settings take a moment to follow a new answer."""
    return trust.retention.has_leavers_answer or await _is_stored(connection, trust.vpd)


async def save(connection: AsyncConnection, trust: TrustConfig, days: int | None, who: str, why: str) -> None:
    """Store a period, or with None that leavers are kept. Raises DecisionError if the trust's files decide."""
    await locks.lock_for_transaction(connection, locks.SETTINGS)
    if trust.retention.has_leavers_answer and not await _is_stored(connection, trust.vpd):
        raise DecisionError("the trust's settings say how long leavers are kept. Change 'retention' there")
    stored = (await connection.execute(select(LEAVER_PERIODS.c.days).where(LEAVER_PERIODS.c.vpd == trust.vpd))).first()
    before = {_SETTING: stored.days or _KEPT} if stored else {}
    entry = Entry(
        vpd=trust.vpd, who=who, action=SET_LEAVERS_ACTION, why=why, before=before, after={_SETTING: days or _KEPT}
    )
    await record(connection, entry)
    row = insert(LEAVER_PERIODS).values(vpd=trust.vpd, days=days)
    await connection.execute(row.on_conflict_do_update(constraint=LEAVER_PERIODS.primary_key, set_={"days": days}))
    await request_reload(connection, trust.vpd)


async def _is_stored(connection: AsyncConnection, vpd: str) -> bool:
    return await connection.scalar(select(LEAVER_PERIODS.c.vpd).where(LEAVER_PERIODS.c.vpd == vpd)) is not None


_END_AND_LIST: Final = text("""
WITH ended AS (DELETE FROM settings.leaver_periods WHERE vpd = ANY(CAST(:in_files AS text[])))
SELECT vpd, days FROM settings.leaver_periods WHERE vpd <> ALL(CAST(:in_files AS text[]))
""")
