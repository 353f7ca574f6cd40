"""Embedded bridges start from templates that are built once a run: a migrated data directory, or a loaded trust.

This applies to bridges in the test process. One in a subprocess, or in a test that uses ``without_template``, is
created as it is for a user.
"""

import json
import shutil
import subprocess
import sys
from contextlib import contextmanager, suppress

import asyncpg
import pytest

from esrbridge.folder import STATE
from esrbridge.folder_database import migrate_if_behind
from esrbridge.local.cluster import Cluster, running_cluster
from esrbridge.local.processes import locked
from shared.db.engine import make_engine
from tests.support import kept_sessions
from tests.support.databases import tune_for_tests
from tests.support.reused_servers import FILLED_BY_MIGRATIONS, POOL
from tests.support.waiting import run_in_thread
from tools.servers import postgres

_LIST_SEQUENCES = "SELECT format('%I.%I', schemaname, sequencename), last_value FROM pg_sequences WHERE last_value > 0"
_LIST_USED_TABLES = f"""
SELECT schemaname, relname FROM pg_stat_user_tables
WHERE relname NOT IN {FILLED_BY_MIGRATIONS} AND pg_relation_size(relid) > 0
"""

_create_cluster = Cluster._init_data_folder


@pytest.fixture(scope="session")
def _build_once(request, tmp_path_factory):
    """A function that returns a named template's folder. The first worker to ask builds it, and the others wait."""
    run_folder = tmp_path_factory.getbasetemp()
    if hasattr(request.config, "workerinput"):
        run_folder = run_folder.parent

    def build_once(name, build):
        template = run_folder / f"template-{name}"
        with locked(run_folder / f"template-{name}.lock"):
            if not template.exists():
                # A build that fails must leave nothing for the next test to copy.
                unfinished = tmp_path_factory.mktemp("unfinished-template")
                build(unfinished)
                unfinished.rename(template)
        return template

    return build_once


@pytest.fixture(scope="session", autouse=True)
def _embedded_template(_build_once):
    def build_template(folder):
        with postgres(folder, prefer_wheel=True) as server:
            tune_for_tests(server.url)
            run_in_thread(_migrate(server.url))

    def create_from_template(cluster, programs):
        if cluster.folder.parent.name == STATE:
            template = Cluster(_build_once("migrated", build_template))
            _copy(template.password, template.data, cluster.folder)
        else:
            _create_cluster(cluster, programs)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Cluster, "_init_data_folder", create_from_template)
        yield


@pytest.fixture
def own_database(monkeypatch):
    """Give a story's folder its own server, because the test copies the database or looks into its files."""
    monkeypatch.setattr(POOL, "is_wanted", False)


@pytest.fixture
def without_template(own_database, monkeypatch):
    monkeypatch.setattr(Cluster, "_init_data_folder", _create_cluster)


@pytest.fixture(scope="module")
def _module_server():
    with POOL.lend() as server:
        yield server


@pytest.fixture
def reused_database(_module_server, tmp_path, monkeypatch):
    """Give the test's first bridge the module's running PostgreSQL, emptied, so that its sessions can be kept too.

    The bridge's folder has a link to it, so the test must not copy that folder or look into the database's files.
    """
    links = []

    def link_and_start(folder):
        if not links and folder.is_relative_to(tmp_path) and not folder.exists():
            _link_emptied_server(folder, _module_server)
            links.append(folder)
        return running_cluster(folder)

    for module in ("esrbridge.folder_database", "tools.servers.postgres"):
        monkeypatch.setattr(sys.modules[module], "running_cluster", link_and_start)


