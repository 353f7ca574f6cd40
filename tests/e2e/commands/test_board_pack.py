"""The board pack of a small trust whose folder misses two month ends, while people leave, move and start."""

import csv
import io
import json
from datetime import date

import pytest

from shared.lms.settings import IN_PROCESS
from tests.e2e import feed, story
from tests.support.board_pack import find_missing_numbers, list_cells, read_text
from tests.support.cli import run_cli
from tests.support.e2e.starters import FIRE, IG, definition, hire, organisation, training
from tests.support.embedded import reuse_database
from tests.support.trust_settings import format_settings

VPD, FIRST_DAY, NOW = "999", date(2026, 3, 2), ("--now", "12/05/2026 06:00")
STAYER, MOVER, LEAVER, BACKDATED, ON_LEAVE, SHORT_STAY, APRIL_HIRE = range(1, 8)
WARD = '=HYPERLINK("x") <b>Ward</b>'
EARLIER = "Month,Overall,Fire safety\n" + "".join(f"2025-{month:02},{30 + month % 3},40\n" for month in range(1, 13))


def work_in(person_id, ward="11", **columns):
    return [feed.person(person_id), feed.assignment(person_id, organisation_id=ward, **columns)]


def leave(person_id, last_day, next_day, **columns):
    left = {"system_person_type": "EX_EMP", "effective_start": next_day, "actual_termination_date": last_day}
    return feed.person(person_id, **left, **columns)


RECORDS = [
    organisation("1"), organisation("10", "1"), organisation("11", "10"),
    ("ORA", organisation("12", "1")[1] | {"organisation_name": WARD}), definition(FIRE, 2), definition(IG, 1),
    *(record for key in (STAYER, MOVER, LEAVER, BACKDATED, ON_LEAVE) for record in work_in(key)),
    training(STAYER, FIRE, "2026-01-10"),
]  # fmt: skip
CHANGES = [
    feed.assignment(MOVER, effective_start="2026-04-01", organisation_id="12"), training(MOVER, FIRE, "2026-04-01"),
    leave(LEAVER, "2026-03-31", "2026-04-01"), leave(BACKDATED, "2026-03-30", "2026-03-31"),
    work_in(ON_LEAVE, effective_start="2026-04-01", system_assignment_status="SUSP_ASSIGN")[1],
    *hire(SHORT_STAY, "2026-03-16"), leave(SHORT_STAY, "2026-03-31", "2026-04-01", hire_date="2026-03-16"),
    training(SHORT_STAY, FIRE, "2025-12-01"), *hire(APRIL_HIRE, "2026-04-01"),
    work_in(APRIL_HIRE, effective_start="2026-05-01")[1],
]  # fmt: skip


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    path = tmp_path_factory.mktemp("pack")
    trust = {
        "vpd": VPD,
        "name": "<i>Example</i> Hospital",
        "lms": {"driver": "sandbox", "url": f"{IN_PROCESS}lms.sqlite"},
        "mappings": [{"competence": FIRE, "certification": "FIRE-2Y"}],
        "compliance": {
            "rules": [{"subject": "fire_safety"}],
            "exclude_absent": True,
            "duration_minutes": {"fire_safety": 90},
        },
    }
    (path / "bridge.yaml").write_text(format_settings({"trusts": [trust]}))
    (path / "rules.yaml").write_text("rules: [{subject: fire_safety}, {subject: information_governance}]")
    (path / "earlier.csv").write_text(EARLIER)
    march = ("--now", "02/03/2026 06:00")
    with reuse_database(path):
        run_cli("once", path, "--now", "20/02/2026 06:00", code=None)  # before any file
        story.put(path, VPD, feed.name(VPD, FIRST_DAY, 1, full=True), feed.feed(VPD, FIRST_DAY, 1, RECORDS, full=True))
        run_cli("once", path, *march, code=None)
        run_cli("requirements", "import", path, path / "rules.yaml", "--why", "a test", *march)
        run_cli("requirements", "apply", path, "--from", "1/4/2026", "--why", "a test", *march)
        run_cli("reports", "import", path, path / "earlier.csv", "--why", "a test", "--source", "=Old <papers>", *march)
        second, third = date(2026, 3, 20), date(2026, 4, 20)
        story.put(path, VPD, feed.name(VPD, third, 3), feed.feed(VPD, third, 3, CHANGES, since=second))
        run_cli("once", path, "--now", "11/05/2026 06:00", code=1)  # the file is held, so the months wait
        story.put(path, VPD, feed.name(VPD, second, 2), feed.feed(VPD, second, 2, work_in(STAYER), since=FIRST_DAY))
        run_cli("once", path, *NOW, code=None)
        run_cli("reports", "months", "restate", path, "April 2026", "--why", "=No <b>file</b> came", *NOW)
        yield path


