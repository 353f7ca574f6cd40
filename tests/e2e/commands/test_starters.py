"""``esrbridge reports starters`` on a small trust in which every person is a different case."""

import csv
import json
from datetime import date

import pytest

from shared.lms.settings import IN_PROCESS
from tests.e2e import feed, story
from tests.support.cli import run_cli
from tests.support.e2e.starters import FIRE, IG, definition, hire, organisation, training
from tests.support.embedded import reuse_database
from tests.support.trust_settings import format_settings

VPD, TODAY, NOW = "999", date(2026, 3, 2), ("--now", "02/03/2026 18:00")
MANAGER, APPLICANT, FUTURE_HIRE, UNDATED, OVERDUE, REPEATER, LEAVER, VANISHED, POSTPONED, REHIRED = range(1, 11)
LEFT = {"system_person_type": "EX_EMP", "effective_start": "2026-02-01", "actual_termination_date": "2026-01-31"}
NON_STAFF = """reference,kind,first_name,last_name,start,organisation_id,employer_vpd,employee_number
V1,volunteer,Vera,Invented,16/03/2026,12,,
P1,honorary,Paul,Invented,23/03/2026,12,998,123
"""


def applicant(person_id, day, **columns):
    offer = {"assignment_type": "A", "system_assignment_status": "ACCEPTED", "user_assignment_status": "Offer Accepted"}
    post = {"projected_hire_date": day, "organisation_id": "11", "supervisor_person_id": str(MANAGER)}
    post |= {} if day else {"effective_start": "2026-01-05"}
    return [
        feed.person(person_id, system_person_type="APL", hire_date="", employee_number="", office_email="", **columns),
        feed.assignment(person_id, **offer, **post),
    ]


RECORDS = [
    organisation("1"), organisation("10", "1"), organisation("11", "10"), organisation("12", "1"),
    definition(FIRE, 2), definition(IG, 1),
    feed.person(MANAGER, first_name="Mona", office_email="mona@trust.example"), feed.assignment(MANAGER),
    *applicant(APPLICANT, "2026-04-01", first_name="=Ada", contact_email="ada@mail.example"),
    training(APPLICANT, FIRE, "2025-12-01"), training(APPLICANT, IG, "2025-03-20"),
    *hire(FUTURE_HIRE, "2026-03-09"),
    training(FUTURE_HIRE, FIRE, "2025-12-01"), training(FUTURE_HIRE, IG, "2025-12-01"),
    *applicant(UNDATED, ""), *applicant(OVERDUE, "2026-02-16"),
    *hire(REPEATER, "2026-01-05"), training(REPEATER, FIRE, "2025-10-01"), training(REPEATER, FIRE, "2026-01-07"),
    training(REPEATER, IG, "2025-02-10"), training(REPEATER, IG, "2026-01-07"),
    *hire(LEAVER, "2026-01-05"), feed.person(LEAVER, hire_date="2026-01-05", **LEFT),
    training(LEAVER, FIRE, "2025-10-01"),
    feed.person(VANISHED, hire_date="2026-01-05", **LEFT),
    *applicant(POSTPONED, "2026-04-01"), *hire(POSTPONED, "2026-09-01"),
    *hire(REHIRED, "2026-01-12"), feed.person(REHIRED, hire_date="2026-01-12", **LEFT), *hire(REHIRED, "2026-02-23"),
]  # fmt: skip


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    path = tmp_path_factory.mktemp("starters")
    rules = [{"subject": "fire_safety"}, {"subject": "information_governance"}]
    trust = {
        "vpd": VPD,
        "lms": {"driver": "sandbox", "url": f"{IN_PROCESS}lms.sqlite"},
        "mappings": [{"competence": FIRE, "certification": "FIRE-2Y"}, {"competence": IG, "certification": "IG-1Y"}],
        "compliance": {
            "rules": [*rules, {"subject": "fire_safety", "non_staff": ["volunteer"]}],
            "duration_minutes": {"fire_safety": 90},
        },
    }
    (path / "bridge.yaml").write_text(format_settings({"trusts": [trust]}))
    story.put(path, VPD, feed.name(VPD, TODAY, 1, full=True), feed.feed(VPD, TODAY, 1, RECORDS, full=True))
    (path / VPD / "from-trust").mkdir()
    (path / VPD / "from-trust" / "people.csv").write_text(NON_STAFF)
    with reuse_database(path):
        run_cli("once", path, *NOW, code=None)
        yield path


