"""One cause is one task, and each team hears of its own."""

from datetime import date, datetime, timedelta

import pytest

from services.console.notifications.digest_rules import DigestHistory, list_owners, plan_task_message
from services.console.notifications.recipients import list_channels
from services.console.tasks.naming import name_training
from services.console.tasks.rules import TaskMark, TaskSources, build_tasks
from shared.common.clock import LONDON
from shared.config.notifications import NotificationChannel
from shared.contracts.attention.declaration import Category
from shared.contracts.attention.issue_kinds import list_kinds
from shared.contracts.attention.issues import Issue, IssueKind
from shared.contracts.attention.task_wording import list_item_lines
from shared.contracts.attention.tasks import SetAside, TaskCause, TaskItem
from tests.support.trust_settings import build_bridge_config

NOW = datetime(2026, 3, 2, 8, tzinfo=LONDON)
TODAY = NOW.date()
MAIL = {"mail": ["team@trust.example"]}


def build(*causes, issues=(), marks=None, now=NOW):
    return build_tasks(TaskSources(issues, causes), marks or {}, b"secret", now)


def cause(what, *people, **fields):
    return TaskCause(what=what, subject=people[0], person_ids=people, number=len(people), **fields)


def miss(person, explained_by="", days=2):
    due = TODAY + timedelta(days=days)
    return cause("outcome-missed", person, consequence="cannot sign in", explained_by=explained_by, due=due)


def in_april(day):
    """Good Friday is the 3rd, and the next working day is Tuesday the 7th."""
    return datetime(2026, 4, day, 8, tzinfo=LONDON)


def starter_miss(first_day):
    return miss("1", "matches").model_copy(update={"code": "starters-ready", "due": date(2026, 4, first_day)})


def test_every_task_kind_is_listed_and_no_incident_or_note():
    issues = [Issue("991", kind, 1, "2026-03-04") for kind in list_kinds()]
    expected = [issue.what for issue in issues if issue.category is Category.TASK]
    assert sorted(task.what for issue in issues for task in build(issues=[issue])) == sorted(expected)


@pytest.mark.parametrize(
    ("task", "other", "is_listed"),
    [
        (("dead-letters", "R103"), ("records-failing", "R103"), False),
        (("dead-letters", "R102"), ("records-failing", "R103"), True),
        (("file-late", ""), ("feed-silent", "people"), False),
        (("certification-missing", ""), ("learning-refused", "certification-unknown"), False),
        (("certification-missing", ""), ("learning-refused", "future-date"), True),
    ],
)
def test_task_does_not_double_an_issue_with_the_same_cause(task, other, is_listed):
    issues = [Issue("991", IssueKind(what), 1, code) for what, code in (task, other)]
    assert (task[0] in {item.what for item in build(issues=issues)}) == is_listed


def test_a_miss_gives_its_cause_a_consequence_and_a_due_date():
    issues = [Issue("991", IssueKind.MATCHES, 2)]
    tasks = build(cause("matches", "1"), cause("matches", "2"), miss("2", "matches"), issues=issues)
    assert [(task.person_id, task.consequence, task.due.day) for task in tasks] == [
        ("2", "cannot sign in", 4),
        ("1", "", 9),
    ]


def test_a_batch_is_one_task_however_many_miss():
    (task,) = build(cause("suspensions", "1", "2"), miss("1", "suspensions"), miss("2", "suspensions"))
    assert (task.people, task.consequence, task.due) == (2, "each cannot sign in", TODAY)


def test_a_miss_without_a_cause_is_a_task_and_one_from_an_outage_is_not():
    outage = Issue("991", IssueKind.LMS_WAITS, 1, "LMS_MISCONFIGURED")
    (task,) = build(miss("1", days=-20), miss("2", "lms-waits"), issues=[outage])
    assert (task.person_id, task.due) == ("1", TODAY)


