"""Who gets which notification and when, and what happens when a recipient fails."""

import asyncio
import threading
from datetime import timedelta

import pytest

from services.console.issues.acknowledgements import acknowledge
from services.console.notifications.channels import mail
from services.console.notifications.health import failing_channels
from services.console.notifications.queue import LEASE
from shared.contracts.attention.issues import Issue, IssueKind
from tests.service.console.notice_rig import MORNING, issue, open_rig
from tests.support.notifications import run_mail_server, run_receiver
from tests.support.waiting import TIMEOUT_SECONDS, eventually

GOOD, BAD, HOST = "colleague@trust.example", "gone@trust.example", "ops@host.example"
ALERT, RESOLVED = "ESR Bridge, Example Hospital: needs attention", "ESR Bridge, Example Hospital: resolved"


@pytest.fixture
async def rig(module_database, passwords):
    async with open_rig(module_database, passwords) as rig:
        yield rig


@pytest.fixture
def mailbox():
    with run_mail_server() as mailbox:
        yield mailbox


@pytest.fixture
def receiver():
    with run_receiver() as receiver:
        yield receiver


@pytest.fixture
def webhook(receiver, tmp_path):
    (tmp_path / "secret").write_text("a secret\n")
    return {"webhook": f"http://{receiver.host}/esr", "secret_file": tmp_path / "secret"}


async def raise_and_resolve(rig):
    rig.issues["ingest"] = [issue("feed-silent")]
    await rig.advance()
    await rig.advance(minutes=11)
    rig.issues["ingest"] = []
    await rig.advance(seconds=1)


async def list_failing(rig):
    async with rig.work.reading() as connection:
        issues = await failing_channels(connection, rig.config.trusts, rig.work.clock.now())
    assert {failure.what for failure in issues} <= {IssueKind.NOTIFICATIONS_FAILING}
    return [(failure.vpd, failure.code, failure.number) for failure in issues]


async def test_an_issue_is_mailed_once_and_so_is_its_resolution(rig, mailbox):
    rig.configure({"mail": [GOOD, "esr@trust.example"], "summary": ""}, mail=mailbox.settings)
    rig.issues["ingest"] = [issue("feed-silent"), issue("feed-silent", vpd="992")]
    await rig.advance()
    assert mailbox.mails == []
    await rig.advance(minutes=11)
    await rig.advance(minutes=1)
    rig.issues["ingest"] = []
    await rig.advance(minutes=1)
    (recipients, alert), (_, resolution) = mailbox.mails
    assert recipients == [GOOD, "esr@trust.example"]
    assert "https://bridge.example/trusts/991/files" in alert.get_content()
    assert "992" not in alert.get_content()
    assert (alert["Subject"], resolution["Subject"]) == (ALERT, RESOLVED)
    assert resolution.get_content().strip() == "Resolved: No files have arrived from ESR for several days."


@pytest.mark.parametrize("bad", [BAD, "zoë@trust.example"])
async def test_refused_address_is_not_retried_and_others_get_each_message_once(rig, mailbox, bad):
    mailbox.replies[bad] = "550 5.1.1 no such user"
    rig.configure({"mail": [bad, GOOD]}, mail=mailbox.settings)
    await raise_and_resolve(rig)
    for _ in range(5):
        await rig.advance(hours=1)
    assert len(mailbox.received_by(GOOD)) == 3
    assert mailbox.offered.count(bad) <= 3
    assert await list_failing(rig) == [("991", "REFUSED", 1)]


async def test_only_the_current_cause_of_a_failure_is_reported(rig, mailbox):
    mailbox.replies[BAD] = "452 mailbox full"
    rig.configure({"mail": [BAD], "summary": ""}, mail=mailbox.settings)
    await raise_and_resolve(rig)
    assert await list_failing(rig) == [("991", "NOT_SENT", 1)]
    mailbox.replies[BAD] = "550 5.1.1 no such user"
    await rig.advance(hours=1)
    assert await list_failing(rig) == [("991", "REFUSED", 1)]


async def test_a_deferred_recipient_gets_every_message_later_and_in_order(rig, mailbox):
    mailbox.replies[BAD] = "452 mailbox full"
    rig.configure({"mail": [BAD, GOOD], "summary": ""}, mail=mailbox.settings)
    await raise_and_resolve(rig)
    assert (mailbox.subjects(GOOD), mailbox.subjects(BAD)) == ([ALERT, RESOLVED], [])
    assert await list_failing(rig) == [("991", "NOT_SENT", 1)]
    mailbox.replies.clear()
    await rig.advance(hours=1)
    assert mailbox.subjects(GOOD) == mailbox.subjects(BAD) == [ALERT, RESOLVED]
    assert await list_failing(rig) == []