def read_pack(folder, *options):
    return json.loads(run_cli("reports", "compliance", folder, "--pack", "--json", *NOW, *options).stdout)


def test_each_missed_month_is_stored_with_that_days_staff_posts_and_requirements(folder):
    march, april = read_pack(folder, "--day", "31/03/2026"), read_pack(folder)

    assert [(pack["day"], pack["basis"], pack["stored_on"]) for pack in (march, april)] == [
        ("2026-03-31", "stored", "2026-05-12"),
        ("2026-04-30", "stored", "2026-05-12"),
    ]
    assert [(row["key"], row["valid"], row["required"]) for row in march["wards"]] == [("11", 1, 4), ("12", 1, 1)]
    assert [(row["key"], row["valid"], row["required"]) for row in april["wards"]] == [("12", 1, 4), ("11", 1, 2)]
    assert [(pack["headcount"]["total"], pack["headcount"]["absent"]) for pack in (march, april)] == [(5, 0), (4, 1)]
    assert [(row["starters"], row["fully_trained"], row["hours_saved"]) for row in april["starters"]] == [
        (1, 1, 1.5),
        (1, 0, 0),
    ]
    assert "were last verified to agree on 2 March 2026" in march["verification_statement"]
    no_groups = "No staff groups were known for this month. A staff list can supply them for later months."
    assert (march["caveats"], april["caveats"]) == (
        [no_groups],
        [
            "April 2026 was closed by an approver on 12 May 2026: =No <b>file</b> came.",
            "ESR's file for the whole of 30 April 2026 had not been applied. The last was dated 20 April 2026.",
            no_groups,
        ],
    )
    assert [row["starters"] for row in read_pack(folder, "--organisation", "12")["starters"]] == [1, 1]
    assert read_pack(folder, "--day", "28/02/2026")["basis"] == "recalculated"


def test_charts_have_only_imported_and_stored_months_and_mark_the_new_requirement(folder):
    pack = read_pack(folder, "--day", "12/05/2026")
    overall, fire = pack["overall"]["points"], pack["subjects"][0]["points"]

    assert [point["basis"] for point in overall] == ["imported"] * 12 + ["stored"] * 2
    assert [(point["percent"], point["starts_limits"]) for point in overall[-2:]] == [(40, False), (33.3, True)]
    assert [(point["percent"], point["starts_limits"]) for point in fire[-2:]] == [(40, False), (66.7, False)]
    assert overall == read_pack(folder)["overall"]["points"]
    division = read_pack(folder, "--organisation", "10")
    assert (division["covers"], [point["percent"] for point in division["overall"]["points"]]) == ("Unit 10", [25, 50])


@pytest.mark.parametrize("options", [(), ("--day", "02/03/2026"), ("--organisation", "12")])
def test_every_number_of_the_page_is_in_the_workbook_and_text_stays_text(folder, tmp_path, options):
    for name in ("pack.html", "pack.xlsx"):
        run_cli("reports", "compliance", folder, "--pack", "--output", tmp_path / name, *NOW, *options)
    page, workbook = (tmp_path / "pack.html").read_text(), (tmp_path / "pack.xlsx").read_bytes()

    missing, count = find_missing_numbers(page, workbook)
    assert (missing, count > 10) == (set(), True)
    assert ("<b>" in page, "<i>" in page, "<papers>" in page) == (False, False, False)
    assert ("recalculated" in read_text(page)) == ("--day" in options)
    cells = list_cells(workbook)
    assert [cell.value for cell in cells if cell.data_type == "f"] == []
    assert "--day" in options or (WARD in read_text(page) and WARD in [cell.value for cell in cells])


@pytest.mark.parametrize(
    "report", [("--by", "level"), ("--matrix", "division"), ("--matrix", "person"), ("--list", "all")]
)
def test_each_row_of_a_recalculated_download_says_so(folder, report):
    def read_bases(day):
        result = run_cli("reports", "compliance", folder, *report, "--format", "csv", "--day", day, *NOW)
        return {row.get("basis") for row in csv.DictReader(io.StringIO(result.stdout))}

    assert [read_bases(day) for day in ("02/03/2026", "12/05/2026", "01/06/2026")] == [
        {"recalculated"},
        {None},
        {"forecast"},
    ]


@pytest.mark.parametrize(
    ("options", "words"),
    [
        ((), "--pack needs --output"),
        (("--output", "pack.pdf"), "print the HTML file"),
        (("--json", "--organisation", "99"), "nobody matches"),
        (("--json", "--by", "division"), "cannot be combined"),
    ],
)
def test_a_wrong_option_says_what_to_do(folder, options, words):
    assert words in run_cli("reports", "compliance", folder, "--pack", *options, code=2).stderr
