"""Saves work that a real process does once, and that tests would repeat for each of a thousand services and engines.

Both shortcuts use private parts of a library. If one stops working, delete it: tests only get slower.
"""

from functools import cached_property, partial

import pytest
from fastapi._compat.v2 import ModelField
from sqlalchemy.dialects.postgresql.asyncpg import PGDialect_asyncpg
from sqlalchemy.util import LRUCache

from shared.db import engine

MAX_COMPILED_STATEMENTS = 3000


@pytest.fixture(autouse=True, scope="session")
def _shortcuts():
    with pytest.MonkeyPatch.context() as patch:
        _build_validators_on_first_use(patch)
        _share_compiled_statements(patch)
        yield


def _build_validators_on_first_use(patch):
    """FastAPI builds a validator for every parameter of every route, several times over. A test calls a few routes."""
    build = ModelField.__post_init__

    def build_adapter(field):
        build(field)
        return vars(field)["_type_adapter"]

    adapter = cached_property(build_adapter)
    adapter.__set_name__(ModelField, "_type_adapter")
    patch.setattr(ModelField, "__post_init__", lambda _: None)
    patch.setattr(ModelField, "_type_adapter", adapter, raising=False)


def _share_compiled_statements(patch):
    """Each engine has its own cache of compiled SQL, keyed by its dialect. Ours are all set up alike."""
    options = {"compiled_cache": LRUCache(MAX_COMPILED_STATEMENTS)}
    patch.setattr(engine, "create_async_engine", partial(engine.create_async_engine, execution_options=options))
    patch.setattr(PGDialect_asyncpg, "__eq__", lambda one, other: type(one) is type(other), raising=False)
    patch.setattr(PGDialect_asyncpg, "__hash__", lambda dialect: hash(type(dialect)), raising=False)
