"""Saves work that a real process does once, and that tests would repeat for each of a thousand services and engines.

The shortcuts use private parts of libraries. If one stops working, delete it: tests only get slower.
"""

import gc
import sys
from functools import cached_property, lru_cache, partial
from importlib.util import find_spec

import jinja2
import pytest
import yaml
from fastapi._compat.v2 import ModelField
from sqlalchemy import Engine
from sqlalchemy.dialects.postgresql.asyncpg import PGDialect_asyncpg
from sqlalchemy.sql import _elements_constructors
from sqlalchemy.util import LRUCache

from shared.db import engine
from shared.formats.parsing import yaml_reader
from tests.support.lazy_routes import analyse_routes_on_first_use

MAX_COMPILED_STATEMENTS = 10_000


@pytest.fixture(autouse=True, scope="session")
def _shortcuts():
    with pytest.MonkeyPatch.context() as patch:
        _build_validators_on_first_use(patch)
        analyse_routes_on_first_use(patch)
        _share_compiled_statements(patch)
        _share_text_statements(patch)
        _share_compiled_templates(patch)
        _share_parsed_settings(patch)
        _remember_that_sniffio_is_missing(patch)
        yield


@pytest.fixture(autouse=True, scope="module")
def _nothing_left_to_slow_later_files():
    had_listeners = Engine._has_events
    yield
    Engine._has_events = had_listeners  # it stays set after the last listener has been removed
    # Caches grow from file to file, and every full garbage collection would scan them again.
    gc.collect()
    gc.freeze()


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


def _share_text_statements(patch):
    """Every command builds its services' statements again. Those from ``text`` never change, so one of each will do."""
    build = lru_cache(MAX_COMPILED_STATEMENTS)(_elements_constructors.TextClause)
    patch.setattr(_elements_constructors, "TextClause", build)


def _share_compiled_templates(patch):
    """Each console has its own environment, which would compile the same pages again."""
    compile_template = jinja2.Environment.compile
    compiled = {}

    def compile_once(environment, source, name=None, filename=None, **options):
        if filename is None or options:
            return compile_template(environment, source, name, filename, **options)
        if (filename, source) not in compiled:
            compiled[filename, source] = compile_template(environment, source, name, filename)
        return compiled[filename, source]

    patch.setattr(jinja2.Environment, "compile", compile_once)


def _share_parsed_settings(patch):
    """Every command reads ``bridge.yaml`` again. Its values are still built again from the shared nodes."""
    loader = yaml_reader._StringLoader

    @lru_cache
    def parse(text):
        return yaml.SafeLoader.get_single_node(loader(text))

    def get_single_node(instance):
        text = instance.buffer.removesuffix("\0")
        has_merge_key = "<<" in text  # building the values would change the nodes
        return parse.__wrapped__(text) if has_merge_key else parse(text)

    patch.setattr(loader, "get_single_node", get_single_node)


def _remember_that_sniffio_is_missing(patch):
    """httpx2 searches the whole path for this optional package in every request to an application in this process."""
    if find_spec("sniffio") is None:
        patch.setitem(sys.modules, "sniffio", None)
