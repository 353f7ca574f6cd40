from pathlib import Path

import pytest

from tests.acceptance.real_totara import PREFIX, VARIABLES
from tests.acceptance.sites import open_site


def test_half_configured_real_site_is_an_error(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    for name in VARIABLES:
        monkeypatch.delenv(PREFIX + name, raising=False)
    monkeypatch.setenv(f"{PREFIX}CLIENT_ID", "esr-bridge")
    with pytest.raises(RuntimeError, match=f"also set {PREFIX}URL"), open_site(tmp_path):
        pass
