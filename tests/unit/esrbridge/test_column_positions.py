"""``esrbridge files validate`` never lets an added or missing column move values into other columns unnoticed."""

import json
import random
import re

import pytest

from shared.esr import load_profile
from shared.esr.differences.widths import ColumnCounts
from tests.support.cli import run_cli

NAME = "CS_999_CST_CSF_20260302_00000001.DAT"
PROFILE = load_profile("esr-cstf")
PERSON = [column.name for column in PROFILE.records["PRA"].columns]
DATE_FORMATS = {"YYYYMMDD": "{0}{1:02}{2:02}", "DD/MM/YYYY": "{2:02}/{1:02}/{0}"}


def make_people(date_format="YYYYMMDD", **changes):
    """Return twelve people whose optional columns are mostly empty."""
    day = DATE_FORMATS[date_format].format
    people = (
        {
            "record_type": "PRA", "person_id": f"70{n:02}", "effective_start": day(2023, 6, 8),
            "effective_end": day(4712, 12, 31), "employee_number": f"310000{n:02}", "title": "Ms.",
            "last_name": "Testwick", "first_name": "Ada", "date_of_birth": day(1987, 4, 25),
            "ni_number": f"QQ1000{n:02}C", "hire_date": day(2023, 6, 8), "employee_status_flag": "E",
            "system_person_type": "EMP", "user_person_type": "Employee", "office_email": f"ada{n}@trust.example",
        } | changes
        for n in range(12)
    )  # fmt: skip
    return [[person.get(name, "") for name in PERSON] for person in people]


def insert(rows, after, value):
    position = PERSON.index(after) + 1
    return [[*row[:position], value, *row[position:]] for row in rows]


def write(folder, rows):
    header = ["HDR", NAME, "20260302 031500", "999", "00000000 000000", "20260302 000000", "01"]
    (folder / NAME).write_text("\n".join(map("~".join, [header, *rows, ["TRL", str(len(rows))]])), "iso-8859-1")
    return folder / NAME


def summarise(path, *options, code=1):
    return json.loads(run_cli("files", "validate", path, "--summary", "--json", *options, code=code).stdout)


@pytest.mark.parametrize("date_format", DATE_FORMATS)
def test_an_extra_column_in_a_sparse_file_is_placed_by_the_shape_of_the_values(tmp_path, date_format):
    summary = summarise(write(tmp_path, insert(make_people(date_format), "preferred_name", "she/her")))

    assert (
        "extra_12 X(240) U after preferred_name  # CHECK: a guess; it fits after any column from first_name to "
        "date_of_birth. Compare with the order of PRA's columns in your specification"
    ) in summary["suggested_profile"]


def test_a_few_bad_values_do_not_attract_the_extra_column(tmp_path):
    rows = [*make_people()[:10], *make_people(date_of_birth="unknown")[:2]]

    assert (
        "after preferred_name " in summarise(write(tmp_path, insert(rows, "preferred_name", "x")))["suggested_profile"]
    )


def test_the_suggestion_says_when_no_single_position_fits(tmp_path):
    rows = insert(insert(make_people(), "iat_status", "x"), "person_id", "x")

    assert "at no position do all values fit" in summarise(write(tmp_path, rows))["suggested_profile"]


def test_no_other_column_is_removed_in_place_of_a_missing_mandatory_one(tmp_path):
    position = PERSON.index("system_person_type")
    rows = [
        [*row[:position], *row[position + 1 :]] for row in make_people(iat_status="NONE", contact_email="a@b.example")
    ]

    summary = summarise(write(tmp_path, rows))

    assert summary["suggested_profile"] == ""
    assert "mandatory column system_person_type" in summary["differences"][0]["advice"]


@pytest.mark.parametrize("date_format", DATE_FORMATS)
def test_a_profile_with_a_misplaced_column_gets_warnings_without_values(tmp_path, date_format):
    path = write(tmp_path, insert(make_people(date_format), "preferred_name", "she/her"))
    profile = tmp_path / "ours.yaml"
    profile.write_text(
        f"extends: esr-cstf\nphysical: {{date: {date_format}}}\n"
        "records: {PRA: {add: [extra X(240) U after hire_date]}}"
    )

    summary = summarise(path, "--profile", profile, code=0)
    text = run_cli("files", "validate", path, "--profile", profile).stdout

    assert [(item["kind"], item["column"], item["found"]) for item in summary["differences"]] == [
        ("value_shape", "ni_number", "dates"),
        ("value_shape", "nhs_unique_id", "NI numbers"),
    ]
    assert "PRA ni_number: expected NI numbers, found dates in 12 of 12 sampled values. Warning:" in text
    assert not re.search("QQ1|1987|Testwick", text + json.dumps(summary))


