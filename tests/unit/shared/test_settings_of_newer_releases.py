"""During an upgrade, replicas of two releases run on settings stored by the newer one."""

import json
from pathlib import Path

import pytest

from services.people.restriction_store import parse_settings
from shared.config.mappings import mappings_from_json
from shared.errors import DecisionError
from shared.settings.parts import CONSOLE, build_config


def test_keys_of_a_newer_release_are_ignored_in_stored_settings() -> None:
    trust = {"vpd": "991", "name": "Example Hospital", "yet_to_come": 1, "lms": {"driver": "files", "odd": {"a": 1}}}
    stored = {"991": {"trust": trust, "files": {}}, CONSOLE: {"yet_to_come": True}}
    (loaded,) = build_config(stored, {}, Path("/etc/esrbridge")).trusts
    assert (loaded.vpd, loaded.name, loaded.lms.driver) == ("991", "Example Hospital", "files")
    assert parse_settings({"include": {"payrolls": ["Monthly"]}, "yet_to_come": 1}).include.payrolls == ("Monthly",)


def test_unknown_mapping_keys_are_tolerated_only_in_stored_mappings() -> None:
    content = json.loads('{"mappings": [{"competence_id": "1", "certification": "FIRE", "yet_to_come": 1}]}')
    assert mappings_from_json(content, stored=True).mappings[0].certification == "FIRE"
    with pytest.raises(DecisionError):
        mappings_from_json(content)
