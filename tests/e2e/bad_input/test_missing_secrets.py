"""In a folder, one trust's missing secret stops no other trust."""

import json

from tests.support.cli import run_cli
from tests.support.ingest.files import drop_file
from tests.support.settings_files import write_settings

LMS = {"driver": "moodle-plugin", "url": "https://lms.example", "token_file": "gone"}


def test_the_other_trusts_night_runs_and_its_own_needs_attention(tmp_path):
    write_settings(tmp_path, {"vpd": "992", "lms": LMS}, {"vpd": "991"})
    drop_file(tmp_path)

    trusts = json.loads(run_cli("once", tmp_path, "--json", code=1).stdout)["trusts"]

    assert trusts["991"]["accounts"]["permanent"] == 1
    assert "lms-waits" in [issue["what"] for issue in trusts["992"]["needs_somebody"]]
    assert "gone cannot be read" in trusts["992"]["findings"][0]["sentence"]