@pytest.mark.parametrize(
    ("column", "value", "warns"),
    [
        ("ni_number", "E", True),
        ("office_email", "Employee", True),
        ("previous_employer", "ada@trust.example", True),
        ("gender", "25-APR-1987", True),
        ("wtr_opt_out_date", "White", True),
        ("ni_number", "qq 12 34 56 c", False),
        ("employee_number", "20101105", False),
        ("unused_38", "20101105", False),
    ],
)
def test_a_column_is_reported_only_if_most_of_its_values_have_the_wrong_shape(tmp_path, column, value, warns):
    odd, usual = (
        make_people(**{column: value}),
        make_people(gender="F", previous_employer="A", wtr_opt_out_date="20200101"),
    )

    assert [item["column"] for item in summarise(write(tmp_path, odd), code=0)["differences"]] == [column] * warns
    assert summarise(write(tmp_path, odd[:5] + usual[5:]), code=0)["differences"] == []


def invent_value(rng, column, date_format):
    if column.list:
        return rng.choice(sorted(column.list.values))
    if column.type in ("D", "T", "DT"):
        return DATE_FORMATS[date_format].format(rng.randint(1960, 2025), rng.randint(1, 12), rng.randint(1, 28))
    if column.name == "ni_number":
        return f"QQ{rng.randrange(10**6):06}C"
    if column.name.endswith("email"):
        return f"p{rng.randrange(1000)}@trust.example"
    return "".join(rng.choices("123456789" if column.type == "N" else "abcdefgh", k=min(3, column.length)))


def invent_rows(rng, record_type, density, date_format):
    columns = PROFILE.records[record_type].columns[1:]
    filled = [column.required or column.name == "first_name" or rng.random() < density for column in columns]
    return [
        [record_type, *(invent_value(rng, c, date_format) if f else "" for c, f in zip(columns, filled, strict=True))]
        for _ in range(3)
    ]


def suggest(record_type, rows):
    counts = ColumnCounts(PROFILE, record_type)
    for row in rows:
        counts.add("~".join(row))
    (difference,) = counts.list_differences(len(rows))
    return difference


def read_range(names, change):
    """Return the positions of the columns that the CHECK comment admits, which include the suggested one."""
    assert change.comment.startswith("CHECK")
    assert "in your specification" in change.comment
    named = re.search(r"from (\w+) to (\w+)", change.comment)
    first, last = named.groups() if named else [change.value.split()[-1]] * 2
    admitted = range(names.index(first), names.index(last) + 1)
    assert names.index(change.value.split()[-1]) in admitted
    return admitted


@pytest.mark.parametrize("date_format", DATE_FORMATS)
@pytest.mark.parametrize("density", [0, 0.3, 1])
@pytest.mark.parametrize("record_type", ["PRA", "ASA", "ORA", "CMA"])
def test_the_true_position_is_always_in_the_range_to_check(record_type, density, date_format):
    """Values move only between the true and the suggested position, so every moved value is in that range."""
    rng = random.Random(f"{record_type} {density} {date_format}")
    columns = PROFILE.records[record_type].columns
    names = [column.name for column in columns]
    for position in range(1, len(names) + 1):
        rows = invent_rows(rng, record_type, density, date_format)
        for extra in ("", "she/her", DATE_FORMATS[date_format].format(2020, 4, 1), "QQ123456A", "a@trust.example"):
            (change,) = suggest(record_type, [[*row[:position], extra, *row[position:]] for row in rows]).changes
            assert position - 1 in read_range(names, change), (position, extra)
        if position < len(names):
            difference = suggest(record_type, [[*row[:position], *row[position + 1 :]] for row in rows])
            assert difference.changes or (columns[position].required and "mandatory" in difference.advice)
            for change in difference.changes:
                assert position in read_range(names, change), position
