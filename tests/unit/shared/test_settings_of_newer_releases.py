"""During an upgrade, replicas of two releases run on settings stored by the newer one."""

import json
from pathlib import Path

import pytest

from services.people.restriction_store import parse_settings
from shared.config.mappings import mappings_from_json
from shared.errors import DecisionError
from shared.settings.parts import CONSOLE, build_config


def test_keys_that_only_a_newer_release_knows_keep_no_replica_from_working() -> None:
    trust = {"vpd": "991", "name": "Example Hospital", "yet_to_come": 1, "lms": {"driver": "files", "odd": {"a": 1}}}
    held = {"991": {"trust": trust, "files": {}}, CONSOLE: {"yet_to_come": True}}
    (read,) = build_config(held, {}, Path("/etc/esrbridge")).trusts
    assert (read.vpd, read.name, read.lms.driver) == ("991", "Example Hospital", "files")
    assert parse_settings({"include": {"payrolls": ["Monthly"]}, "yet_to_come": 1}).include.payrolls == ("Monthly",)


def test_mappings_are_read_with_what_a_newer_release_has_said_in_them_only_where_they_were_stored() -> None:
    said = json.loads('{"mappings": [{"competence_id": "1", "certification": "FIRE", "yet_to_come": 1}]}')
    assert mappings_from_json(said, stored=True).mappings[0].certification == "FIRE"
    with pytest.raises(DecisionError):
        mappings_from_json(said)
