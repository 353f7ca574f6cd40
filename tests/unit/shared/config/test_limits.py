"""Whatever one trust's file holds, it is an error of that trust which names its cause."""

import pytest

from shared.config import trust_section
from shared.config.documents import parse_yaml
from shared.config.loading import read_settings
from shared.config.mappings import MappingSet
from shared.errors import DecisionError
from shared.formats.parsing import yaml_reader
from shared.settings import parts
from shared.settings.revocation import ListedRights

DOUBLING = "".join(f"a{level + 1}: &a{level + 1} [*a{level}, *a{level}]\n" for level in range(30))
DEEPENING = "".join(f"a{level + 1}: &a{level + 1} [*a{level}]\n" for level in range(50))
BAD_YAML = {
    "deep lists": ("name: " + "[" * 600 + "]" * 600, "more than 40 levels"),
    "deep sections": ("".join(" " * level + "a:\n" for level in range(600)), "more than 40 levels"),
    "deep by aliases": ("a0: &a0 x\n" + DEEPENING, "more than 40 levels"),
    "an alias in itself": ("name: &a [*a]", "more than 40 levels"),
    "a merge in itself": ("lms: &a {<<: *a}", "more than 40 levels"),
    "aliases that multiply": ("a0: &a0 x\n" + DOUBLING, "200,000 keys and values"),
    "a long value repeated": (f"a: &a {'x' * 10_000}\nb: [{'*a,' * 500}]", "4,000,000 characters"),
    "a long file": ("#" * 4_000_001, "4,000,000 characters"),
    "a long value": ("name: " + "x" * 32_769, "32,768 characters"),
    "NUL": (r'name: "a\0"', "cannot be stored"),
    "half a character": (r'name: "\ud800"', "cannot be stored"),
    "no character": (r'name: "\UFFFFFFFF"', "too large"),
    "a list as a key": ("? [a]\n: b", "check line"),
}
BAD_SETTINGS = {
    **BAD_YAML,
    "a tagged number": ("archive_days: !!int x", "whole number"),
    "a tagged date": ("archive_days: !!timestamp 2026-99-99", "whole number"),
    "a tagged flag": ("accounts: {jobs: !!bool maybe}", "true or false"),
    "a Python object": ("name: !!python/name:len x", "check line"),
    "no key": ("~: x", "Keys should be strings"),
    "too many days": ("archive_days: 999999999", "no more than 100,000"),
    "a huge number": (f"lms: {{calls_per_minute: {'9' * 400}}}", "no more than 999,999,999"),
    "infinity": ("esr: {path: x, transfer_seconds: inf}", "no more than 999,999,999"),
    "many errors": (f"mappings: [{'x,' * 1001}]", "more than 1,000 errors"),
}


def read_faults(folder, text):
    """Return the errors of trust 992, after checking that 991 is still served."""
    (folder / "trusts").mkdir()
    (folder / "trusts/992.yaml").write_text(f"vpd: 992\nformat: 2\n{text}")
    (folder / "bridge.yaml").write_text("trusts_from: trusts\ntrusts: [{vpd: 991}]")
    split = parts.split_config(read_settings(folder / "bridge.yaml"))
    ListedRights(folder / "bridge.yaml", split.files)
    assert ([part.name for part in split.parts if part.said is not None], split.faults) == (["991", "console"], ())
    return " ".join(fault.text for part in split.parts for fault in part.faults)


@pytest.mark.parametrize(("text", "cause"), BAD_SETTINGS.values(), ids=BAD_SETTINGS)
def test_bad_settings_stop_only_their_trust(tmp_path, text, cause):
    assert cause in read_faults(tmp_path, text)


@pytest.mark.parametrize("key", ["profile", "framework"])
def test_a_file_that_the_settings_name_has_the_same_limits(tmp_path, key):
    (tmp_path / "ours.yaml").write_text(BAD_YAML["deep lists"][0])
    assert "more than 40 levels" in read_faults(tmp_path, f"{key}: ours.yaml")


@pytest.mark.parametrize(("text", "cause"), BAD_YAML.values(), ids=BAD_YAML)
def test_an_uploaded_document_has_the_same_limits(text, cause):
    with pytest.raises(DecisionError, match=cause):
        parse_yaml(MappingSet, text, "mappings")


def test_reading_stops_at_the_limit_of_values(monkeypatch):
    monkeypatch.setattr(yaml_reader, "MAX_VALUES", 10)
    with pytest.raises(yaml_reader.InvalidYamlError, match=r"keys and values$"):
        yaml_reader.read_yaml("[" + "x,\n" * 20 + "\t never read")


@pytest.mark.parametrize(("module", "name"), [(trust_section, "find_unsupported_settings"), (parts, "find_post_gaps")])
def test_an_error_that_no_check_foresaw_stops_only_its_trust(tmp_path, monkeypatch, module, name):
    def fail_for_992(trust):
        if trust.vpd == "992":
            raise KeyError("a secret")
        return ()

    monkeypatch.setattr(module, name, fail_for_992)
    assert read_faults(tmp_path, "posts: {source: staff-list}") == "the settings cannot be used (KeyError)"
