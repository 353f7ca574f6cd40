"""Refuses a request for a trust that the bridge does not know, which would otherwise look like a trust without data."""

import re
from collections.abc import Awaitable, Callable, Sequence
from typing import Final

from fastapi import HTTPException, Request
from sqlalchemy import text

from shared.config import TrustConfig
from shared.db.engine import TrustReader
from shared.platform.service.routing import VPD_PATTERN

_IS_UNSERVED: Final = text("""
SELECT EXISTS (SELECT FROM settings.removals WHERE part = :vpd)
    OR EXISTS (SELECT FROM settings.pauses WHERE vpd = :vpd AND since IS NOT NULL)
    OR EXISTS (SELECT FROM settings.faults WHERE part = :vpd)
""")
"""A trust that is removed, paused or has never had valid settings still has issues, and perhaps data."""


def create_trust_check(
    trusts: Callable[[], Sequence[TrustConfig]], reader: TrustReader
) -> Callable[[Request], Awaitable[None]]:
    """Create the FastAPI dependency that answers 404 for such a trust. ``trusts`` returns those that are served."""

    async def check_trust(request: Request) -> None:
        vpd = request.path_params.get("vpd")
        if vpd is None or any(trust.vpd == vpd for trust in trusts()):
            return
        if not re.fullmatch(VPD_PATTERN, vpd):
            raise HTTPException(422, "a trust's VPD has 3 or 4 digits")
        async with reader.shared_schema() as connection:
            if not await connection.scalar(_IS_UNSERVED, {"vpd": vpd}):
                raise HTTPException(404, "trust not found on this bridge")

    return check_trust