@pytest.mark.parametrize(("reply", "delivered"), [("451 try again later", 1), ("554 rejected as spam", 0)])
async def test_a_message_is_retried_after_4xx_but_not_after_5xx(rig, mailbox, reply, delivered):
    mailbox.replies["DATA"] = reply
    rig.configure({"mail": [GOOD]}, mail=mailbox.settings)
    await rig.advance()
    mailbox.replies.clear()
    await rig.advance(minutes=2)
    assert len(mailbox.mails) == delivered


@pytest.mark.parametrize("kind", ["webhook", "address_file"])
@pytest.mark.parametrize(("status", "attempts"), [(503, 2), (429, 2), (408, 2), (404, 1), (401, 2)])
async def test_http_5xx_is_retried_and_most_4xx_are_not(rig, receiver, webhook, tmp_path, kind, status, attempts):
    (tmp_path / "url").write_text(f"json://{receiver.host}/")
    rig.configure(webhook if kind == "webhook" else {"address_file": tmp_path / "url"})
    receiver.status = status
    await rig.advance()
    await rig.advance(minutes=2)
    assert len(receiver.requests) == attempts


async def test_retries_stay_hourly_for_a_week_and_never_hold_up_another_trust(rig, mailbox, receiver, webhook):
    other = {"vpd": "992", "notify": [{"mail": [GOOD], "summary": ""}]}
    rig.configure(webhook | {"summary": ""}, others=[other], mail=mailbox.settings)
    receiver.status = 503
    rig.issues["ingest"] = [issue("feed-silent")]
    await rig.advance()
    for _ in range(50):
        await rig.advance(hours=1)
    rig.issues["ingest"].append(issue("feed-silent", vpd="992"))
    await rig.advance()
    await rig.advance(minutes=11)
    assert len(mailbox.mails) == 1
    await rig.advance(days=6)
    await rig.advance(hours=1)
    assert len(receiver.requests) == 50
    assert len({payload["id"] for payload in receiver.payloads}) == 1


async def test_a_hanging_channel_delays_no_other_and_no_replica_repeats_it(rig, mailbox, receiver, webhook):
    rig.configure(webhook, others=[{"vpd": "992", "notify": [{"mail": [GOOD]}]}], mail=mailbox.settings)
    receiver.may_respond.clear()
    running = asyncio.create_task(rig.advance())

    async def count_arrivals():
        return len(mailbox.mails), len(receiver.requests)

    await eventually(count_arrivals, lambda counts: counts == (1, 1))
    assert await rig.create_replica().run() == 0
    receiver.may_respond.set()
    await running
    assert await count_arrivals() == (1, 1)
    assert await list_failing(rig) == []


async def test_a_replica_that_lost_its_lease_sends_and_records_nothing(rig, mailbox, monkeypatch):
    rig.configure({"mail": [GOOD]}, mail=mailbox.settings)
    connect, is_frozen, is_thawed = mail._connect, threading.Event(), threading.Event()

    def freeze_once(server):
        if not is_frozen.is_set():
            is_frozen.set()
            is_thawed.wait(TIMEOUT_SECONDS)
        return connect(server)

    monkeypatch.setattr(mail, "_connect", freeze_once)
    running = asyncio.create_task(rig.notifier.run())
    await eventually(is_frozen.is_set)
    rig.work.clock.moment += LEASE
    assert await rig.create_replica().run() == 1
    is_thawed.set()
    await running
    await rig.advance(minutes=5)
    assert len(mailbox.mails) == 1
    assert await list_failing(rig) == []


async def test_a_slow_delivery_keeps_its_lease(rig, receiver, webhook):
    rig.configure(webhook)
    receiver.may_respond.clear()
    running = asyncio.create_task(rig.notifier.run())
    await eventually(lambda: receiver.requests)
    for _ in range(3):
        rig.work.clock.moment += 0.6 * LEASE
        assert await rig.notifier.start_due() == 0
        assert await rig.create_replica().start_due() == 0
    receiver.may_respond.set()
    await running
    await rig.advance(minutes=10)
    assert len(receiver.requests) == 1


async def test_a_delivery_cut_off_by_a_shutdown_is_taken_over_at_once(rig, receiver, webhook, monkeypatch):
    monkeypatch.setattr("services.console.notifications.delivery.SHUTDOWN_GRACE_SECONDS", 0)
    rig.configure(webhook)
    assert await rig.notifier.start_due() == 1
    await rig.notifier.close()
    assert await rig.create_replica().run() == 1
    assert len({payload["id"] for payload in receiver.payloads}) == 1


