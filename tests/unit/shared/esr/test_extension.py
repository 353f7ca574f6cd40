"""A profile can extend a built-in one by stating only what differs."""

import json
import re
from pathlib import Path

import pytest

from shared.config.loading import read_settings
from shared.errors import ConfigurationError
from shared.esr import load_profile
from shared.lms.files import is_lms_profile, load_lms_profile
from shared.settings.parts import build_config, split_config

PAGE = Path(__file__).parents[4] / "docs/reference/file-formats.md"
ESR_EXAMPLE, LMS_EXAMPLE = re.findall(r"```yaml\n(.*?)```", PAGE.read_text("utf-8"), re.DOTALL)


@pytest.fixture
def write(tmp_path):
    def write_profile(text, name="ours.yaml"):
        (tmp_path / name).write_text(text, "utf-8")
        return tmp_path / name

    return write_profile


@pytest.fixture
def extend(write):
    return lambda text: load_profile(write(f"extends: esr-cstf\n{text}"))


def get_columns(profile, record):
    return {column.name: column for column in profile.records[record].columns}


@pytest.mark.parametrize("name", ["esr-cstf", "esr-go-gdw"])
def test_without_changes_everything_is_inherited(write, name):
    profile, base = load_profile(write(f"extends: {name}")), load_profile(name)

    assert profile.name == f"{name} (extended)"
    for part in ("records", "kinds", "lists", "control", "names", "ignored_types"):
        assert getattr(profile, part) == getattr(base, part)


def test_the_documented_example(write):
    profile = load_profile(write(ESR_EXAMPLE))

    person = get_columns(profile, "PRA")
    assert (person["last_name"].form, person["last_name"].use) == ("X(200)", "M")
    assert list(person).index("pronouns") == list(person).index("preferred_name") + 1
    assert "unused_44" not in person
    assert "XYA" in profile.kinds["CSF"].records - profile.kinds["CSC"].records - profile.routing.keys()
    assert profile.lists["assignment_type"].values == {"E", "A", "C", "B"}
    assert profile.lists["assignment_type"].closed
    assert (profile.syntax.dates.pattern, profile.delimiter) == ("DD/MM/YYYY", "~")
    assert get_columns(load_profile("esr-cstf"), "PRA")["last_name"].length == 150


def test_a_change_keeps_the_parts_that_it_does_not_state(extend):
    person = get_columns(extend("records: {PRA: {change: [person_id X(40) M, iat_status M, hire_date DT]}}"), "PRA")

    assert (person["person_id"].length, person["person_id"].key) == (40, True)
    assert (person["iat_status"].form, person["iat_status"].use, person["iat_status"].list.name) == (
        "X(30)",
        "M",
        "iat_status",
    )
    assert (person["hire_date"].type, person["hire_date"].use) == ("DT", "C")


def test_added_columns_keep_their_order_and_a_column_can_move(extend):
    added = "[a X(1) U after record_type, b X(1) U after record_type, c X(1) U, spare_1 X(9) U after a]"

    names = list(get_columns(extend(f"records: {{ORA: {{remove: spare_1, add: {added}}}}}"), "ORA"))

    assert (names[:4], names[-1]) == (["record_type", "a", "spare_1", "b"], "c")


