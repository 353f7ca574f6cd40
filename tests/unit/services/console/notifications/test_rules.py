"""Each issue is notified once, at a suitable time, and so is its resolution."""

from datetime import date, datetime, timedelta

import pytest
from hypothesis import given
from hypothesis import strategies as st

from services.console.notifications.messages import MessageWriter
from services.console.notifications.rules import IssueCause, Notification, TrackedIssue, plan_notifications
from services.console.web.app import PAGES as ROUTES
from shared.common.clock import LONDON
from shared.config.console import ConsoleSettings
from shared.config.notifications import NotificationChannel
from shared.contracts.attention.issue_kinds import list_kinds
from shared.contracts.attention.issues import Issue, IssueKind
from tests.support.trust_settings import build_bridge_config

NOON = datetime(2026, 3, 4, 12, tzinfo=LONDON)
SILENT = Issue("991", IssueKind.FEED_SILENT, 1)
INCIDENTS = [kind for kind in list_kinds() if Issue("991", kind, 1).is_incident and kind is not IssueKind.TRUST_PAUSED]
LETTERS = Issue("991", IssueKind.DEAD_LETTERS, 212)


def make_channel(**overrides: object) -> NotificationChannel:
    return NotificationChannel.model_validate({"mail": ["nights@trust.example"], "summary": ""} | overrides)


def kinds(
    issues: list[TrackedIssue], alerted: set[IssueCause] = frozenset(), *, at: datetime = NOON, **overrides: object
) -> list[str]:  # type: ignore[assignment]
    return [
        notification.kind
        for notification in plan_notifications(make_channel(**overrides), issues, alerted, [], None, at).notifications
    ]


def test_an_incident_and_its_resolution_are_each_notified_once():
    issues, alerted = [TrackedIssue(SILENT, NOON - timedelta(hours=2))], {("991", IssueKind.FEED_SILENT, "")}
    first = plan_notifications(make_channel(), issues, set(), [], None, NOON)
    assert ([notification.kind for notification in first.notifications], first.alerted) == (
        ["alert"],
        [("991", IssueKind.FEED_SILENT, "")],
    )
    assert kinds(issues, alerted) == []
    last = plan_notifications(make_channel(), [], alerted, [], None, NOON)
    assert ([notification.kind for notification in last.notifications], last.resolved) == (
        ["over"],
        [("991", IssueKind.FEED_SILENT, "")],
    )


def test_short_lived_incidents_and_tasks_raise_no_alert():
    assert kinds([TrackedIssue(SILENT, NOON - timedelta(minutes=10) + timedelta(seconds=1))]) == []
    assert (
        kinds([TrackedIssue(Issue("991", IssueKind.LMS_WAITS, 1, "LMS_UNAVAILABLE"), NOON - timedelta(minutes=30))])
        == []
    )
    assert kinds([TrackedIssue(LETTERS, NOON - timedelta(days=2))]) == []
    assert kinds([TrackedIssue(LETTERS, NOON - timedelta(days=2))], alerts=["dead-letters"]) == ["alert"]


def test_nothing_is_resolved_while_a_service_is_unreachable():
    assert (
        plan_notifications(
            make_channel(), [], {("991", IssueKind.FEED_SILENT, "")}, ["ingest"], None, NOON
        ).notifications
        == []
    )


@pytest.mark.parametrize(("hour", "wanted"), [(3, []), (6, []), (7, ["alert"]), (19, ["alert"]), (20, [])])
def test_in_quiet_hours_alerts_wait(hour: int, wanted: list[str]):
    issues = [TrackedIssue(SILENT, NOON - timedelta(days=1))]
    assert kinds(issues, at=NOON.replace(hour=hour), quiet={"from": "20:00", "until": "07:00"}) == wanted


def test_one_summary_is_sent_every_morning_even_without_issues():
    morning = NOON.replace(hour=7, minute=30)
    yesterday, today = date(2026, 3, 3), date(2026, 3, 4)

    def summaries(at: datetime, last: date | None) -> int:
        return len(plan_notifications(make_channel(summary="07:30"), [], set(), [], last, at).notifications)

    assert summaries(morning, yesterday) == summaries(morning, None) == summaries(NOON, yesterday) == 1
    assert summaries(morning - timedelta(minutes=1), yesterday) == summaries(NOON, today) == 0


