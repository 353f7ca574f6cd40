"""A channel that may not send keeps its messages, spares the account, and is reported by the others."""

import pytest

from services.console.notifications.health import failing_channels
from tests.service.console.notice_rig import issue, open_rig
from tests.support.notifications import PASSWORD, create_server_context, run_mail_server, run_receiver

TEAM = "esr@trust.example"
MAIL = {"mail": [TEAM], "summary": ""}
ALERT, RESOLVED = "ESR Bridge, Example Hospital: needs attention", "ESR Bridge, Example Hospital: resolved"
OTHER_VPDS = [str(vpd) for vpd in range(901, 909)]


@pytest.fixture
async def rig(module_database, passwords):
    async with open_rig(module_database, passwords) as rig:
        yield rig


@pytest.fixture
def tls(tmp_path, monkeypatch):
    context, ca_file = create_server_context(tmp_path)
    monkeypatch.setenv("ESRBRIDGE_CA_FILE", str(ca_file))
    return context


@pytest.fixture
def secret(tmp_path):
    (tmp_path / "secret").write_text(PASSWORD)
    return tmp_path / "secret"


@pytest.fixture
def mailbox(tls, secret):
    with run_mail_server(tls) as mailbox:
        mailbox.settings |= {"user": "bridge", "password_file": secret}
        yield mailbox


@pytest.fixture
def receiver():
    with run_receiver() as receiver:
        yield receiver


@pytest.fixture
def webhook(receiver, secret):
    """A channel that asks for no alert that these tests raise."""
    return {"webhook": f"http://{receiver.host}/", "secret_file": secret, "summary": "", "alerts": ["lms-waits"]}


async def advance(rig, **delay):
    """Move the clock, with the failing channels among the console's own issues."""
    async with rig.work.reading() as connection:
        rig.own_issues = await failing_channels(connection, rig.config.trusts, rig.work.clock.now())
    await rig.advance(**delay)


async def raise_alert(rig, *vpds):
    """Raise an issue, and wait until a failure to send it would have been reported too."""
    rig.issues["ingest"] += [issue("feed-silent", vpd=vpd) for vpd in vpds]
    for minutes in (0, 11, 1, 11):
        await advance(rig, minutes=minutes)


def list_endings(receiver):
    return [payload["title"].rpartition(": ")[2] for payload in receiver.payloads]


@pytest.mark.parametrize(
    ("step", "reply"),
    [
        ("AUTH", "535 5.7.139 Authentication unsuccessful, the password has expired"),
        ("AUTH", "534 5.7.9 Application-specific password required"),
        ("AUTH", "454 4.7.0 Too many login attempts"),
        ("MAIL", "530 5.7.57 Client not authenticated to send mail"),
        (TEAM, "554 5.7.1 Relay access denied"),
        ("DATA", "554 5.2.252 SendAsDenied"),
    ],
)
async def test_an_alert_waits_and_another_channel_says_so_once(rig, mailbox, webhook, receiver, step, reply):
    rig.configure(MAIL, webhook, mail=mailbox.settings)
    mailbox.replies[step] = reply
    await raise_alert(rig, "991")
    await advance(rig, days=10)
    (alert,) = receiver.payloads
    assert f"console.mail: the mail server returned {reply[:3]}" in alert["lines"][-1]

    mailbox.replies.clear()
    for hours in (1, 0):
        await advance(rig, hours=hours)
    assert mailbox.subjects(TEAM) == [ALERT]
    assert list_endings(receiver) == ["needs attention", "resolved"]


async def test_many_trusts_cost_few_logins_and_one_alert_for_the_host(rig, mailbox, webhook, receiver, secret):
    others = [{"vpd": vpd, "notify": [MAIL]} for vpd in OTHER_VPDS]
    rig.configure(MAIL, others=others, mail=mailbox.settings, notify=[webhook])
    mailbox.password = "a new password"
    await raise_alert(rig, *OTHER_VPDS)
    await raise_alert(rig, "991")
    for _ in range(12):
        await advance(rig, minutes=10)
    assert len(mailbox.logins) <= 6
    assert list_endings(receiver) == ["needs attention"]

    secret.write_text(mailbox.password)
    for minutes in (5, 0):
        await advance(rig, minutes=minutes)
    assert len(mailbox.mails) == 1 + len(OTHER_VPDS)
    assert list_endings(receiver) == ["needs attention", "resolved"]


async def test_an_outage_during_a_refusal_does_not_resolve_it(rig, mailbox, webhook, receiver):
    rig.configure(MAIL, webhook, mail=mailbox.settings)
    mailbox.replies["MAIL"] = "530 5.7.0 Authentication required"
    await raise_alert(rig, "991")
    mailbox.replies["MAIL"] = "421 4.3.2 Service not available"
    for _ in range(2):
        await advance(rig, hours=1)
    assert list_endings(receiver) == ["needs attention"]


async def test_a_test_message_tries_an_unlocked_account_at_once(rig, mailbox):
    rig.configure(MAIL, mail=mailbox.settings)
    mailbox.replies["AUTH"] = "535 5.7.139 Account locked"
    await raise_alert(rig, "991")
    mailbox.replies.clear()
    await rig.notifier.test_channels("991")
    await advance(rig)
    assert mailbox.subjects(TEAM) == ["ESR Bridge, Example Hospital: test", ALERT]


async def test_an_expired_client_secret_is_tried_once_for_all_trusts(rig, tls, mailbox, secret):
    with run_receiver(tls) as provider:
        oauth = {"token_url": f"https://{provider.host}/", "client_id": "us", "client_secret_file": secret}
        del mailbox.settings["password_file"]
        others = [{"vpd": vpd, "notify": [{"mail": [TEAM]}]} for vpd in OTHER_VPDS]
        rig.configure(others=others, mail=mailbox.settings | {"oauth": oauth})
        provider.status = 401
        await advance(rig)
        assert len(provider.requests) == 1

        secret.write_text("a new secret")
        provider.status, provider.response, mailbox.valid_tokens = 200, {"access_token": "new"}, {"new"}
        await advance(rig, minutes=5)
    assert len(mailbox.mails) == len(OTHER_VPDS)


@pytest.mark.parametrize(("kind", "status"), [("webhook", 401), ("address_file", 403)])
async def test_mail_reports_a_channel_whose_secret_is_refused(rig, mailbox, webhook, receiver, tmp_path, kind, status):
    (tmp_path / "url").write_text(f"json://{receiver.host}/")
    channel = webhook if kind == "webhook" else {"address_file": tmp_path / "url", "summary": ""}
    rig.configure(MAIL | {"alerts": ["lms-waits"]}, channel | {"alerts": ["feed-silent"]}, mail=mailbox.settings)
    receiver.status = status
    await raise_alert(rig, "991")
    (alert,) = mailbox.received_by(TEAM)
    assert f"notify.1 ({kind}): " in alert.get_content()

    receiver.status = 200
    receiver.requests.clear()
    for hours in (1, 0):
        await advance(rig, hours=hours)
    assert list_endings(receiver) == ["needs attention"]
    assert mailbox.subjects(TEAM) == [ALERT, RESOLVED]
