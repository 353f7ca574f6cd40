"""Embedded bridges start from a copy of a migrated data directory, instead of running initdb and every migration.

This applies to bridges in the test process. One in a subprocess, or in a test that uses ``without_template``, is
created as it is for a user.
"""

import subprocess
from contextlib import contextmanager
from functools import cache

import pytest

from esrbridge.folder import STATE
from esrbridge.folder_database import migrate_if_behind
from esrbridge.local import postgres
from esrbridge.local.cluster import Cluster
from shared.db.engine import make_engine
from tests.support.databases import tune_for_tests
from tests.support.waiting import run_in_thread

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
