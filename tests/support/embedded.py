"""Embedded bridges start from a copy of a migrated data directory, instead of running initdb and every migration.

This applies to bridges in the test process. One in a subprocess, or in a test that uses ``without_template``, is
created as it is for a user.
"""

import subprocess
from contextlib import contextmanager
from functools import cache

import pytest

from esrbridge import folder_database
from esrbridge.folder import STATE
from esrbridge.folder_database import migrate_if_behind
from esrbridge.local import postgres
from esrbridge.local.cluster import Cluster
from shared.db.engine import make_engine
from tests.support.databases import DELETE_ALL_ROWS, execute_sql, tune_for_tests
from tests.support.waiting import run_in_thread

_RESTART_SEQUENCES = """
SELECT setval(format('%I.%I', schemaname, sequencename), start_value, false) FROM pg_sequences WHERE last_value > 0
"""

start_postgres = postgres
_create_cluster = Cluster._init_data_folder


@pytest.fixture(scope="session", autouse=True)
def _embedded_template(tmp_path_factory):
    @cache
    def build_template():
        folder = tmp_path_factory.mktemp("embedded-template")
        with postgres(folder, prefer_wheel=True) as server:
            tune_for_tests(server.url)
            run_in_thread(_migrate(server.url))
        return Cluster(folder)

    def create_from_template(cluster, programs):
        if cluster.folder.parent.name == STATE:
            template = build_template()
            _copy(template.password, template.data, cluster.folder)
        else:
            _create_cluster(cluster, programs)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Cluster, "_init_data_folder", create_from_template)
        yield


@pytest.fixture
def without_template(monkeypatch):
    monkeypatch.setattr(Cluster, "_init_data_folder", _create_cluster)


@pytest.fixture(scope="module")
def _module_cluster(tmp_path_factory):
    folder = tmp_path_factory.mktemp("cluster")
    with keep_database_running(folder) as server:
        yield folder / STATE / "postgres", server.url


@pytest.fixture
def reused_database(_module_cluster, tmp_path, monkeypatch):
    """Give the test's first bridge the module's running PostgreSQL, emptied, so that its sessions can be kept too.

    The bridge's folder has a link to it, so the test must not copy that folder or look into the database's files.
    """
    cluster, url = _module_cluster
    links = []

    def link_and_start(folder, **options):
        if not links and folder.is_relative_to(tmp_path) and not folder.exists():
            execute_sql(url, DELETE_ALL_ROWS, _RESTART_SEQUENCES)
            folder.parent.mkdir(parents=True, exist_ok=True)
            folder.symlink_to(cluster)
            links.append(folder)
        return start_postgres(folder, **options)

    monkeypatch.setattr(folder_database, "postgres", link_and_start)
    monkeypatch.setitem(globals(), "postgres", link_and_start)


def keep_database_running(folder):
    """Return a context manager that saves each command on ``folder`` the start and stop of PostgreSQL."""
    return postgres(folder / STATE / "postgres", prefer_wheel=True)


@contextmanager
def copied_bridge(source, target):
    """Copy the folder of a stopped bridge, so that a test can change it."""
    _copy(f"{source}/.", target)
    with keep_database_running(target):
        yield target


async def _migrate(url):
    engine = make_engine(url, name="test")
    await migrate_if_behind(engine)
    await engine.dispose()


def _copy(*paths):
    # Unlike shutil, cp keeps the owner, which PostgreSQL checks.
    subprocess.run(["cp", "-a", *paths], check=True)
