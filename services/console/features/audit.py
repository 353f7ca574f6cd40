"""Stores the audit trail of all services."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from shared.platform.features.declaration import Feature
from shared.platform.service.component import Context, Parts

if TYPE_CHECKING:
    from fastapi import APIRouter


def _build_parts(context: Context) -> Parts:
    from services.console.audit_store import AuditStore
    from shared.messaging.audit import AUDIT_QUEUE
    from shared.messaging.consumer import Consumer

    audit = AuditStore(context.work)
    return Parts(consumers=(Consumer(context.broker, AUDIT_QUEUE, audit.handle_messages, context.work.dead_letter),))


def _add_routes(router: APIRouter, context: Context) -> None:
    from services.console.audit_trail import make_audit_router

    router.routes += make_audit_router(context.reader).routes


FEATURE: Final = Feature(build_parts=_build_parts, add_routes=_add_routes)
