"""``esrbridge files validate`` summarises how a file differs from the profile, without personal data."""

import json
import re
from pathlib import Path

import pytest

from shared.esr import load_profile
from tests.support.cli import run_cli

NAME = "CS_999_CST_CSF_20260302_00000001.DAT"
ROOT = Path(__file__).parents[3]
SAMPLE = ROOT / "tests/unit/sandbox/esr/published" / NAME
PROFILE = load_profile("esr-cstf")


def read_sample():
    """Return the sample's rows without the trailer."""
    return [line.split("~") for line in SAMPLE.read_text("iso-8859-1").splitlines()[:-1]]


def get_position(record, column):
    return [item.name for item in PROFILE.records[record].columns].index(column)


def set_values(rows, record, column, *values):
    for row, value in zip((row for row in rows if row[0] == record), values, strict=False):
        row[get_position(record, column)] = value
    return rows


@pytest.fixture
def write(tmp_path):
    def write_file(rows, name=NAME, delimiter="~", count=None):
        lines = map(delimiter.join, [*rows, ["TRL", str(count or len(rows) - 1)]])
        (tmp_path / name).write_text("\n".join(lines), "iso-8859-1")
        return tmp_path / name

    return write_file


def summarise(path, *options, code=1):
    return json.loads(run_cli("files", "validate", path, "--summary", "--json", *options, code=code).stdout)


def list_differences(summary):
    return [(item["kind"], item["record_type"], item["column"], item["count"]) for item in summary["differences"]]


def follow_suggestion(path, summary):
    """Assert that the suggested profile leaves no difference, and return it."""
    profile = path.with_suffix(".yaml")
    profile.write_text(summary["suggested_profile"], "utf-8")
    assert summarise(path, "--profile", profile, code=0)["differences"] == []
    return load_profile(profile)


def test_a_matching_file_has_no_differences():
    summary = summarise(SAMPLE, code=0)

    assert (summary["file"], summary["differences"], summary["suggested_profile"]) == (NAME, [], "")


def test_differences_in_values_are_counted_by_record_type_and_column(write):
    rows = set_values(read_sample(), "PRA", "last_name", "x" * 151, "x" * 180, "")
    set_values(rows, "PRA", "date_of_birth", "15/01/1990", "30-SEP-98", "19810231")
    set_values(rows, "ASA", "assignment_type", "e", "B")
    set_values(rows, "ASA", "fte", "0.123456")

    summary = summarise(write(rows))

    assert [(item["column"], item["count"], item["total"], item["found"]) for item in summary["differences"]] == [
        ("last_name", 1, 3, "none"),
        ("last_name", 2, 3, "up to 180"),
        ("date_of_birth", 3, 3, "DD/MM/YYYY (1), DD-MON-YYYY or similar (1), no valid date (1)"),
        ("assignment_type", 2, 4, "listed values with other case or spacing (1), letters (1), up to 1 long"),
        ("fte", 1, 4, "numbers, up to 8 long"),
    ]
    assert re.findall(r"- (.*)", summary["suggested_profile"]) == ["last_name X(180)", "fte N(11,6)"]
    assert "physical" not in summary["suggested_profile"]


def test_the_documented_example_and_its_suggestion(write):
    header, *rows = set_values(read_sample(), "ORA", "organisation_type", "x" * 45)
    people = [[*row, "x"] for row in rows if row[0] == "PRA"][:2]
    path = write([header, *rows[:2], *people, *[["XYA", "1", "2"]] * 4])
    (documented,) = re.findall(
        r"```text\n(.*?)```", (ROOT / "docs/reference/file-formats.md").read_text("utf-8"), re.DOTALL
    )

    assert run_cli("files", "validate", path, "--summary", code=1).stdout == documented
    assert documented.partition("\n")[2] in run_cli("files", "validate", path, code=1).stdout
    assert (
        json.loads(run_cli("files", "validate", path, "--json", code=1).stdout)["differences"]
        == summarise(path)["differences"]
    )
    follow_suggestion(path, summarise(path))


def test_an_inserted_column_is_located_and_a_doubtful_position_is_flagged(write):
    position = get_position("PRA", "date_of_birth")
    path = write([[*row[:position], "x", *row[position:]] if row[0] == "PRA" else row for row in read_sample()])

    summary = summarise(path)

    assert list_differences(summary) == [("column_count", "PRA", "", 3)]
    assert "extra_14 X(240) U after gender  # CHECK" in summary["suggested_profile"]
    follow_suggestion(path, summary)


def test_missing_columns_and_a_longer_header(write):
    header, *rows = read_sample()
    path = write([[*header, "x"], *(row[:-2] if row[0] == "CMA" else row for row in rows)])

    summary = summarise(path)

    assert list_differences(summary) == [("column_count", "HDR", "", 1), ("column_count", "CMA", "", 3)]
    assert follow_suggestion(path, summary).records["CMA"].columns[-1].name == "unused_25"


def test_one_damaged_record_suggests_no_change(write):
    summary = summarise(write(set_values(read_sample(), "PRA", "title", "M~s")))

    assert (list_differences(summary), summary["suggested_profile"]) == ([("column_count", "PRA", "", 1)], "")


