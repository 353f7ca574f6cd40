"""A simulator's file that stays open between transactions behaves like one that is opened for each."""

import shutil

import pytest

from sandbox import database

SCHEMA = "create table meta (name text primary key, value text)"


def create_file(path, site):
    database.create_database(path, SCHEMA, {"site": site})
    return path


def read_site(path):
    with database.transaction(path) as connection:
        return connection.execute("select value from meta").fetchone()["value"]


@pytest.mark.parametrize("replace", [shutil.copy, shutil.move])
def test_a_replaced_file_is_read_again(tmp_path, replace):
    """SQLite would not notice, because both files have had the same number of commits."""
    state, backup = create_file(tmp_path / "state", "one"), create_file(tmp_path / "backup", "two")
    assert read_site(state) == "one"
    replace(backup, state)
    assert read_site(state) == "two"
