"""Records each request for a page that acts, or that shows people."""

import re
from collections.abc import Awaitable, Callable
from html import unescape
from typing import Final

from sqlalchemy.ext.asyncio import AsyncEngine
from starlette.responses import HTMLResponse, Response

from shared.audit.hashes import get_staff_key, hash_person_id
from shared.audit.people import find_labels
from shared.audit.scope import AuditScope, classify_status, use_scope
from shared.audit.trail import record

_WORD: Final = re.compile(r"\w+")


async def audit_page(engine: AsyncEngine, scope: AuditScope, render: Callable[[], Awaitable[Response]]) -> Response:
    """Render a page and record what came of it before it is sent, so that no data leaves unrecorded."""

    async def finish(status: int, shown: set[str]) -> None:
        if entries := scope.list_entries(classify_status(status), shown):
            async with engine.begin() as connection:
                await record(connection, *entries)

    try:
        with use_scope(scope):
            response = await render()
    except Exception:
        await finish(500, set())
        raise
    if "location" in response.headers:  # a redirect shows nobody
        scope.responses.clear()
        if not scope.is_action:
            scope.declared = None
            scope.person_ids.clear()
    await finish(response.status_code, await _find_shown_people(engine, scope, response))
    return response


async def _find_shown_people(engine: AsyncEngine, scope: AuditScope, response: Response) -> set[str]:
    """A page may fetch a whole list to count it or to pick one row, so its people are those who can be seen on it."""
    labels = find_labels(scope.responses, scope.vpd)
    if not labels:
        return set()
    if not isinstance(response, HTMLResponse):
        return set(labels)
    async with engine.connect() as connection:
        key = await get_staff_key(connection, scope.vpd)
    page = unescape(bytes(response.body).decode())
    words = set(_WORD.findall(page))

    def is_on_page(label: str) -> bool:
        return words.issuperset(_WORD.findall(label)) and label in page

    return {
        person_id
        for person_id, texts in labels.items()
        if hash_person_id(key, scope.vpd, person_id) in words or any(map(is_on_page, texts))
    }
