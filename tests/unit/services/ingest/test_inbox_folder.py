"""An inbound folder's old files are left alone, and every kind of change is still found."""

import os
from unittest.mock import patch

import pytest

from services.ingest.arrival.inbox_folder import RELIST_SECONDS, WATCHED_FILES, InboxFolder

OLDEST, NEWEST = "0.csv", "49.csv"


class Inbox:
    """A folder of 50 ingested files."""

    def __init__(self, path):
        for number in range(50):
            (path / f"{number}.csv").write_text("old")
            os.utime(path / f"{number}.csv", (number, number))
        os.utime(path, (50, 50))
        self.now = 0.0
        self.folder = InboxFolder(path, lambda: self.now)
        self.folder.ingested |= self.folder.poll()

    def poll(self, after_seconds=3.0):
        self.now += after_seconds
        return list(self.folder.poll())


@pytest.fixture
def inbox(tmp_path):
    idle = Inbox(tmp_path)
    assert idle.poll() == []
    return idle


def test_an_idle_scan_checks_only_the_folder_and_its_newest_files(inbox):
    with patch("os.stat", wraps=os.stat) as stat, patch("os.scandir", wraps=os.scandir) as scandir:
        assert inbox.poll() == []
    assert (stat.call_count, scandir.call_count) == (1 + WATCHED_FILES, 0)


@pytest.mark.parametrize("name", [OLDEST, "new.csv"])
def test_a_file_that_is_moved_in_is_found_at_once_and_until_it_is_ingested(inbox, tmp_path, name):
    (tmp_path / "upload").write_text("new")
    (tmp_path / "upload").replace(tmp_path / name)
    assert [inbox.poll() for _ in range(3)] == [[name]] * 3


def test_a_recent_file_that_is_overwritten_is_found_at_once(inbox, tmp_path):
    (tmp_path / NEWEST).write_text("new")
    assert inbox.poll() == [NEWEST]


def test_an_old_file_that_is_overwritten_is_found_by_the_next_listing(inbox, tmp_path):
    (tmp_path / OLDEST).write_text("new")
    assert inbox.poll(RELIST_SECONDS) == [OLDEST]


def test_a_check_for_unread_files_misses_nothing_and_alerts_the_scan(inbox, tmp_path):
    (tmp_path / OLDEST).write_text("new")
    assert list(inbox.folder.list_new()) == inbox.poll() == [OLDEST]


def test_a_folder_that_has_just_changed_is_not_trusted_to_show_the_next_change(tmp_path):
    inbox = Inbox(tmp_path)
    assert inbox.poll(1) == []
    (tmp_path / OLDEST).write_text("new")
    assert inbox.poll() == [OLDEST]


def test_a_deleted_file_takes_no_memory(inbox, tmp_path):
    (tmp_path / OLDEST).unlink()
    inbox.poll()
    assert OLDEST not in inbox.folder.ingested


@pytest.mark.parametrize("read", [InboxFolder.poll, InboxFolder.list_new])
def test_only_an_absent_folder_counts_as_empty(tmp_path, read):
    (tmp_path / "file").touch()
    (tmp_path / "link").symlink_to(tmp_path / "unmounted")
    assert read(InboxFolder(tmp_path / "absent")) == {}
    for name in ("file", "link"):
        with pytest.raises(OSError, match=name):
            read(InboxFolder(tmp_path / name))
