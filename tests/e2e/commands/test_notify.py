"""Notifications of a one-shot folder: ``once``, ``notify test`` and ``check``."""

import json

import pytest
from standardwebhooks.webhooks import Webhook

from tests.e2e import story
from tests.e2e.trusts import FILES_LMS, write_settings
from tests.support.cli import run_cli
from tests.support.embedded import reuse_database
from tests.support.notifications import run_mail_server, run_receiver

VPD = "999"
TEAM, HOST = "esr@trust.example", "ops@host.example"
WHSEC = "whsec_dHdlbnR5LWZvdXIgYnl0ZXMgb2Yga2V5"
TEAMS_WORKFLOW = (
    "https://example.environment.api.powerplatform.com:443/powerautomate/automations/direct/workflows/0a1b"
    "/triggers/manual/paths/invoke?api-version=1&sp=%2Ftriggers%2Fmanual%2Frun&sv=1.0&sig=s3cret"
)


def configure(folder, notify, console=None, **secrets):
    write_settings(folder, {VPD: FILES_LMS | {"name": "Example", "notify": notify}}, console=console or {})
    for name, content in secrets.items():
        (folder / name).write_text(content)


def test_once_alerts_although_it_ends_with_a_disks_error(tmp_path):
    with run_mail_server() as mailbox:
        configure(tmp_path, [{"mail": [TEAM], "summary": ""}], {"mail": mailbox.settings})
        story.put(tmp_path, VPD, story.FULL, story.sample(VPD, story.FULL))
        (tmp_path / VPD / "to-esr").touch()
        assert "STORAGE_UNAVAILABLE" in run_cli("once", tmp_path, "--now", "2026-03-02T06:00", code=None).stderr
        [alert] = mailbox.received_by(TEAM)
        assert "answers/esr STORAGE_UNAVAILABLE" in alert.get_body(("plain",)).get_content()
        assert list((tmp_path / VPD / "to-lms").iterdir())


def test_once_sends_the_summary_and_alerts_and_repeats_nothing(tmp_path):
    with run_mail_server() as mailbox, run_receiver() as receiver, reuse_database(tmp_path):
        notify = [{"mail": [TEAM]}, {"webhook": f"http://{receiver.host}/", "secret_file": "hook"}]
        configure(tmp_path, notify, {"mail": mailbox.settings}, hook=WHSEC)
        story.put(tmp_path, VPD, story.FULL, story.sample(VPD, story.FULL))
        report = json.loads(run_cli("once", tmp_path, "--json", "--now", "2026-03-02T06:00", code=None).stdout)
        [summary] = mailbox.subjects(TEAM)
        records = report["trusts"][VPD]["files"][0]["records"]
        assert summary.startswith("ESR Bridge, Example, 2 Mar 2026: ")
        assert summary.endswith(f"(1 file, {records} records, 0 completions sent)")
        [(_, headers, body)] = receiver.requests
        assert Webhook(WHSEC).verify(body, headers)["title"] == summary

        story.put(tmp_path, VPD, story.FIRST_CHANGES, b"not an ESR file\r\n")
        for _ in range(2):
            run_cli("once", tmp_path, "--now", "2026-03-02T06:05", code=1)
        _, alert = mailbox.received_by(TEAM)
        assert "A file was rejected and has been quarantined" in alert.get_content()


def test_once_reports_refused_mail_in_the_same_run_and_sends_it_in_the_next(tmp_path):
    with run_mail_server() as mailbox, run_receiver() as receiver, reuse_database(tmp_path):
        notify = [{"mail": [TEAM]}, {"webhook": f"http://{receiver.host}/", "secret_file": "hook", "summary": ""}]
        configure(tmp_path, notify, {"mail": mailbox.settings}, hook=WHSEC)
        mailbox.replies["MAIL"] = "530 5.7.0 Authentication required"
        run_cli("once", tmp_path, "--now", "2026-03-02T08:00", code=None)
        assert "console.mail: the mail server returned 530" in receiver.payloads[-1]["lines"][-1]

        mailbox.replies.clear()
        run_cli("once", tmp_path, "--now", "2026-03-02T09:00", code=None)
        assert mailbox.subjects(TEAM)[0].startswith("ESR Bridge, Example, 2 Mar 2026: ")


def test_once_repeats_nothing_when_the_folder_is_named_another_way(tmp_path, monkeypatch):
    with run_receiver() as receiver, reuse_database(tmp_path):
        configure(tmp_path, [{"address_file": "chat"}], chat=f"json://{receiver.host}/")
        monkeypatch.chdir(tmp_path)
        for folder in (tmp_path, "."):
            run_cli("once", folder, "--now", "2026-03-02T08:00", code=None)
    assert len(receiver.requests) == 1


def test_notify_test_works_on_a_folder(tmp_path):
    with run_mail_server() as mailbox, reuse_database(tmp_path):
        configure(tmp_path, [{"mail": [TEAM]}], {"mail": mailbox.settings, "notify": [{"mail": [HOST]}]})
        results = json.loads(run_cli("admin", "notify", "test", tmp_path).stdout)
        assert results == [{"place": "notify.0 (mail)", "sent": True, "reason": ""}]
        assert (mailbox.subjects(TEAM), mailbox.subjects(HOST)) == (["ESR Bridge, Example: test"], [])
        run_cli("admin", "notify", "test", tmp_path, "--hosting")
        assert mailbox.subjects(HOST) == ["ESR Bridge, all trusts: test"]
        mailbox.replies[TEAM] = "550 no such user"
        assert "returned 550" in run_cli("admin", "notify", "test", tmp_path, code=1).stdout


@pytest.mark.parametrize("of_hosting_team", [False, True])
@pytest.mark.parametrize(
    ("channel", "secret", "error"),
    [
        ({"address_file": "secret"}, "msteams://s3cret/b/c", "Use a Teams workflow URL"),
        (
            {"address_file": "secret"},
            "json://chat.example/ nonsense://s3cret",
            "does not contain a URL that Apprise supports",
        ),
        (
            {"webhook": "https://hooks.example:port/", "secret_file": "secret"},
            "s3cret",
            "does not have a valid host and port",
        ),
        ({"webhook": "https://hooks.example/", "secret_file": "secret"}, "whsec_s3cret!", "a base64 key"),
        ({"address_file": "missing"}, "", "missing cannot be read"),
        ({"mail": [TEAM]}, "", "'console.mail' must be set"),
    ],
)
def test_check_finds_a_channel_that_cannot_work(tmp_path, of_hosting_team, channel, secret, error):
    trusts, hosts = ([], [channel]) if of_hosting_team else ([channel], [])
    configure(tmp_path, trusts, {"notify": hosts}, secret=secret)
    output = run_cli("check", tmp_path, "--json", code=1).stdout
    [reported_error] = json.loads(output)["faults"]
    assert reported_error["place"].startswith("console.notify.0." if of_hosting_team else "trusts.0.notify.0.")
    assert error in reported_error["text"]
    assert "s3cret" not in output


def test_check_accepts_a_teams_workflow_url_and_reads_the_mail_secret(tmp_path):
    oauth = {"token_url": "https://login.example/token", "client_id": "us", "client_secret_file": "client"}
    console = {"mail": {"host": "smtp.example", "sender": HOST, "oauth": oauth}}
    configure(tmp_path, [{"address_file": "teams"}], console, teams=TEAMS_WORKFLOW)
    assert "console.mail.oauth.client_secret_file" in run_cli("check", tmp_path, code=1).stdout
    run_cli("check", tmp_path, "--no-secrets")
    (tmp_path / "client").write_text("s3cret")
    run_cli("check", tmp_path)