@pytest.fixture(scope="module")
def copy_loaded_trust(_module_server, _build_once):
    """A function that fills a folder with the files and rows that ``await load(folder)`` leaves, and returns it.

    ``load`` is a module-level function, and is called once a run. The rows go into the module's running PostgreSQL, so
    that its sessions are kept. The limits of ``reused_database`` apply, and each copy replaces the last one's rows.
    """

    def copy(load, folder):
        def build_template(template):
            link = template / "files" / STATE / "postgres"
            _link_emptied_server(link, _module_server)
            run_in_thread(load(template / "files"))
            link.unlink()
            run_in_thread(_save_rows(_module_server.url, template))

        template = _build_once(f"{load.__module__}.{load.__name__}", build_template)
        _copy(f"{template}/files/.", folder)
        _link_emptied_server(folder / STATE / "postgres", _module_server)
        run_in_thread(_restore_rows(_module_server.url, template))
        return folder

    return copy


@pytest.fixture
def restore_afterwards(reused_database, _module_server, tmp_path_factory):
    """A context manager that backs up the rows of ``reused_database``, and restores them when its block ends."""

    @contextmanager
    def restore():
        backup = tmp_path_factory.mktemp("backup")
        run_in_thread(_save_rows(_module_server.url, backup))
        yield
        _module_server.empty()
        run_in_thread(_restore_rows(_module_server.url, backup))

    return restore


def keep_database_running(folder):
    """Return a context manager that saves each command on ``folder`` the start and stop of PostgreSQL."""
    return postgres(folder / STATE / "postgres", prefer_wheel=True)


@contextmanager
def reuse_database(folder):
    """Like ``keep_database_running``, but a new folder gets a link to a reused server, whose sessions are kept.

    The folder loses its database when the block ends. It must not be copied, or have the database's files replaced.
    """
    link = folder / STATE / "postgres"
    if link.exists() or not (POOL.is_wanted and kept_sessions.are_kept()):
        with keep_database_running(folder) as server:
            yield server
        return
    with POOL.lend() as server:
        link.parent.mkdir(parents=True, exist_ok=True)
        link.symlink_to(server.folder)
        try:
            yield server
        finally:
            # A broken link fails a later command, which would otherwise see another test's rows or none.
            link.unlink(missing_ok=True)
            with suppress(FileNotFoundError):  # the test has removed the folder
                link.symlink_to("database-was-returned")


@contextmanager
def copied_bridge(source, target):
    """Copy a stopped bridge's files and rows, so that a test can change them. See ``reuse_database`` for the limits."""
    rows = source.with_name(f"{source.name}.rows")
    if not rows.exists():
        rows.mkdir()
        with keep_database_running(source) as server:
            run_in_thread(_save_rows(server.url, rows))
    shutil.copytree(source, target, ignore=shutil.ignore_patterns("postgres"), dirs_exist_ok=True)
    with reuse_database(target) as server:
        run_in_thread(_restore_rows(server.url, rows))
        yield target


def _link_emptied_server(link, server):
    server.empty()
    link.parent.mkdir(parents=True, exist_ok=True)
    link.symlink_to(server.folder)


async def _save_rows(url, template):
    connection = await asyncpg.connect(url)
    try:
        for schema, table in await connection.fetch(_LIST_USED_TABLES):
            await connection.copy_from_table(table, schema_name=schema, output=template / f"{schema}.{table}.rows")
        sequences = dict(await connection.fetch(_LIST_SEQUENCES))
        (template / "sequences.json").write_text(json.dumps(sequences))
    finally:
        await connection.close()


async def _restore_rows(url, template):
    # A replica checks no foreign keys, and fires no triggers, whose rows the template already has.
    connection = await asyncpg.connect(url, server_settings={"session_replication_role": "replica"})
    try:
        for path in template.glob("*.rows"):
            schema, table = path.stem.split(".")
            await connection.copy_to_table(table, schema_name=schema, source=path)
        sequences = json.loads((template / "sequences.json").read_text())
        await connection.executemany("SELECT setval($1::text, $2)", sequences.items())
    finally:
        await connection.close()


async def _migrate(url):
    engine = make_engine(url, name="test")
    await migrate_if_behind(engine)
    await engine.dispose()


def _copy(*paths):
    # Unlike shutil, cp keeps the owner, which PostgreSQL checks.
    subprocess.run(["cp", "-a", *paths], check=True)