def test_removals_take_their_references_with_them(extend):
    profile = extend("records: {LCD: remove, PRA: {remove: iat_status}}")

    assert "LCD" not in {*profile.records, *profile.routing, *profile.kinds["CSC"].records}
    assert "iat_status" not in profile.lists


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (
            "records: {PRA: {change: lastname X(200)}}",
            "records, PRA, change: lastname is not in .* Did you mean last_name",
        ),
        ("records: {PRA: {change: last_name}}", "is not in the format"),
        ("records: {PRA: {change: last_name 200}}", "is not in the format"),
        ("records: {PRA: {change: [title M, title X(9)]}}", "title is listed twice"),
        ("records: {ASA: {change: [fte N(9,5)]}}", "put a type like N.9,4. in quotes"),
        ("records: {PRA: {add: title X(9) O}}", "title already exists"),
        ("records: {PRA: {add: a X(9) O after titel}}", "Did you mean title"),
        ("records: {PRA: {add: a X(9)}}", "PRA, column 45: 'a X.9.' is not in the format"),
        ("records: {PRA: {last_name: X(200)}}", "valid settings are add, change, remove"),
        ("records: {PRA: {remove: record_type}}", "the first column of PRA must be record_type"),
        ("records: {PRB: {change: title M}}", "PRB is not in the profile .* list all its columns"),
        ("records: {XYA: [record_type F(3) M]}", "XYA is in no kind of file"),
        ("records: {XYA: remove}", "XYA is not in the profile"),
        ("records: [PRA]", "records must be a mapping"),
        ("kinds_records: {CSF: {add: XYA}}", "unknown record XYA"),
        ("kinds_records: {CSF: {remove: XYA}}", "XYA is not in the profile"),
        ("lists: {ours: {values: [A]}}", "list ours is not used"),
        ("physical: {delimeter: ','}", "physical: unknown setting delimeter"),
        ("physical:\ndelimiter: ','", "physical has no value"),
        ("kinds: remove", "kinds is missing"),
        ("recrods: {}", "unknown setting recrods"),
    ],
)
def test_a_mistake_is_explained(extend, text, message):
    with pytest.raises(ConfigurationError, match=message):
        extend(text)


@pytest.mark.parametrize("name", ["esr-cstv", "ours.yaml", "totara-certification-report"])
def test_only_a_built_in_profile_can_be_extended(write, name):
    with pytest.raises(ConfigurationError, match="extends must name a built-in profile of this kind: esr-cstf, esr-go"):
        load_profile(write(f"extends: {name}"))


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("```yaml\nextends: esr-cstf\n```", "line 1 is a Markdown code fence"),
        ("extends:\xa0esr-cstf\nphysical:\n  delimiter: ','", "line 1 contains a non-breaking space"),
        ("# nothing yet", "is empty"),
        ("extends:", "extends must name a built-in profile"),
        ("profile_version: '2'", 'add "extends:"'),
    ],
)
@pytest.mark.parametrize("load", [load_profile, load_lms_profile])
def test_a_badly_pasted_file_is_explained(write, load, text, message):
    with pytest.raises(ConfigurationError, match=message):
        load(write(text))


def test_the_documented_lms_example(write):
    path, base = write(LMS_EXAMPLE), load_lms_profile("totara-certification-report")

    profile = load_lms_profile(path)

    assert is_lms_profile(path)
    assert not is_lms_profile(write(ESR_EXAMPLE, "esr.yaml"))
    assert profile.name == base.name
    assert [(field.header, field.needed) for field in set(profile.fields) - set(base.fields)] == [("Staff ID", "value")]
    assert profile.statuses == base.statuses | {"compliant": "certified"}


def test_an_lms_field_can_change_its_source_or_be_removed(write):
    changes = "reference: {derived: true}, expires_on: {header: Expiry}, withdrawn: remove"

    profile = load_lms_profile(write(f"extends: esrbridge-completions\ncolumns: {{{changes}}}"))

    fields = {field.name: field for field in profile.fields}
    assert (fields["reference"].derived, fields["expires_on"].header) == (True, "Expiry")
    assert "withdrawn" not in fields


def test_extending_profiles_work_from_stored_settings(write, tmp_path):
    files = [write(ESR_EXAMPLE), write(LMS_EXAMPLE, "lms.yaml")]
    config = write("trusts: [{vpd: 999, profile: ours.yaml, lms: {completions_profile: lms.yaml}}]", "bridge.yaml")
    stored = json.loads(json.dumps({part.name: part.said for part in split_config(read_settings(config)).parts}))
    for path in files:
        path.unlink()

    (trust,) = build_config(stored, {}, tmp_path).trusts

    assert get_columns(load_profile(trust.profile), "PRA")["last_name"].length == 200
    assert "compliant" in load_lms_profile(trust.lms.completions_profile).statuses
