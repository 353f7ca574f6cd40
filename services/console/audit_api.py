"""The route that lists a trust's audit trail, as the Audit page does."""

from dataclasses import replace

from fastapi import APIRouter, Depends, HTTPException

from services.console import audit_trail, store
from services.console.audit_trail import AuditCursor, AuditFilter
from services.console.search_hashes import hash_staff_number
from shared.common.json_types import Json
from shared.contracts import console as contract
from shared.db.engine import TrustReader
from shared.platform.service.routing import Vpd, handle, reject_nul_characters


def make_audit_router(reader: TrustReader) -> APIRouter:
    """Return the route."""
    router = APIRouter(tags=["audit trail"], dependencies=[Depends(reject_nul_characters)])

    @handle(router, contract.LIST_AUDIT_ENTRIES)
    async def list_audit_entries(vpd: Vpd, query: contract.AuditQuery) -> Json:
        """List the audit entries that match all filters, newest first. People appear as keyed hashes."""
        cursor = AuditCursor.parse(query.after)
        if query.after and cursor is None:
            raise HTTPException(422, "'after' is not a valid page cursor")
        if query.person and query.about:
            raise HTTPException(422, "give either 'person' or 'about', not both")
        filters = AuditFilter(query.who, query.action, query.about, query.source).within_days(query.since, query.until)
        async with reader.trust(vpd) as connection:
            if query.person:
                key = await store.get_staff_key(connection, vpd)
                filters = replace(filters, about=hash_staff_number(key, vpd, query.person))
            rows = await audit_trail.list_entries(connection, vpd, filters, before=cursor, limit=query.limit + 1)
        page = rows[: query.limit]
        return {
            "entries": [audit_trail.describe_entry(row) for row in page],
            "next": str(audit_trail.make_cursor(page[-1])) if len(rows) > query.limit else "",
        }

    return router