@pytest.mark.parametrize(
    ("found", "own_due", "expected"),
    [(1, None, 10), (2, None, 13), (4, None, 13), (13, None, 20), (2, 3, 7), (10, 11, 13), (8, 9, 9), (4, 1, 7)],
)
def test_days_allowed_are_working_days(found, own_due, expected):
    (task,) = build(cause("dead-letters", "1", due=own_due and date(2026, 4, own_due)), now=in_april(found))
    assert task.due == date(2026, 4, expected)


@pytest.mark.parametrize(("found", "suspended", "expected"), [(1, 7, 2), (1, 13, 10), (1, 9, 8), (4, 7, 4)])
def test_coming_suspensions_are_due_on_the_last_working_day_before(found, suspended, expected):
    issue = Issue("991", IssueKind.UPCOMING_SUSPENSIONS, 30, f"2026-04-{suspended:02}")
    (task,) = build(issues=[issue], now=in_april(found))
    assert task.due == date(2026, 4, expected)


@pytest.mark.parametrize("first_day", [1, 4, 8, 12])
def test_a_starters_task_is_due_on_their_first_day_whenever_it_was_found(first_day):
    (task,) = build(cause("matches", "1"), starter_miss(first_day), now=in_april(8))
    assert task.due == date(2026, 4, first_day)


@pytest.mark.parametrize(
    ("found", "first_day", "expected"),
    [
        (1, None, [1]),
        (3, None, [7]),
        (1, 7, [1, 7]),
        (3, 7, [7]),
        (1, 5, [1, 2, 5, 7]),
        (3, 5, [3, 5, 7]),
        (4, 2, [4, 7]),
        (1, 1, [1, 2, 7]),
    ],
)
def test_a_digest_waits_for_a_working_day_unless_a_person_is_affected_sooner(found, first_day, expected):
    misses = [starter_miss(first_day)] if first_day else []
    (task,) = build(cause("matches", "1"), *misses, now=in_april(found))
    known, known_as_due, days = set(), set(), []
    for day in range(found, 8):
        history = DigestHistory(known, known_as_due)
        if plan_task_message(NotificationChannel(**MAIL), [task], history, in_april(day)):
            days.append(day)
            known.add(task.key)
            known_as_due.update([task.key] * (task.due.day <= day))
    assert days == expected


def test_an_extra_holiday_is_no_working_day():
    holidays = [date(2026, 4, 14)]
    suspensions = Issue("991", IssueKind.UPCOMING_SUSPENSIONS, 30, "2026-04-15")
    causes = [cause("dead-letters", "1", due=holidays[0]), cause("dead-letters", "2")]
    tasks = build_tasks(TaskSources([suspensions], causes, extra_holidays=holidays), {}, b"secret", in_april(13))
    assert [task.due.day for task in tasks] == [13, 15, 21]
    channel = NotificationChannel(**MAIL)
    assert not plan_task_message(channel, tasks, DigestHistory(), in_april(14), extra_holidays=holidays)


def test_a_message_on_a_holiday_leaves_out_what_can_wait():
    (overdue,) = build(cause("dead-letters", "2", due=date(2026, 4, 2)), now=in_april(1))
    (starter,) = build(cause("matches", "1"), starter_miss(3), now=in_april(3))
    message = plan_task_message(NotificationChannel(**MAIL), [overdue, starter], DigestHistory(), in_april(3))
    assert message.tasks == [starter]


def test_a_running_list_is_as_old_as_its_oldest_entry():
    def build_worklist(*people, marks=None, now=NOW):
        items = [TaskItem(person_id=person, key=person) for person in people]
        (task,) = build(TaskCause(what="esr-worklist", person_ids=people, items=items), marks=marks, now=now)
        return task

    first, later = build_worklist("1"), NOW + timedelta(days=7)
    marks = {first.key: TaskMark(NOW), first.items[0].key: TaskMark(NOW)}
    assert build_worklist("1", "2", marks=marks, now=later).due == first.due
    assert build_worklist("2", marks=marks, now=later).due == first.due + timedelta(days=7)


