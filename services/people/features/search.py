"""Finds people by name or number."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Final

from services.people.features.records import build_projector
from shared.platform.features.declaration import Feature, load_service
from shared.platform.service.component import BackgroundTask, Context, Parts

if TYPE_CHECKING:
    from fastapi import APIRouter

    from services.people.search.index_cache import SearchIndexCache
    from shared.platform.service.person_lookup import PersonLookup


def _build_indexes(context: Context) -> SearchIndexCache:
    from services.people.search.index_cache import SearchIndexCache
    from services.people.search.loading import load_people

    return SearchIndexCache(partial(load_people, context.share(build_projector)))


def _build_parts(context: Context) -> Parts:
    drop_erased = partial(context.share(_build_indexes).drop_erased, context.work)
    return Parts(jobs=(BackgroundTask("search-index", drop_erased, seldom=True),))


def _add_routes(router: APIRouter, context: Context) -> None:
    from services.people.api import add_search_routes

    add_search_routes(router, context.reader, context.share(_build_indexes))


def _build_lookup(context: Context) -> PersonLookup:
    from services.people.search.lookup import look_up
    from shared.platform.service.person_lookup import PersonLookup, find_own

    ask = partial(look_up, context.reader, context.share(_build_indexes))
    return PersonLookup(ask, partial(find_own, context.reader, load_service("people").personal_data))


FEATURE: Final = Feature(build_parts=_build_parts, add_routes=_add_routes, build_lookup=_build_lookup)
