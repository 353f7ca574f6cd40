"""Which stored rights survive in settings files that have errors."""

import pytest

from shared.config.loading import read_settings
from shared.settings.parts import build_config, split_config
from shared.settings.revocation import ListedRights

SETTINGS = """
trusts:
  - vpd: 991
    senders:
      - {name: lms, token_file: ./secrets/lms}
      - {name: lms-new, token_file: secrets/lms-new}
console:
  address: https://console.example
  sign_in: {issuer: "https://id.example", client_id: bridge}
  grants:
    - {group: Ward staff, trust: 991, roles: [manager], organisations: [10, 11]}
    - {group: hosts, trust: "*", roles: [operator, approver]}
  tokens:
    - {name: ann, token_file: secrets/ann, grants: [{trust: 991, roles: [viewer]}]}
    - {name: anna, token_file: secrets/anna, grants: [{trust: 991, roles: [viewer]}]}
"""
ALL = {"lms", "lms-new", "Ward staff", "hosts", "ann", "anna", "sign_in"}


def list_rights(folder, edited):
    path = folder / "bridge.yaml"
    path.write_text(SETTINGS)
    stored = {part.name: part.said for part in split_config(read_settings(path)).parts}
    path.unlink()
    if edited:
        path.write_text(edited)
    config = build_config(ListedRights(path, [path]).restrict(stored, stored), {}, folder)
    names = {token.name for token in (*config.trusts[0].senders, *config.console.tokens)}
    switches = {"sign_in"} if config.console.sign_in else set()
    return names | switches | {grant.group for grant in config.console.grants}


@pytest.mark.parametrize("error", ["  colour: red", "  colour: [", "  colour: &loop [*loop]"])
@pytest.mark.parametrize(
    ("old", "new", "revoked"),
    [
        ("tokens:", "tokns:", None),
        ("- {name: ann,", "# - {name: ann,", "ann"),
        ("- {name: lms, token_file: ./secrets/lms}", "", "lms"),
        (", approver", "", "hosts"),
        ("10, 11", "10", "Ward staff"),
        ("sign_in:", "# sign_in:", "sign_in"),
    ],
)
def test_only_what_was_taken_away_is_revoked(tmp_path, old, new, revoked, error):
    assert list_rights(tmp_path, SETTINGS.replace(old, new) + error) == ALL - {revoked}


def test_a_missing_file_revokes_nothing(tmp_path):
    assert list_rights(tmp_path, None) == ALL
