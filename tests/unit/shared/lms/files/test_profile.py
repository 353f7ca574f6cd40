"""Profiles of completion files: what they may contain, and how mistakes in them are reported."""

from pathlib import Path

import pytest

from shared.config import load_config
from shared.errors import ConfigurationError
from shared.lms.files import NATIVE_PROFILE_NAME, NON_STAFF, is_lms_profile, list_lms_profiles, load_lms_profile

VALID_PROFILE = """
lms_profile: ours
profile_version: "1"
file: {encoding: windows-1252, delimiter: ";", quote: none, further_columns: ignore}
person: person_id
times: {zone: Europe/Paris, completed_at: ["%d.%m.%Y %H:%M"], expires_on: [iso]}
columns:
  reference: {derived: true}
  user_idnumber: {header: Person, needed: value}
  certification_idnumber: {fixed: FIRE}
  completed_at: {header: Done, needed: value}
  expires_on: {header: Until, needed: nothing}
ignore_rows_without: completed_at
"""


def write_profile(folder: Path, text: str) -> Path:
    path = folder / "ours.yaml"
    path.write_text(text, encoding="utf-8")
    return path


def test_the_built_in_profiles_load() -> None:
    totara = ["totara-certification-history", "totara-certification-report", "totara-standings"]
    assert list_lms_profiles() == [NATIVE_PROFILE_NAME, NON_STAFF, *totara]
    for name in list_lms_profiles():
        profile = load_lms_profile(name)
        assert profile.name == name
        named = {field.name for field in profile.fields}
        assert set(profile.subject.mandatory) <= named <= set(profile.subject.fields)


def test_a_trusts_own_profile_is_a_file(tmp_path: Path) -> None:
    profile = load_lms_profile(write_profile(tmp_path, VALID_PROFILE))
    assert (profile.name, profile.version, profile.encoding) == ("ours", "1", "windows-1252")
    assert (profile.delimiter, profile.quote, profile.further_columns) == (";", "", "ignore")
    assert (profile.person, profile.zone.key, profile.ignore_rows_without) == (
        "person_id",
        "Europe/Paris",
        ("completed_at",),
    )
    assert [(field.name, field.header, field.fixed, field.derived, field.needed) for field in profile.fields] == [
        ("reference", "", "", True, "nothing"),
        ("user_idnumber", "Person", "", False, "value"),
        ("certification_idnumber", "", "FIRE", False, "nothing"),
        ("completed_at", "Done", "", False, "value"),
        ("expires_on", "Until", "", False, "nothing"),
    ]


def test_omitted_settings_default_to_the_native_format(tmp_path: Path) -> None:
    short = """
lms_profile: ours
profile_version: "1"
file: {}
times: {}
columns:
  reference: {header: a, needed: value}
  user_idnumber: {header: b, needed: value}
  certification_idnumber: {header: c, needed: value}
  completed_at: {header: d, needed: value}
"""
    profile, native = load_lms_profile(write_profile(tmp_path, short)), load_lms_profile(NATIVE_PROFILE_NAME)
    for setting in ("encoding", "delimiter", "quote", "person", "zone", "formats"):
        assert getattr(profile, setting) == getattr(native, setting)


def test_lms_and_esr_profiles_are_distinguished_by_content(tmp_path: Path) -> None:
    assert is_lms_profile(NATIVE_PROFILE_NAME)
    assert is_lms_profile(write_profile(tmp_path, VALID_PROFILE))
    assert not is_lms_profile("esr-cstf")
    assert not is_lms_profile("shared/esr/profiles/esr-cstf.yaml")