def read_report(folder, *options):
    return json.loads(run_cli("reports", "starters", folder, "--json", *NOW, *options).stdout)


def test_coming_weeks_have_applicants_future_hires_non_staff_and_placements(folder):
    report = read_report(folder)

    assert (report["first"], report["last"]) == ("2026-03-02", "2026-04-26")
    assert [
        (row["person_id"], row["starts_on"], row["kind"], row["account"], [need["gap"] for need in row["needed"]])
        for row in report["starters"]
    ] == [
        (str(FUTURE_HIRE), "2026-03-09", "employee", "on_first_day", []),
        ("N-V1", "2026-03-16", "non_staff", "on_first_day", ["none_brought"]),
        ("N-P1", "2026-03-23", "placement", "on_first_day", []),
        (str(APPLICANT), "2026-04-01", "employee", "ready", ["expired"]),
    ]
    assert [row["person_id"] for row in report["undated"]] == [str(OVERDUE), str(UNDATED)]
    assert [(row["required"], row["to_book"], row["hours_saved"]) for row in report["subjects"]] == [
        (3, 1, 3.0),
        (2, 1, 1.0),
    ]
    assert report["figures"]["without_duration"] == ["Information governance and data security"]


def test_past_period_counts_leavers_and_repeats_but_not_renewals(folder):
    report = read_report(folder, "--from", "1 January 2026", "--to", "31/01/2026")

    expected = {"starters": 4, "left": 3, "post_unknown": 1, "with_requirements": 3, "fully_trained": 1}
    expected |= {"records_transferred": 3, "repeated": 1, "hours_saved": 2.5}  # one hour is assumed
    assert {name: report["figures"][name] for name in expected} == expected
    assert [row["to_book"] for row in report["subjects"]] == [0, 0]
    assert report["undated"] == []


def test_organisation_includes_those_beneath_it(folder):
    report = read_report(folder, "--organisation", "10")

    assert [row["person_id"] for row in report["starters"]] == [str(APPLICANT)]
    assert report["figures"]["starters"] == 1
    assert read_report(folder, "--organisation", "12")["undated_total"] == 0


def test_names_need_reveal_which_is_audited(folder, tmp_path):
    masked = run_cli("reports", "starters", folder, *NOW).stdout + json.dumps(read_report(folder))
    assert "Fully trained on day one" in masked
    assert [word for word in ("Invented", "Ada", "Mona", "@") if word in masked] == []
    assert "names of starters" not in run_cli("reports", "audit", folder).stdout

    run_cli("reports", "starters", folder, *NOW, "--reveal", "--output", tmp_path / "list.csv")

    rows = {
        row["Person ID"]: row for row in csv.DictReader((tmp_path / "list.csv").read_text("utf-8-sig").splitlines())
    }
    columns = ("Name", "Email", "Manager", "Manager's email", "Information governance and data security")
    assert [rows[str(APPLICANT)][column] for column in columns] == [
        "'=Ada Invented", "ada@mail.example", "Mona Invented", "mona@trust.example", "Needed: expired by the first day",
    ]  # fmt: skip
    assert (rows["N-V1"]["Name"], rows[str(UNDATED)]["Note"]) == ("Vera Invented", "No start date in ESR")
    assert "revealed names of starters" in run_cli("reports", "audit", folder).stdout


@pytest.mark.parametrize(
    ("options", "message"),
    [
        (("--from", "2/4/2026", "--to", "1/4/2026"), "--to must be"),
        (("--from", "31/02/2026"), "enter a real date"),
        (("--to", "1/1/9999"), "check the year"),
        (("--output", "list.pdf"), ".xlsx or .csv"),
    ],
)
def test_wrong_options_are_explained(tmp_path, options, message):
    assert message in run_cli("reports", "starters", tmp_path, *options, code=2).stderr
