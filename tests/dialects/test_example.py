"""The example of docs/reference/profiles.md runs the story's first three nights with its published profile alone."""

import json

from tests.dialects import story
from tests.dialects.example import MORNING_AFTER, NIGHTS, SETTINGS, VPD, assert_story_has_arrived
from tests.dialects.known import EXAMPLE
from tests.dialects.trust import Trust
from tests.e2e.trusts import write_settings
from tests.support.cli import run_cli
from tests.support.embedded import reuse_database


def test_three_nights_in_a_folder(tmp_path):
    write_settings(tmp_path, {VPD: SETTINGS})
    trust = Trust(EXAMPLE, tmp_path, VPD)

    run_cli("check", tmp_path)
    with reuse_database(tmp_path):
        for day in NIGHTS:
            story.play_day(trust, day)
            run_cli("once", tmp_path, "--now", f"{day}T18:30")
        worklist = json.loads(run_cli("completions", "worklist", tmp_path, "--json").stdout)
    trust.esr.receive_files(MORNING_AFTER)

    assert_story_has_arrived(trust, worklist)
