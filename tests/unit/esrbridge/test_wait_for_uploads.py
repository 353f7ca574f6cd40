"""A one-shot run waits, for a limited time, for files that are still being written."""

from pathlib import Path
from types import SimpleNamespace

import pytest

from esrbridge import wait_for_uploads
from esrbridge.wait_for_uploads import wait_for_writers
from shared.config import BridgeConfig
from tests.support.trust_settings import build_trust_config

CONFIG = BridgeConfig(trusts=(build_trust_config(vpd="999"),))


def write_file(folder: Path, name: str) -> Path:
    path = folder / "999" / "from-lms" / name
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text("half")
    return path


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> SimpleNamespace:
    """A clock that only sleeping moves. ``on_sleep`` plays the program that writes the file."""

    def sleep(seconds: float) -> None:
        clock.seconds += seconds
        assert clock.seconds < 10 * wait_for_uploads.STABLE_SECONDS, "it waits for ever"
        clock.on_sleep()

    clock = SimpleNamespace(seconds=0.0, monotonic=lambda: clock.seconds, sleep=sleep, on_sleep=lambda: None)
    monkeypatch.setattr(wait_for_uploads, "time", clock)
    return clock


def test_a_file_is_waited_for_until_its_writer_closes_it(tmp_path: Path, clock, capsys) -> None:
    with write_file(tmp_path, "export.csv").open("ab", buffering=0) as file:
        clock.on_sleep = lambda: (
            file.write(b"more") if clock.seconds < 3 * wait_for_uploads.STABLE_SECONDS else file.close()
        )
        wait_for_writers(tmp_path, CONFIG)
    assert clock.seconds == pytest.approx(3 * wait_for_uploads.STABLE_SECONDS, abs=0.5)
    assert capsys.readouterr().err == "waiting for export.csv, which is still being written\n"


def test_open_but_unchanged_file_is_waited_for_only_briefly(tmp_path: Path, clock) -> None:
    with write_file(tmp_path, "export.csv").open("a"):
        wait_for_writers(tmp_path, CONFIG)
    assert clock.seconds == pytest.approx(wait_for_uploads.STABLE_SECONDS, abs=0.5)


def test_ignored_files_and_closed_files_are_not_waited_for(tmp_path: Path, clock, capsys) -> None:
    write_file(tmp_path, "whole.csv")
    with write_file(tmp_path, "export.csv.filepart").open("a"):
        wait_for_writers(tmp_path, CONFIG)
    assert (clock.seconds, capsys.readouterr().err) == (0, "")