@given(st.lists(st.sets(st.sampled_from(INCIDENTS)), max_size=20))
def test_each_start_and_end_of_an_issue_is_notified_exactly_once(days: list[set[IssueKind]]):
    alerted: set[IssueCause] = set()
    for active in days:
        issues = [TrackedIssue(Issue("991", kind, 1), NOON - timedelta(days=1)) for kind in sorted(active)]
        plan = plan_notifications(make_channel(), issues, alerted, [], None, NOON)
        assert set(plan.alerted) == {("991", kind, "") for kind in active} - alerted
        assert set(plan.resolved) == alerted - {("991", kind, "") for kind in active}
        alerted = alerted - set(plan.resolved) | set(plan.alerted)
    assert alerted == {("991", kind, "") for kind in (days[-1] if days else ())}


@pytest.mark.parametrize(("hours", "sent_at"), [([6, 30, 54], [6, 30, 54]), ([6, 7, 8, 9, 24, 31, 32], [6, 8, 32])])
def test_one_shot_runs_send_a_summary_a_day_whenever_they_are_scheduled(hours: list[int], sent_at: list[int]):
    last, sent = None, []
    for hour in hours:
        now = NOON + timedelta(hours=hour - 12)
        for notification in plan_notifications(
            make_channel(summary="07:30"), [], set(), [], last, now, one_shot=True
        ).notifications:
            last = notification.day
            sent.append(hour)
    assert sent == sent_at


def test_notification_has_a_count_advice_and_a_link():
    config = build_bridge_config({"trusts": [{"vpd": "991"}], "console": {"address": "https://bridge.example"}})
    text = MessageWriter(config, "991").write(Notification("alert", [LETTERS]), NOON.date(), {})
    assert text.title == "ESR Bridge, Trust 991: needs attention"
    expected = f"A record could not be applied (212 affected). {IssueKind.DEAD_LETTERS.advice}"
    assert text.lines == (f"{expected} https://bridge.example/trusts/991/dead-letters",)


@pytest.mark.parametrize(
    ("issue", "words"),
    [
        (Issue("991", IssueKind.RECORDS_FAILING, 15, "R102"), "replay them with `esrbridge dead plan --all`"),
        (Issue("991", IssueKind.FILE_QUARANTINED, 1, "F025"), "It is cut off. Fetch it again"),
        (Issue("991", IssueKind.FILE_QUARANTINED, 1, "F010"), "If the profile is wrong, correct it"),
    ],
)
def test_notification_has_the_advice_for_its_code(issue: Issue, words: str):
    writer = MessageWriter(build_bridge_config({"trusts": [{"vpd": "991"}]}), "991")
    assert words in writer.write(Notification("alert", [issue]), NOON.date(), {}).lines[0]


def test_the_hosting_teams_quiet_hours_survive_being_stored():
    console = ConsoleSettings(notify=(make_channel(quiet={"from": "20:00", "until": "07:00"}),))
    assert ConsoleSettings.model_validate(console.model_dump(mode="json", exclude_unset=True)) == console


def test_links_lead_to_existing_pages():
    offered = {path for method, path in ROUTES if method == "GET"}
    assert {f"/trusts/{{vpd}}/{kind.page or 'tonight'}" for kind in list_kinds()} <= offered


@pytest.mark.parametrize("hour", [23, 24 + 2, 24 + 6])
def test_the_nightly_run_sends_a_summary_although_a_run_by_day_sent_one(hour):
    now = NOON + timedelta(hours=hour - 12)
    channel = make_channel(summary="07:30")
    due = plan_notifications(channel, [], set(), [], NOON.date(), now, one_shot=True, is_after_pause=True)
    assert [notification.kind for notification in due.notifications] == ["summary"]


def test_the_summary_has_tasks_only_where_there_is_no_list_of_them():
    unserved = Issue("992", IssueKind.SETTINGS, 1)
    issues = [TrackedIssue(issue, NOON) for issue in (SILENT, LETTERS, unserved)]
    due = plan_notifications(make_channel(summary="07:30"), issues, set(), [], None, NOON, unserved={"992"})
    assert [notification.issues for notification in due.notifications] == [[SILENT, unserved]]
