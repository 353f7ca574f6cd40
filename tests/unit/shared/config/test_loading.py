"""Invalid settings: each error has a file, a line and a remedy, and affects only its own trust."""

from pathlib import Path

import pytest

from shared.config.loading import LoadedSettings, read_settings
from shared.settings.parts import split_config

INVALID_CONFIG = """\
trusts:
  - vpd: "991"
    nam: First
    lms:
      driver: moodle-rest
      url: https://lms.example
      tokenfile: t
  - vpd: "992"
  - vpd: "99"
  - name: Fourth
consol: {}
"""


def read(folder: Path, text: str) -> LoadedSettings:
    (folder / "bridge.yaml").write_text(text)
    return read_settings(folder / "bridge.yaml")


def error_messages(loaded: LoadedSettings, folder: Path) -> list[str]:
    return [str(error).removeprefix(f"{folder}/") for error in loaded.all_errors]


def test_each_error_has_a_line_number_and_a_remedy(tmp_path: Path) -> None:
    remedy = "Use the format shown in docs/reference/settings.md."
    assert set(error_messages(read(tmp_path, INVALID_CONFIG), tmp_path)) == {
        'bridge.yaml:3: trusts.0.nam: Unknown setting "nam". Did you mean "name"?',
        'bridge.yaml:7: trusts.0.lms.tokenfile: Unknown setting "tokenfile". Did you mean "token_file"?',
        f"bridge.yaml:9: trusts.2.vpd: is not in the expected format. {remedy}",
        "bridge.yaml:10: trusts.3.vpd: is missing. Add it.",
        'bridge.yaml:11: consol: Unknown setting "consol". Did you mean "console"?',
    }


@pytest.mark.parametrize(
    ("settings", "expected"),
    [
        (
            "vpd: '991'\ntrusts: [{vpd: '991'}]",
            'vpd: Unknown setting "vpd". Trust settings go under "trusts:" or "all_trusts:".',
        ),
        (
            "trusts: [{vpd: '991', cut_off: a}]",
            'trusts.0.cut_off: Unknown setting "cut_off". It goes under "completions:".',
        ),
    ],
)
def test_a_misplaced_setting_is_reported_with_its_section(tmp_path: Path, settings: str, expected: str) -> None:
    assert [str(error) for error in read(tmp_path, settings).all_errors] == [f"{tmp_path}/bridge.yaml:1: {expected}"]


def test_error_in_one_trust_does_not_affect_the_others(tmp_path: Path) -> None:
    loaded = read(tmp_path, INVALID_CONFIG)
    assert [(section.vpd, section.trust is not None) for section in loaded.sections] == [
        ("991", False),
        ("992", True),
        ("99", False),
        ("", False),
    ]


def test_trusts_are_read_from_one_file_a_folder_or_both(tmp_path: Path) -> None:
    (tmp_path / "more").mkdir()
    for vpd in ("993", "992"):
        (tmp_path / "more" / f"{vpd}.yaml").write_text(f"vpd: {vpd}\nname: Trust {vpd}\n")
    (tmp_path / "more" / "notes.txt").write_text("vpd: 994")
    (tmp_path / "more" / ".992.yaml.swp").write_text("vpd: 995")
    loaded = read(tmp_path, "trusts: [{vpd: 991}]\ntrusts_from: more\n")
    assert [section.vpd for section in loaded.sections] == ["991", "992", "993"]
    assert [section.vpd for section in read(tmp_path, "trusts_from: more\n").sections] == ["992", "993"]
    assert not loaded.all_errors


def test_error_in_a_trust_file_names_that_file(tmp_path: Path) -> None:
    (tmp_path / "more").mkdir()
    (tmp_path / "more" / "a.yaml").write_text("vpd: 992\nlms:\n  batch: many\n")
    (tmp_path / "more" / "b.yaml").write_text("vpd: [\n")
    (tmp_path / "more" / "c.yaml").write_text("vpd: 991\n")
    assert error_messages(read(tmp_path, "trusts: [{vpd: 991}]\ntrusts_from: more\n"), tmp_path) == [
        "bridge.yaml:1: trusts.0.vpd: trust 991 is listed more than once. Remove all but one.",
        "more/a.yaml:3: lms.batch: must be a whole number",
        "more/b.yaml:2: the file: is not valid YAML: check line 2, column 1",
        "more/c.yaml:1: vpd: trust 991 is listed more than once. Remove all but one.",
    ]


def test_repeated_top_level_key_names_both_lines_and_loads_no_trust(tmp_path: Path) -> None:
    twice = "trusts:\n- vpd: 991\n  name: First\ntrusts:\n- vpd: 992\n"
    loaded = read(tmp_path, twice)
    assert error_messages(loaded, tmp_path) == ["bridge.yaml:4: trusts: is set twice, on lines 1 and 4. Remove one."]
    assert not loaded.sections
    assert loaded.console is None


