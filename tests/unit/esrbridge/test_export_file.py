"""The reader of a trust's export holds only a bounded part of it in memory."""

from zipfile import ZipFile

import pytest

from esrbridge.moving import export_file
from shared.errors import ConfigurationError


def test_a_manifest_past_the_size_limit_is_told_the_limit(tmp_path, monkeypatch):
    monkeypatch.setattr(export_file, "MAX_INDEX_BYTES", 1024)
    with ZipFile(tmp_path / "export.zip", "w") as bundle:
        bundle.writestr(export_file.MANIFEST, " " * 1025)
    with pytest.raises(ConfigurationError, match="larger than 1 KiB"), export_file.open_export(tmp_path / "export.zip"):
        pass