@pytest.mark.parametrize(
    ("old", "new", "told"),
    [
        ("lms_profile: ours", "colour: red", "unknown setting colour"),
        ("encoding: windows-1252", "encoding: utf-16", "encoding cannot be 'utf-16'"),
        ("encoding:", "codepage:", "unknown setting codepage"),
        ('delimiter: ";"', 'delimiter: ";;"', "must each be a single ASCII symbol"),
        ('delimiter: ";"', 'delimiter: "\\n"', "must each be a single ASCII symbol"),
        ('delimiter: ";"', 'delimiter: "a"', "must each be a single ASCII symbol"),
        ("quote: none", 'quote: ";"', "delimiter and quote must be different"),
        ("further_columns: ignore", "further_columns: keep", "further_columns cannot be 'keep'"),
        ("person: person_id", "person: email", "person cannot be 'email'"),
        ("zone: Europe/Paris", "zone: Europe/Nowhere", "Europe/Nowhere is not a valid time zone"),
        ("zone: Europe/Paris", "zone: ../../etc/passwd", "is not a valid time zone"),
        ("%d.%m.%Y %H:%M", "%d.%m. %H:%M", "a pattern for a full date"),
        ("%d.%m.%Y %H:%M", "%d.%m.%Y %f", "a pattern for a full date"),
        ("%d.%m.%Y %H:%M", "day", "a pattern for a full date"),
        ('["%d.%m.%Y %H:%M"]', "[]", "at least one format"),
        ("{derived: true}", "{derived: false}", "'derived: true'"),
        ("{derived: true}", "{header: x}", "reference is required in every row"),
        ("{fixed: FIRE}", "{derived: true}", "only reference can be derived"),
        ("{fixed: FIRE}", "{fixed: FIRE, header: x}", "one of header, fixed and derived"),
        ("{fixed: FIRE}", "{fixed: FIRE, needed: value}", "can only be used with header"),
        ("{fixed: FIRE}", "{}", "one of header, fixed and derived"),
        ("  reference: {derived: true}\n", "", "reference is required"),
        ("header: Until", "header: Done", "Done is the header of more than one"),
        ("needed: nothing", "needed: no", "needed cannot be 'no'"),
        ("  expires_on:", "  until:", "unknown setting until"),
        ("ignore_rows_without: completed_at", "ignore_rows_without: method", "must name a column"),
        ("ignore_rows_without: completed_at", "ignore_rows_without: reference", "must name a column"),
    ],
)
def test_profile_mistake_is_reported_with_its_location(tmp_path: Path, old: str, new: str, told: str) -> None:
    assert VALID_PROFILE.count(old) == 1
    with pytest.raises(ConfigurationError, match="Completion profile") as raised:
        load_lms_profile(write_profile(tmp_path, VALID_PROFILE.replace(old, new)))
    assert told in raised.value.sentence


def test_the_profile_shown_in_the_documentation_loads(tmp_path: Path) -> None:
    document = (Path(__file__).parents[5] / "docs/reference/lms-files.md").read_text(encoding="utf-8")
    shown = document.partition("## Write a profile")[2].split("```yaml\n")[1].split("```")[0]
    profile = load_lms_profile(write_profile(tmp_path, shown))
    assert (profile.name, profile.encoding, profile.further_columns) == ("our-lms", "windows-1252", "ignore")
    assert all(name in document for name in list_lms_profiles())


def test_unknown_profile_name_error_lists_the_known_ones() -> None:
    known = "esrbridge-completions, esrbridge-non-staff, totara-certification-history, totara-certification-report"
    with pytest.raises(ConfigurationError, match=f"Use one of {known}"):
        load_lms_profile("moodle")


@pytest.mark.parametrize("content", [None, b"\xff\xfe\0"])
def test_unreadable_profile_file_is_reported(tmp_path: Path, content: bytes | None) -> None:
    path = tmp_path / "ours.yaml"
    if content is not None:
        path.write_bytes(content)
    with pytest.raises(ConfigurationError, match="cannot be read"):
        load_lms_profile(str(path))


def test_a_trust_names_its_profile_beside_bridge_yaml(tmp_path: Path) -> None:
    write_profile(tmp_path, VALID_PROFILE)
    (tmp_path / "bridge.yaml").write_text(
        "trusts: [{vpd: 999, lms: {completions_profile: ours.yaml}}, {vpd: 998}]", encoding="utf-8"
    )
    ours, other = load_config(tmp_path / "bridge.yaml").trusts
    assert load_lms_profile(ours.lms.completions_profile).name == "ours"
    assert other.lms.completions_profile == NATIVE_PROFILE_NAME
