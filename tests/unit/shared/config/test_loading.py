"""Invalid settings: each error has a file, a line and a remedy, and affects only its own trust."""

from pathlib import Path

import pytest

from shared.config.loading import LoadedSettings, read_settings
from shared.settings.parts import split_config

WRONG = """\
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


def told(reading: LoadedSettings, folder: Path) -> list[str]:
    return [str(fault).removeprefix(f"{folder}/") for fault in reading.all_errors]


def test_each_fault_is_told_with_its_line_and_a_remedy(tmp_path: Path) -> None:
    form = "Use the format shown in docs/cli.md."
    assert set(told(read(tmp_path, WRONG), tmp_path)) == {
        'bridge.yaml:3: trusts.0.nam: Unknown setting "nam". Did you mean "name"?',
        'bridge.yaml:7: trusts.0.lms.tokenfile: Unknown setting "tokenfile". Did you mean "token_file"?',
        f"bridge.yaml:9: trusts.2.vpd: String should match pattern '^[0-9]{{3,4}}$'. {form}",
        "bridge.yaml:10: trusts.3.vpd: is missing. Add it.",
        'bridge.yaml:11: consol: Unknown setting "consol". Did you mean "console"?',
    }


@pytest.mark.parametrize(
    ("settings", "expected"),
    [
        ("vpd: '991'\ntrusts: [{vpd: '991'}]", 'vpd: Unknown setting "vpd". Trust settings go under "trusts:".'),
        (
            "trusts: [{vpd: '991', cut_off: a}]",
            'trusts.0.cut_off: Unknown setting "cut_off". It goes under "completions:".',
        ),
    ],
)
def test_a_misplaced_setting_is_reported_with_its_section(tmp_path: Path, settings: str, expected: str) -> None:
    assert [str(error) for error in read(tmp_path, settings).all_errors] == [f"{tmp_path}/bridge.yaml:1: {expected}"]


def test_what_is_wrong_with_one_trust_leaves_the_others_as_they_are(tmp_path: Path) -> None:
    reading = read(tmp_path, WRONG)
    assert [(one.vpd, one.trust is not None) for one in reading.sections] == [
        ("991", False),
        ("992", True),
        ("99", False),
        ("", False),
    ]


def test_trusts_stand_in_one_file_in_a_folder_or_in_both(tmp_path: Path) -> None:
    (tmp_path / "more").mkdir()
    for vpd in ("993", "992"):
        (tmp_path / "more" / f"{vpd}.yaml").write_text(f"vpd: {vpd}\nname: Trust {vpd}\n")
    (tmp_path / "more" / "notes.txt").write_text("vpd: 994")
    (tmp_path / "more" / ".992.yaml.swp").write_text("vpd: 995")
    reading = read(tmp_path, "trusts: [{vpd: 991}]\ntrusts_from: more\n")
    assert [one.vpd for one in reading.sections] == ["991", "992", "993"]
    assert [one.vpd for one in read(tmp_path, "trusts_from: more\n").sections] == ["992", "993"]
    assert not reading.all_errors


def test_a_fault_in_a_file_of_its_own_is_told_with_that_file(tmp_path: Path) -> None:
    (tmp_path / "more").mkdir()
    (tmp_path / "more" / "a.yaml").write_text("vpd: 992\nlms:\n  batch: many\n")
    (tmp_path / "more" / "b.yaml").write_text("vpd: [\n")
    (tmp_path / "more" / "c.yaml").write_text("vpd: 991\n")
    assert told(read(tmp_path, "trusts: [{vpd: 991}]\ntrusts_from: more\n"), tmp_path) == [
        "bridge.yaml:1: trusts.0.vpd: trust 991 is listed more than once. Remove all but one.",
        "more/a.yaml:3: lms.batch: Input should be a valid integer, unable to parse string as an integer",
        "more/b.yaml:2: the file: is not valid YAML: check line 2, column 1",
        "more/c.yaml:1: vpd: trust 991 is listed more than once. Remove all but one.",
    ]


def test_a_repeated_key_is_refused_with_both_lines_and_no_trust_takes_it_for_its_settings(tmp_path: Path) -> None:
    twice = "trusts:\n- vpd: 991\n  name: First\ntrusts:\n- vpd: 992\n"
    reading = read(tmp_path, twice)
    assert told(reading, tmp_path) == ["bridge.yaml:4: trusts: is set twice, on lines 1 and 4. Remove one."]
    assert not reading.sections
    assert reading.console is None


def test_a_forgotten_dash_hides_no_trust(tmp_path: Path) -> None:
    reading = read(tmp_path, "trusts:\n- vpd: 991\n  name: First\n\n  vpd: 992\n  name: Second\n- vpd: 993\n")
    assert told(reading, tmp_path) == [
        (
            "bridge.yaml:5: trusts.0.vpd: is set twice, on lines 2 and 5. Remove one, or start the second entry with a "
            "dash."
        )
    ]
    assert [(one.vpd, one.trust is not None) for one in reading.sections] == [("", False), ("993", True)]
    assert not split_config(reading).whole  # so that 991 is not treated as a removed trust


def test_a_repeated_key_within_one_trust_is_that_trusts_fault_alone(tmp_path: Path) -> None:
    (tmp_path / "more").mkdir()
    (tmp_path / "more" / "a.yaml").write_text("vpd: 992\nlms:\n  batch: 1\n  batch: 2\n")
    (tmp_path / "more" / "b.yaml").write_text("vpd: 994\nvpd: 995\n")
    text = "trusts:\n- vpd: 991\n- vpd: 993\n  lms: {batch: 1, batch: 2}\ntrusts_from: more\n"
    reading = read(tmp_path, text)
    assert [(one.vpd, [fault.line for fault in one.faults]) for one in reading.sections] == [
        ("991", []),
        ("993", [4]),
        ("992", [4]),
        ("", [2]),
    ]
    assert not reading.faults


def test_what_is_merged_from_elsewhere_may_be_said_otherwise(tmp_path: Path) -> None:
    text = "trusts:\n- &one {vpd: 991, name: First}\n- <<: *one\n  vpd: 992\n"
    reading = read(tmp_path, text)
    assert [one.trust and (one.vpd, one.trust.name) for one in reading.sections] == [("991", "First"), ("992", "First")]
    assert not reading.all_errors


@pytest.mark.parametrize("text", ["trusts:\n\t- vpd: 991\n", "trusts:\n- vpd: 991\n\tname: First\n"])
def test_a_tab_as_indentation_is_named(tmp_path: Path, text: str) -> None:
    (fault,) = read(tmp_path, text).all_errors
    line = 1 + text[: text.index("\t")].count("\n")
    assert (fault.line, fault.text) == (line, f"is not valid YAML: line {line} is indented with a tab. Use spaces")


def test_a_control_character_is_named_with_its_line(tmp_path: Path) -> None:
    (fault,) = read(tmp_path, "trusts:\n- vpd: 991\n  name: \x1b\n").all_errors
    assert (fault.line, fault.text) == (3, "is not valid YAML: line 3 contains a control character")


def test_a_folder_that_is_not_there_is_named(tmp_path: Path) -> None:
    (fault,) = read(tmp_path, "trusts_from: more\n").all_errors
    assert (fault.place, fault.text) == (
        "trusts_from",
        f"{tmp_path / 'more'} cannot be read: No such file or directory",
    )


@pytest.mark.parametrize("text", ["", "trusts: []\n", "console: {}\n"])
def test_a_file_without_a_trust_is_a_fault(tmp_path: Path, text: str) -> None:
    assert len(read(tmp_path, text).all_errors) == 1


def test_settings_that_repeat_themselves_are_read_once(tmp_path: Path) -> None:
    assert read(tmp_path, "trusts: &all [{vpd: 991, mappings: *all}]\n").all_errors
