"""Planning the content of an HR Import file, and interpreting the import log."""

import csv
import io

import pytest
from hypothesis import given
from hypothesis import strategies as st

from shared.errors import LmsMisconfiguredError
from shared.lms.products.totara.hr_import.log import finished_runs, read_log, row_results
from shared.lms.products.totara.hr_import.plan import plan_items, plan_jobs
from shared.lms.products.totara.hr_import.rows import is_encodable, render_csv, user_columns
from shared.lms.products.totara.hr_import.state import ImportState, SentRow
from shared.lms.products.totara.settings import HrImportSettings
from shared.lms.writer_port import HierarchyItem, JobAssignment, OperationResult

NAMES = [f"K{number}" for number in range(7)]
LINKS = st.dictionaries(st.sampled_from(NAMES), st.sampled_from([*NAMES, ""]), min_size=1)


@given(LINKS)
def test_job_plan_puts_every_manager_before_their_report(links: dict[str, str]) -> None:
    jobs = {key: JobAssignment(key, key, "Job", manager=boss, manager_job=boss) for key, boss in links.items()}
    plan = plan_jobs(jobs)
    assert sorted(job.idnumber for job in plan.order) == sorted(jobs)
    position = {job.idnumber: number for number, job in enumerate(plan.order)}
    for key, boss in links.items():
        if boss in jobs and boss != key and key not in plan.unmanaged:
            assert position[boss] < position[key]


@given(LINKS)
def test_only_jobs_in_a_cycle_lose_their_manager(links: dict[str, str]) -> None:
    jobs = {key: JobAssignment(key, key, "Job", manager=boss, manager_job=boss) for key, boss in links.items()}
    for key in plan_jobs(jobs).unmanaged:
        seen, step = set(), links[key]
        while step in links and step not in seen and step != key:
            seen.add(step)
            step = links[step]
        assert step == key


@given(LINKS, st.dictionaries(st.sampled_from(["OLD", "NEW"]), st.booleans()))
def test_item_plan_never_includes_an_item_without_its_parent(links: dict[str, str], known: dict[str, bool]) -> None:
    parents = {key: parent or "OLD" for key, parent in links.items()}
    items = {key: HierarchyItem("organisation", key, "Ward", parent) for key, parent in parents.items()}
    plan = plan_items(items, known)
    present = {key for key, sure in known.items() if sure}
    for item in plan.order:
        assert item.parent in present
        present.add(item.idnumber)
    assert {item.idnumber for item in plan.order} | set(plan.refused) | plan.deferred == set(items)
    assert len(plan.order) + len(plan.refused) + len(plan.deferred) == len(items)


@given(st.lists(st.tuples(st.sampled_from("ab"), st.integers(0, 5), st.integers(0, 10)), max_size=20))
def test_modified_time_is_reused_only_for_an_identical_row(
    sent: list[tuple[str, int, int]],
) -> None:
    state = ImportState()
    assigned_times: list[int] = []
    last: dict[str, tuple[int, int]] = {}
    for key, content, now in sent:
        time, repeated = state.assign_modified_time("user", key, [str(content)], now)
        assert repeated == (key in last and last[key][0] == content)
        if repeated:
            assert time == last[key][1]
        else:
            assert time > max(assigned_times, default=-1)
            assigned_times.append(time)
        last[key] = (content, time)


@given(st.text(st.characters(blacklist_categories=["Cs", "Cc"]), max_size=30), st.sampled_from(["UTF-8", "ISO-8859-1"]))
def test_encodable_value_round_trips(value: str, encoding: str) -> None:
    settings = HrImportSettings(encoding=encoding, delimiter=";")  # type: ignore[arg-type]
    row = {"idnumber": "1", "firstname": value}
    if not is_encodable(row, settings):
        assert encoding == "ISO-8859-1"
        return
    columns = user_columns([row], settings)
    text = render_csv(columns, [row], settings).decode(encoding)
    (read,) = list(csv.DictReader(io.StringIO(text, newline=""), delimiter=";"))
    assert read["firstname"] == value


# The log


def report(*lines: tuple[object, ...]) -> bytes:
    text = io.StringIO(newline="")
    writer = csv.writer(text)
    writer.writerow(["ID", "Time", "Element", "Log type", "Action", "Info", "Run ID"])
    for number, line in enumerate(lines, start=1):
        element, kind, action, info, *run = line
        writer.writerow([number, "22 Nov 2026", element, kind, action, info, *(run or [1])])
    return text.getvalue().encode()


START = ("user", "info", "usersync", "HR Import started")
END = ("user", "info", "usersync", "HR Import finished")


def result_for(info: str, kind: str = "error", element: str = "user", key: str = "P1") -> OperationResult:
    lines = read_log(report((element, kind, "checksanity", info), (element, "info", "sync", "HR Import finished")))
    (run,) = finished_runs(lines, 0)
    results = row_results(run, [SentRow(key, quiet=False)])
    assert results is not None
    return results[key]


