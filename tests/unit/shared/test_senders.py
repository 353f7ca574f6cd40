"""``esrbridge check`` finds sender tokens that are unusable or grant too much access."""

import pytest

from shared.config.loading import read_settings
from shared.settings.secrets import check_secrets
from tests.support.trust_settings import format_settings

TOKEN = "canary-token-of-a-sender"


@pytest.mark.parametrize(
    ("content", "expected"),
    [
        (TOKEN + "-2", {}),
        (None, {"992": "cannot be read"}),
        ("canary", {"992": "must contain at least 20 characters"}),
        (TOKEN + "£", {"992": "Use printable ASCII"}),
        (TOKEN + "-shared", {"992": "shared token"}),
        (TOKEN, {"991": "another trust", "992": "another trust"}),
    ],
)
def test_each_unusable_token_is_an_error_of_its_trust(tmp_path, monkeypatch, content, expected):
    monkeypatch.setenv("ESRBRIDGE_API_TOKEN", TOKEN + "-shared")
    (tmp_path / "991").write_text(TOKEN)
    if content:
        (tmp_path / "992").write_text(content)
    trusts = [{"vpd": vpd, "senders": [{"name": "lms", "token_file": vpd}]} for vpd in ("991", "992")]
    (tmp_path / "bridge.yaml").write_text(format_settings({"trusts": trusts}))
    sections = check_secrets(read_settings(tmp_path / "bridge.yaml").sections, tmp_path)
    errors = [(section.vpd, str(error)) for section in sections for error in section.faults]
    assert [vpd for vpd, _ in errors] == list(expected)
    assert all(expected[vpd] in text and "canary" not in text.replace(str(tmp_path), "") for vpd, text in errors)
