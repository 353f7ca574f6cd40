"""Lists the audit trail of all services."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from shared.platform.features.declaration import Feature
from shared.platform.service.component import Context

if TYPE_CHECKING:
    from fastapi import APIRouter


def _add_routes(router: APIRouter, context: Context) -> None:
    from services.console.audit_trail import make_audit_router

    router.routes += make_audit_router(context.reader).routes


FEATURE: Final = Feature(add_routes=_add_routes)
