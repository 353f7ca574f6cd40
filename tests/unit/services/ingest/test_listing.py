"""Assumptions that the file list queries depend on."""

from pathlib import Path

from services.ingest import migrations
from services.ingest.schema import OF_FOLDERS


def test_filter_without_requests_matches_its_partial_index() -> None:
    (folder,) = migrations.__path__
    assert f'"{OF_FOLDERS}"' in (Path(folder) / "versions" / "0007_lists.py").read_text()