async def test_a_failure_ends_with_a_successful_test_or_when_the_recipient_is_removed(rig, mailbox):
    mailbox.replies |= {BAD: "550 no such user", GOOD: "550 no such user"}
    rig.configure({"mail": [GOOD, BAD]}, mail=mailbox.settings)
    await rig.advance()
    assert await list_failing(rig) == [("991", "REFUSED", 2)]
    del mailbox.replies[GOOD]
    reason = "recipient 2: the mail server returned 550 for the address"
    [result] = await rig.notifier.test_channels("991")
    assert result.to_json() == {"place": "notify.0 (mail)", "sent": False, "reason": reason}
    assert await list_failing(rig) == [("991", "REFUSED", 1)]
    rig.configure({"mail": [GOOD]}, mail=mailbox.settings)
    assert await list_failing(rig) == []


async def test_each_channel_of_a_test_has_its_own_result(rig, webhook):
    rig.configure(webhook, {"mail": [GOOD]})
    first, second = await rig.notifier.test_channels("991")
    assert first.to_json() == {"place": "notify.0 (webhook)", "sent": True, "reason": ""}
    assert (second.sent, second.reason) == (False, "'console.mail' must be set to send e-mail")


def make_file(age_hours, records, failed=0):
    accounted = {"applied": records - failed, "dead_lettered": failed}
    received_at = (MORNING - timedelta(hours=age_hours)).isoformat()
    return {"received_at": received_at, "status": "complete", "records": records, "accounted": accounted}


async def test_the_summary_has_date_result_and_figures_in_its_subject(rig, mailbox):
    rig.configure({"mail": [GOOD], "alerts": []}, mail=mailbox.settings)
    rig.files["991"] = [make_file(2, 1200, failed=3), make_file(5, 34), make_file(26, 999)]
    rig.sent["991"] = [{"day": day, "sent": 12, "confirmed": 11, "refused": 1} for day in ("2026-03-04", "2026-03-03")]
    await rig.advance()
    rig.issues["outbound"] = [issue("lms-waits", 212)]
    await rig.advance(days=1)
    rig.issues |= {"outbound": [], "ingest": None}
    await rig.advance(days=1)
    assert mailbox.subjects(GOOD) == [
        "ESR Bridge, Example Hospital, 4 Mar 2026: no incidents (2 files, 1,234 records, 12 completions sent on 4 Mar)",
        "ESR Bridge, Example Hospital, 5 Mar 2026: 1 incident (0 files, 0 records, 12 completions sent on 4 Mar)",
        "ESR Bridge, Example Hospital, 6 Mar 2026: status unknown (12 completions sent on 4 Mar)",
    ]
    without_issues, with_issue, unknown = (message.get_content() for message in mailbox.received_by(GOOD))
    assert "Records: 1,234, of which 1,231 applied and 3 failed." in without_issues
    assert "Completions on 4 March 2026: 12 sent to ESR, 11 confirmed, 1 rejected." in without_issues
    assert "(212 affected)" in with_issue
    assert "ingest did not respond" in unknown
    assert "Nothing needs attention" not in with_issue + unknown


async def test_the_summary_says_what_was_repaired_and_what_is_not_verified(rig, mailbox):
    rig.configure({"mail": [GOOD]}, others=(), mail=mailbox.settings, notify=[{"mail": [HOST]}])
    rig.outcomes = [{"outcome": "starters-ready", "verified": False, "text": "Starters: not verified"}]
    rig.repairs = "The check of the LMS found 140 differences: 140 repaired."
    await rig.advance()
    for recipient in (GOOD, HOST):
        (summary,) = mailbox.received_by(recipient)
        assert ", 1 outcome not verified (" in summary["Subject"]
        assert rig.repairs in summary.get_content()


@pytest.mark.parametrize(
    ("what", "code", "minutes", "one_shot", "expected"),
    [
        ("lms-waits", "LMS_UNAVAILABLE", 30, False, "no incidents"),
        ("file-held", "F006", 30, False, "no incidents"),
        ("lms-waits", "LMS_UNAVAILABLE", 90, False, "1 incident"),
        ("lms-waits", "LMS_UNAVAILABLE", 0, True, "1 incident"),
    ],
)
async def test_the_summary_counts_the_incidents_of_the_page(rig, mailbox, what, code, minutes, one_shot, expected):
    rig.configure({"mail": [GOOD], "alerts": []}, mail=mailbox.settings)
    since = MORNING - timedelta(minutes=minutes)
    rig.issues["outbound"] = [issue(what, code=code) | {"since": since.isoformat()}]
    await (rig.notifier.run_one_shot() if one_shot else rig.advance())
    (subject,) = mailbox.subjects(GOOD)
    assert f": {expected} (" in subject


