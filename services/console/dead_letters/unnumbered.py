"""Closes the dead letters of rows without a number, once a trust has said that such people are not for ESR."""

from collections.abc import Sequence
from contextlib import suppress
from typing import Final

from sqlalchemy import select

from services.console import store
from services.console.schema import LETTERS
from shared.accounting import Fate
from shared.codes import LmsCode
from shared.config import TrustConfig
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import ConfigurationError
from shared.lms.files.profile import completions_profile

PAGE_SIZE: Final = 500


async def close_unnumbered(work: UnitOfWorkFactory, trusts: Sequence[TrustConfig]) -> int:
    """Close a page of each trust's dead letters. Return how many."""
    closed = 0
    for trust in filter(_ignores_unnumbered, trusts):
        query = select(LETTERS.c.id).filter_by(vpd=trust.vpd, state="open", code=LmsCode.L113.value)
        values = {"state": "resolved", "outcome": Fate.IGNORED_NOT_USED.group, "closed_at": work.clock.now()}
        async with work.engine.begin() as connection:
            letters = (await connection.scalars(query.limit(PAGE_SIZE).with_for_update(skip_locked=True))).all()
            if letters:
                await store.update_letters(connection, trust.vpd, letters, values)
        closed += len(letters)
    return closed


def _ignores_unnumbered(trust: TrustConfig) -> bool:
    with suppress(ConfigurationError):  # ingest reports it
        names = (trust.lms.completions_profile, *trust.lms.file_profiles.values())
        return any(completions_profile(name).ignores_unnumbered for name in names)
    return False