def test_training_has_its_name_and_other_words_stay_as_they_are():
    item = TaskItem(person_id="1", subject="ESR", detail="achieved on 2026-03-01, as ESR-2026-03-01")
    refused = cause("learning-refused", "1", meaning="ESR's course 'ESR' and 'Other'", items=[item])
    missed = miss("1", "learning-refused").model_copy(update={"consequence": "lacks training (ESR)"})
    (task,) = build(refused, missed)
    task = name_training(task, {"ESR": "Using ESR"})
    assert (task.text, task.consequence) == ("ESR's course 'Using ESR' and 'Other'.", "lacks training: Using ESR")
    assert list_item_lines(task.to_json(), 3) == ["Using ESR, achieved on 1 March 2026, as ESR-2026-03-01"]
    (changed,) = build(cause("catalogue-changed", "1", meaning="'ESR' has gone"))
    assert name_training(changed, {"ESR": "Its successor"}).text == "'ESR' has gone."


def test_a_task_for_many_names_the_first_few():
    (task,) = build(cause("jobs-refused", "1", "2", "3"), miss("3", "jobs-refused"))
    assert list_item_lines(task.to_json(), 2) == ["Person 3, Person 1 and 1 more"]


def test_a_task_keeps_its_age_and_stays_aside_until_it_grows():
    (first,) = build(cause("completions", "1"))
    aside = SetAside(who="sam", why="known", at=NOW)
    marks, later = {first.key: TaskMark(NOW, aside, 1)}, NOW + timedelta(days=3)
    (same,) = build(cause("completions", "1", since=later), marks=marks, now=later)
    (grown,) = build(cause("completions", "1", "2"), marks=marks, now=later)
    assert (same.since, same.due, same.set_aside, grown.set_aside) == (NOW, first.due, aside, None)


@pytest.mark.parametrize(
    ("hour", "due_in", "told", "expected"),
    [
        (3, 5, "", None),
        (8, 5, "", "digest"),
        (8, 5, "known", None),
        (8, -1, "known due", "digest"),
        (3, 0, "", "at once"),
        (3, 0, "known", None),
        (14, 5, "digest", None),
        (14, 0, "digest known", "at once"),
        (14, 0, "digest known due", None),
        (22, 0, "", None),
    ],
)
def test_a_digest_needs_news_or_something_due_and_what_is_due_does_not_wait(hour, due_in, told, expected):
    (task,) = build(cause("matches", "1"))
    task.due = TODAY + timedelta(days=due_in)
    history = DigestHistory([task.key] * ("known" in told), [task.key] * ("due" in told), "digest" in told)
    channel = NotificationChannel(**MAIL, quiet={"from": "21:00", "until": "23:00"})
    message = plan_task_message(channel, [task], history, NOW.replace(hour=hour))
    assert (message and ("digest" if message.is_digest else "at once")) == expected


@pytest.mark.parametrize(
    ("own", "hosting", "expected"),
    [
        ([{}], [], ["esr hosting hr learning"]),
        ([], [{}], ["esr hosting hr learning"]),
        ([{}, {"tasks": ["hr"]}], [{}], ["esr learning", "hr", "hosting"]),
        ([{"alerts": [], "summary": ""}], [], [""]),
    ],
)
def test_each_owner_has_a_channel(own, hosting, expected):
    trust = {"vpd": "991", "notify": [MAIL | more for more in own]}
    config = build_bridge_config({"trusts": [trust], "console": {"notify": [MAIL | more for more in hosting]}})
    owners = [list_owners(channel, config.trusts[0], config) for channel in list_channels(config)]
    assert [" ".join(sorted(teams)) for teams in owners] == expected


def test_unexplained_misses_are_the_incidents_while_their_outcome_fails():
    unexplained = miss("1").model_copy(update={"code": "starters-ready"})
    not_hired = miss("2").model_copy(update={"code": "starters-ready", "owner": "hr"})
    tasks = build(unexplained, not_hired, issues=[Issue("991", IssueKind.OUTCOME_FAILING, 3, "starters-ready")])
    assert [task.person_id for task in tasks] == ["2"]