async def test_the_hosting_team_gets_one_summary_and_one_alert_for_all_trusts(rig, mailbox):
    rig.configure({"mail": [GOOD]}, mail=mailbox.settings, notify=[{"mail": [HOST]}])
    rig.files |= {"991": [make_file(2, 100)], "992": [make_file(2, 20)]}
    rig.issues["ingest"] = [issue("feed-silent", vpd="992")]
    await rig.advance()
    rig.issues["ingest"] += [issue("feed-silent")]
    await rig.advance()
    await rig.advance(minutes=11)
    summary, alert = mailbox.received_by(HOST)
    assert summary["Subject"] == (
        "ESR Bridge, all trusts, 4 Mar 2026: 1 issue needs attention (2 files, 120 records, 0 completions sent)"
    )
    assert "Example Hospital (991): no incidents (1 file, 100 records, 0 completions sent)." in summary.get_content()
    assert "Trust 992: No files have arrived from ESR for several days." in summary.get_content()
    assert alert.get_content().count("No files have arrived from ESR for several days.") == 2
    assert not any("Trust 992" in message.get_content() for message in mailbox.received_by(GOOD))


async def test_removed_trust_alerts_the_hosting_team_and_resolves_no_issue(rig, mailbox):
    console = {"mail": mailbox.settings, "notify": [{"mail": [HOST], "summary": ""}]}
    rig.configure({"mail": [GOOD], "summary": ""}, **console)
    rig.issues["ingest"] = [issue("feed-silent", vpd="992")]
    await rig.advance()
    await rig.advance(minutes=11)
    rig.configure({"mail": [GOOD], "summary": ""}, others=(), **console)
    rig.issues["ingest"], rig.own_issues = [], [Issue("992", IssueKind.TRUST_REMOVED, 1)]
    for _ in range(3):
        await rig.advance(minutes=11)
    rig.own_issues = []
    await rig.advance(minutes=1)
    _, removed, resolved = (message.get_content() for message in mailbox.received_by(HOST))
    assert removed.startswith("Trust 992: The trust has been removed from the settings")
    assert resolved.startswith("Resolved: Trust 992: The trust has been removed from the settings")
    assert mailbox.received_by(GOOD) == []


async def test_a_failing_channel_of_the_hosting_team_is_no_trusts_issue(rig, mailbox):
    mailbox.replies[HOST] = "550 no such user"
    rig.configure(mail=mailbox.settings, notify=[{"mail": [HOST]}])
    await rig.advance()
    assert await list_failing(rig) == [("*", "REFUSED", 1)]
    rig.configure(mail=mailbox.settings)
    await rig.advance()
    assert await list_failing(rig) == []


async def test_acknowledged_issue_is_not_reported_as_resolved(rig, mailbox):
    rig.configure({"mail": [GOOD], "summary": ""}, mail=mailbox.settings)
    rig.issues["ingest"] = [issue("feed-silent")]
    await rig.advance()
    await rig.advance(minutes=11)
    async with rig.work.engine.begin() as connection:
        silent = Issue("991", IssueKind.FEED_SILENT, 1)
        await acknowledge(connection, [silent], silent.what, None, "a.nother", "planned outage", MORNING)
    await rig.advance(minutes=1)
    _, ending = mailbox.received_by(GOOD)
    assert ending["Subject"] == "ESR Bridge, Example Hospital: acknowledged"
    assert (
        ending.get_content().strip()
        == "Acknowledged by an operator, not resolved: No files have arrived from ESR for several days."
    )


async def test_a_channel_that_asks_gets_each_months_link_once(rig, mailbox):
    channel = {"summary": "", "quiet": {"from": "20:00", "until": "07:00"}}
    rig.configure(channel | {"mail": [GOOD], "board_pack": True}, channel | {"mail": [BAD]}, mail=mailbox.settings)
    rig.month_ends = {"991": ["2026-01-31", "2026-02-28"], "992": ["2026-02-28"]}
    await rig.advance()
    await rig.advance(days=27, hours=14)
    rig.month_ends["991"].append("2026-03-31")
    await rig.advance(minutes=1)
    assert len(mailbox.mails) == 1
    await rig.advance(hours=9)
    await rig.advance(days=60)  # the messages themselves have been pruned
    assert mailbox.subjects(GOOD) == [
        f"ESR Bridge, Example Hospital: the board pack for {month} 2026 is ready" for month in ("February", "March")
    ]
    assert mailbox.subjects(BAD) == []
    assert "https://bridge.example/trusts/991/compliance/pack?day=2026-03-31" in mailbox.mails[1][1].get_content()
