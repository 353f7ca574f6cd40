"""A folder in which ESR renames a ward, and sends a full file without its requirements."""

import json
from datetime import date

from tests.e2e import feed, story
from tests.support.cli import run_cli
from tests.support.e2e.starters import FIRE, IG, definition, organisation, training
from tests.support.embedded import reuse_database
from tests.support.trust_settings import format_settings

VPD, NOW = "999", ("--now", "2026-03-03T06:00")
REQUIRED = ("CMA", training(1, IG, "2026-01-10")[1] | {"competency_type": "REQUIREMENT", "person_id": ""})


def put_full_file(folder, number, ward, *more):
    day = date(2026, 3, 1 + number)
    records = [
        ("ORA", organisation("11")[1] | {"organisation_name": ward}), definition(FIRE, 2), definition(IG, 1),
        feed.person(1), feed.assignment(1, organisation_id="11"), *more,
    ]  # fmt: skip
    story.put(folder, VPD, feed.name(VPD, day, number, full=True), feed.feed(VPD, day, number, records, full=True))


def test_nothing_is_lost_and_the_empty_file_needs_attention_until_it_is_accepted(tmp_path):
    compliance = {"esr_requirements": "added", "rules": [{"subject": "fire_safety", "organisations": ["Elm Ward"]}]}
    trust = {"vpd": VPD, "lms": {"driver": "files"}, "compliance": compliance}
    (tmp_path / "bridge.yaml").write_text(format_settings({"trusts": [trust]}))
    put_full_file(tmp_path, 1, "Elm Ward", REQUIRED)
    with reuse_database(tmp_path):
        run_cli("once", tmp_path, "--now", "2026-03-02T06:00")
        put_full_file(tmp_path, 2, "Elm Frailty Unit")
        assert "requirements-empty" in run_cli("once", tmp_path, "--json", *NOW).stdout
        assert json.loads(run_cli("reports", "compliance", tmp_path, "--json", *NOW).stdout)["total"]["required"] == 2
        check = run_cli("requirements", "check", tmp_path, *NOW).stdout
        assert "renamed to 'Elm Frailty Unit'" in check
        assert "00000002.DAT has no requirements" in check
        run_cli(
            "requirements",
            "accept",
            tmp_path,
            "--kind",
            "requirements-empty",
            "--why",
            "ESR will send them next time",
            *NOW,
        )
        assert "requirements-empty" not in run_cli("once", tmp_path, "--json", "--now", "2026-03-04T01:00").stdout
