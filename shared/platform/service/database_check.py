"""Tests for ``esrbridge doctor`` that a session's lock holds with a login to the database."""

from typing import Final

from fastapi import APIRouter
from sqlalchemy.ext.asyncio import AsyncEngine

from shared.common.transient_errors import get_error_code, is_transient
from shared.contracts.administration import connections as contract
from shared.contracts.administration.connections import ConnectionCheck
from shared.db import pooling
from shared.db.locks import check_session_locks
from shared.errors import DatabasePoolingError
from shared.platform.service.routing import handle

SECTION: Final = "database"

_CHECK_URL: Final = "Check the database's URL. docs/reference/codes.md lists the code."


async def check_database(engine: AsyncEngine, login: str) -> ConnectionCheck:
    """Test one login. A pooler can have a different mode for each."""
    name = f"{SECTION}.{login}"
    try:
        await check_session_locks(engine)
    except DatabasePoolingError as error:
        return ConnectionCheck(
            name=name, status="failed", code=error.code, detail=pooling.PROBLEM, remedy=f"{pooling.REMEDY}."
        )
    except Exception as error:
        if not is_transient(error):
            raise
        return ConnectionCheck(
            name=name,
            status="failed",
            code=get_error_code(error),
            detail="the database cannot be used",
            remedy=_CHECK_URL,
        )
    return ConnectionCheck(name=name, status="ok", code="", detail="a session's lock holds", remedy="")


def make_database_router(engine: AsyncEngine, service: str) -> APIRouter:
    """Return the route that tests a service's own login."""
    router = APIRouter(tags=["connections"])

    @handle(router, contract.CHECK_DATABASE, name="check_database")
    async def check_own_login() -> ConnectionCheck:
        """Test that a session's lock holds on this service's connection to PostgreSQL. Nothing is changed."""
        return await check_database(engine, service)

    return router
