"""Finds people by name or number."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Final

from services.people.features.records import build_projector
from shared.platform.features.declaration import Feature
from shared.platform.service.component import BackgroundTask, Context, Parts

if TYPE_CHECKING:
    from fastapi import APIRouter

    from services.people.search.index_cache import SearchIndexCache


def _build_indexes(context: Context) -> SearchIndexCache:
    from services.people.search.index_cache import SearchIndexCache
    from services.people.search.loading import load_people

    return SearchIndexCache(partial(load_people, context.share(build_projector)))


def _build_parts(context: Context) -> Parts:
    drop_erased = partial(context.share(_build_indexes).drop_erased, context.work)
    return Parts(jobs=(BackgroundTask("search-index", drop_erased, seldom=True),))


def _add_routes(router: APIRouter, context: Context) -> None:
    from services.people.api import add_search_routes

    add_search_routes(router, context.reader, context.share(build_projector), context.share(_build_indexes))


FEATURE: Final = Feature(build_parts=_build_parts, add_routes=_add_routes)
