"""Erasing a person in a story, and searching for what is left."""

import asyncio

import asyncpg
from sqlalchemy.engine import make_url

from tests.support.kept_sessions import close_parked_sessions
from tests.support.personal_data import connect_to_folder, search_tables

ERASE = ("--yes", "--why", "request 17", "--json")


def search(trust, values):
    with connect_to_folder(trust.folder) as url:
        return asyncio.run(search_tables(url, values, trust.vpd))


def list_causes(trust):
    return [(issue["what"], issue["code"]) for issue in trust.report["trusts"][trust.vpd]["needs_somebody"]]


def copy_database(trust, source="", target=""):
    """Replace one database of the folder's server with a copy of another. The default is the bridge's."""

    async def copy(url):
        connection = await asyncpg.connect(url.set(database="template1").render_as_string(hide_password=False))
        await connection.execute(f"DROP DATABASE IF EXISTS {target or url.database} WITH (FORCE)")
        await connection.execute(f"CREATE DATABASE {target or url.database} TEMPLATE {source or url.database}")
        await connection.close()

    close_parked_sessions()
    with connect_to_folder(trust.folder) as url:
        asyncio.run(copy(make_url(url)))