@pytest.mark.parametrize(
    ("info", "code"),
    [
        ("Duplicate users with idnumber P1. Skipped user P1", "idnumber-taken"),
        ("Duplicate users with username x. Skipped user P1", "username-taken"),
        ("Username x is already registered. Skipped user P1", "username-taken"),
        ("Duplicate users with email a@t.example. Skipped user P1", "email-taken"),
        ("Email a@t.example is already registered. Skipped user P1", "email-taken"),
        ("User P1 has a username, 'bad user!', containing invalid characters. It will not be", "username-invalid"),
        ("Username cannot be empty. Skipped user P1", "value-missing"),
        ("Empty email address. Skipped user P1", "value-missing"),
        ("Invalid email address. Skipped user P1", "email-invalid"),
        ("invalid authentication plugin nosuch for user P1", "auth-unknown"),
        ("The value 'E1' for customfield_esrnumber is a duplicate of existing data and must be unique. Skipped user P1",
         "field-taken"),
        ('value "dd ..." is too long for "department" field. It cannot be longer than 255 characters. Skipped user P1',
         "value-too-long"),
        ("Skipped user P1 as their HR Import setting is disabled.", "not-owned-by-import"),
        ("deleted user P1", "account-deleted"),
        ("An unknown text. Skipped user P1", "refused"),
    ],
)  # fmt: skip
def test_lines_about_users_become_codes(info: str, code: str) -> None:
    assert result_for(info) == OperationResult("rejected", code)


@pytest.mark.parametrize(
    ("info", "code"),
    [
        ("User 'NOMAN' does not exist and was set to be assigned as manager. Skipped job assignment 'P1' for user 'S'.",
         "manager-unknown"),
        ("Job assignment 'J-B' for manager 'S2' does not exist. Skipped job assignment 'P1' for user 'S1'.",
         "manager-unknown"),
        ("Missing manager's job assignment id number for assigning manager M. Skipped job assignment 'P1' for user 'S'",
         "manager-job-missing"),
        ("User 'S2' cannot be their own manager. Skipped job assignment 'P1' for user 'S2'.", "own-manager"),
        ("Start date cannot be later than end date. Skipped job assignment 'P1' for user 'S2'.", "dates-reversed"),
        ("Unable to match useridnumber 'NOUSER' to a user ID number for job assignment 'P1'", "unknown-account"),
        ("Multiple entries found for job assignment 'P1' for user 'S3'. No updates made to this job assignment.",
         "job-taken"),
        ("Skipped job assignment 'P1' for user 'X' as the HR Import setting for that job assignment is disabled.",
         "not-owned-by-import"),
        ("A later text. Skipped job assignment 'P1' for user 'X'.", "refused"),
    ],
)  # fmt: skip
def test_lines_about_jobs_become_codes(info: str, code: str) -> None:
    assert result_for(info, element="jobassignment") == OperationResult("rejected", code)


def test_lost_value_is_a_rejection_even_if_the_user_was_created() -> None:
    lost = "Option 'Casual' does not exist for customfield_accounttype field. Please check user P1"
    lines = read_log(report(START, ("user", "warn", "c", lost), ("user", "info", "createuser", "created user P1"), END))
    (run,) = finished_runs(lines, 0)
    assert row_results(run, [SentRow("P1", quiet=False)]) == {"P1": OperationResult("rejected", "menu-value-unknown")}


def test_silence_is_success_only_where_a_row_changes_nothing() -> None:
    (run,) = finished_runs(read_log(report(START, END)), 0)
    assert row_results(run, [SentRow("P1", quiet=True), SentRow("P2", quiet=False)]) == {
        "P1": OperationResult("applied"),
        "P2": OperationResult("rejected", "not-imported"),
    }


def test_a_run_about_other_people_is_of_another_file() -> None:
    (run,) = finished_runs(read_log(report(START, ("user", "info", "createuser", "created user X"), END)), 0)
    assert row_results(run, [SentRow("P1", quiet=False)]) is None


def test_running_import_is_waited_for_and_an_aborted_one_is_not() -> None:
    assert list(finished_runs(read_log(report(START)), 0)) == []
    again = [(*START, 2), (*END, 2)]
    assert [len(run.lines) for run in finished_runs(read_log(report(START, *again)), 0)] == [1, 2]


def test_processed_log_lines_are_skipped() -> None:
    assert list(finished_runs(read_log(report(START, END)), 2)) == []


def test_refused_file_rejects_every_row_and_a_run_without_a_file_is_idle() -> None:
    bad = ("user", "error", "unknown", 'CSV file not valid, missing field "email"')
    (run,) = finished_runs(read_log(report(START, bad)), 0)
    assert row_results(run, [SentRow("P1", quiet=True)]) == {"P1": OperationResult("rejected", "file-refused")}
    none = ("user", "error", "unknown", "No file to import (file path: /x/user.csv)")
    (run,) = finished_runs(read_log(report(START, none)), 0)
    assert run.is_idle


@pytest.mark.parametrize(
    "content", [b"", b"id,element\n1,user\n", b"\xff\xfe", b"id,element,logtype,action,info,runid\nx,,,,,\n"]
)
def test_report_in_the_wrong_format_is_a_misconfiguration(content: bytes) -> None:
    with pytest.raises(LmsMisconfiguredError, match="columns"):
        read_log(content)