def test_another_date_format_keeps_open_end_dates_empty(write):
    rows = [
        [re.sub(r"^(19\d\d|20\d\d|4712)(\d\d)(\d\d)$", r"\3/\2/\1", value) for value in row] for row in read_sample()
    ]
    path = write(rows)

    syntax = follow_suggestion(path, summarise(path)).syntax

    assert syntax.dates.pattern == "DD/MM/YYYY"
    assert "31/12/4712" in syntax.open_end_dates


@pytest.mark.parametrize(
    ("options", "kind"),
    [
        ({"delimiter": "^"}, "delimiter"),
        ({"delimiter": "\t"}, "delimiter"),
        ({"count": 20}, "trailer_count"),
        ({"count": 21}, "trailer_count"),
    ],
)
def test_a_difference_of_the_whole_file(write, options, kind):
    path = write(read_sample(), **options)

    summary = summarise(path)

    assert list_differences(summary) == [(kind, "", "", 1)]
    follow_suggestion(path, summary)


def test_a_count_is_found_in_any_column_of_the_trailer(write, tmp_path):
    profile = tmp_path / "own.yaml"
    profile.write_text("extends: esr-cstf\nrecords:\n  TRL:\n    add: [end X(3) I after record_type]\n")

    summary = summarise(write(read_sample(), count="END~21"), "--profile", profile)

    assert list_differences(summary) == [("trailer_count", "", "", 1)]


def test_a_quoted_delimiter_suggests_quoting(write):
    path = write(set_values(read_sample(), "PRA", "title", '"M~s"'))

    summary = summarise(path)

    assert list_differences(summary) == [("quoting", "", "", 1)]
    assert follow_suggestion(path, summary).syntax.quoting == "when_needed"


def test_a_known_type_in_another_kind_of_file_is_allowed_there(write):
    path = write([*read_sample(), ["PRD", "9000001"]])

    assert "PRD" in follow_suggestion(path, summarise(path, code=0)).kinds["CSF"].records


def test_a_file_of_the_other_built_in_profile(write):
    (difference,) = summarise(write(read_sample(), "GO_999_GDW_GOF_20260302_00000001.DAT"))["differences"]

    assert difference["advice"] == "Use --profile esr-go-gdw."


def test_a_misnamed_file_is_compared_but_not_named(write, tmp_path):
    write(set_values(read_sample(), "PRA", "title", "x" * 31), "Sampleton.dat")
    write([], "Mockford.tmp")

    skipped, misnamed = summarise(tmp_path)

    assert list_differences(misnamed) == [("file_name", "", "", 1), ("too_long", "PRA", "title", 1)]
    assert {skipped["file"], misnamed["file"]} == {"(name withheld)"}
    assert not re.search("Sampleton|Mockford", run_cli("files", "validate", tmp_path, "--summary", code=1).stdout)


def shift_people(rows, distance):
    return [[row[0], *row[1 + distance :], *row[1 : 1 + distance]] if row[0] == "PRA" else row for row in rows]


def test_no_value_of_a_shifted_column_is_shown(write):
    rows = read_sample()
    values = {value for row in rows if row[0] == "PRA" for value in row[1:] if len(value) > 3}
    for distance in range(1, len(PROFILE.records["PRA"].columns) - 1):
        output = run_cli("files", "validate", write(shift_people(rows, distance)), "--summary", "--json", code=1).stdout

        assert '"PRA"' in output
        assert [value for value in values if value in output] == []


@pytest.mark.parametrize(
    "lines",
    [
        ["PRA~1~20240401~~2~MS", "LEE~ANN~QQ123456A"] * 5,
        ["XYA~1~MS", "LEE~ANN~QQ123456A"] * 5,
        ["XYA~1~MS", "", "LEE~ANN~QQ123456A"] * 5,
        ["ORD~1", "LEE"] * 5,
        ["LEE~ANN~QQ123456A"] * 5 + ["SAMPLETON~FERN~QQ123456B", "ORD~1"] * 9,
        ["LEE~ANN~QQ123456A"],
    ],
    ids=["broken record", "broken unknown record", "blank line", "break in the last column", "table", "single line"],
)
def test_a_surname_is_not_shown_as_a_record_type(write, lines):
    path = write([read_sample()[0], *([line] for line in lines)])

    output = run_cli("files", "validate", path, "--summary", code=None).stdout + json.dumps(summarise(path, code=None))

    assert not re.search("LEE|ANN|QQ1|SAMPLETON", output)


def test_an_unreadable_esr_profile_is_not_called_a_completion_profile(tmp_path):
    (tmp_path / "ours.yaml").write_text("extends: [")

    assert ": Profile " in run_cli("files", "validate", SAMPLE, "--profile", tmp_path / "ours.yaml", code=2).stderr


def test_summary_is_refused_for_lms_files():
    result = run_cli("files", "validate", SAMPLE, "--summary", "--profile", "esrbridge-completions", code=2)

    assert "--summary is for ESR files" in result.stderr