def test_a_forgotten_dash_hides_no_trust(tmp_path: Path) -> None:
    loaded = read(tmp_path, "trusts:\n- vpd: 991\n  name: First\n\n  vpd: 992\n  name: Second\n- vpd: 993\n")
    assert error_messages(loaded, tmp_path) == [
        (
            "bridge.yaml:5: trusts.0.vpd: is set twice, on lines 2 and 5. Remove one, or start the second entry with a "
            "dash."
        )
    ]
    assert [(section.vpd, section.trust is not None) for section in loaded.sections] == [("", False), ("993", True)]
    assert not split_config(loaded).whole  # so that 991 is not treated as a removed trust


def test_repeated_key_within_a_trust_affects_only_that_trust(tmp_path: Path) -> None:
    (tmp_path / "more").mkdir()
    (tmp_path / "more" / "a.yaml").write_text("vpd: 992\nlms:\n  batch: 1\n  batch: 2\n")
    (tmp_path / "more" / "b.yaml").write_text("vpd: 994\nvpd: 995\n")
    text = "trusts:\n- vpd: 991\n- vpd: 993\n  lms: {batch: 1, batch: 2}\ntrusts_from: more\n"
    loaded = read(tmp_path, text)
    assert [(section.vpd, [error.line for error in section.faults]) for section in loaded.sections] == [
        ("991", []),
        ("993", [4]),
        ("992", [4]),
        ("", [2]),
    ]
    assert not loaded.faults


def test_merged_yaml_keys_can_be_overridden(tmp_path: Path) -> None:
    text = "trusts:\n- &one {vpd: 991, name: First}\n- <<: *one\n  vpd: 992\n"
    loaded = read(tmp_path, text)
    assert [section.trust and (section.vpd, section.trust.name) for section in loaded.sections] == [
        ("991", "First"),
        ("992", "First"),
    ]
    assert not loaded.all_errors


@pytest.mark.parametrize("text", ["trusts:\n\t- vpd: 991\n", "trusts:\n- vpd: 991\n\tname: First\n"])
def test_a_tab_as_indentation_is_named(tmp_path: Path, text: str) -> None:
    (error,) = read(tmp_path, text).all_errors
    line = 1 + text[: text.index("\t")].count("\n")
    assert (error.line, error.text) == (line, f"is not valid YAML: line {line} is indented with a tab. Use spaces")


def test_a_control_character_is_named_with_its_line(tmp_path: Path) -> None:
    (error,) = read(tmp_path, "trusts:\n- vpd: 991\n  name: \x1b\n").all_errors
    assert (error.line, error.text) == (3, "is not valid YAML: line 3 contains a control character")


def test_missing_folder_is_named(tmp_path: Path) -> None:
    (error,) = read(tmp_path, "trusts_from: more\n").all_errors
    assert (error.place, error.text) == (
        "trusts_from",
        f"{tmp_path / 'more'} cannot be read: No such file or directory",
    )


@pytest.mark.parametrize("text", ["", "trusts: []\n", "console: {}\n"])
def test_file_without_a_trust_is_an_error(tmp_path: Path, text: str) -> None:
    assert len(read(tmp_path, text).all_errors) == 1


def test_recursive_yaml_alias_is_an_error(tmp_path: Path) -> None:
    assert read(tmp_path, "trusts: &all [{vpd: 991, mappings: *all}]\n").all_errors


@pytest.mark.parametrize(
    ("key", "text"), [("profile", "extends: esr-cstf\nprofile: ours"), ("framework", "subjects: []")]
)
def test_a_profile_or_framework_among_the_trusts_is_not_read_as_one(tmp_path: Path, key: str, text: str) -> None:
    (tmp_path / "more").mkdir()
    (tmp_path / "more/ours.yaml").write_text(text)
    (tmp_path / "more/991.yaml").write_text(f"vpd: 991\n{key}: more/ours.yaml")
    loaded = read(tmp_path, "trusts_from: more")
    assert ([section.vpd for section in loaded.sections], error_messages(loaded, tmp_path)) == (["991"], [])

    (tmp_path / "more/991.yaml").write_text("vpd: 991")
    (error,) = read(tmp_path, "trusts_from: more").all_errors
    assert error.text == "looks like a profile or a framework, but no trust names it"


def test_an_invalid_item_is_one_error_and_does_not_make_its_list_too_short(tmp_path: Path) -> None:
    tokens = "[{name: sam, token_file: sam, grants: [{trust: '*', roles: [operater]}]}]"
    (error,) = read(tmp_path, f"console: {{tokens: {tokens}}}\ntrusts: [{{vpd: 991}}]").all_errors
    assert "roles" in error.place
