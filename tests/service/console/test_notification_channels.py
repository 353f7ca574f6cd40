"""What each kind of channel puts on the wire: logins, certificates, signatures and Markdown."""

import base64
from datetime import UTC, datetime
from urllib.parse import parse_qsl

import pytest
from standardwebhooks.webhooks import Webhook

from tests.service.console.notice_rig import issue, open_rig
from tests.support.notifications import PASSWORD, create_server_context, run_mail_server, run_receiver

TEAM = {"mail": ["esr@trust.example"]}
WHSEC = "whsec_" + base64.b64encode(b"twenty-four bytes of key").decode()


@pytest.fixture
async def rig(module_database, passwords):
    async with open_rig(module_database, passwords) as rig:
        yield rig


@pytest.fixture
def tls(tmp_path, monkeypatch):
    """A server's context, whose authority the installation trusts."""
    context, ca_file = create_server_context(tmp_path)
    monkeypatch.setenv("ESRBRIDGE_CA_FILE", str(ca_file))
    return context


@pytest.fixture
def write_secret(tmp_path):
    def write(name, content):
        (tmp_path / name).write_text(f"{content}\n")
        return tmp_path / name

    return write


async def test_mail_has_a_date_and_a_subject_of_one_line(rig):
    started = datetime.now(UTC).replace(microsecond=0)
    with run_mail_server() as mailbox:
        rig.configure(TEAM, name="Ysbyty Glan\nMôr", mail=mailbox.settings)
        await rig.advance()
    [(_, message)] = mailbox.mails
    assert message["Date"].datetime >= started
    assert message["Subject"].startswith("ESR Bridge, Ysbyty Glan Môr, ")


@pytest.mark.parametrize(("secret", "receivers_secret"), [(WHSEC, WHSEC), ("a secret", b"a secret")])
async def test_a_webhook_verifies_with_the_standard_library(rig, write_secret, secret, receivers_secret):
    with run_receiver() as receiver:
        rig.configure({"webhook": f"http://{receiver.host}/", "secret_file": write_secret("hook", secret)})
        await rig.advance()
    [(_, headers, body)] = receiver.requests
    payload = Webhook(receivers_secret).verify(body, headers)
    assert payload.keys() == {"id", "title", "lines"}
    assert payload["id"] == headers["webhook-id"]


async def test_oauth_fetches_a_token_reuses_it_and_renews_a_revoked_one(rig, tls, write_secret):
    with run_mail_server(tls) as mailbox, run_receiver(tls) as provider:
        secret_file = write_secret("client", "s3cret")
        oauth = {"token_url": f"https://{provider.host}/token", "client_id": "us", "client_secret_file": secret_file}
        rig.configure(TEAM, mail=mailbox.settings | {"oauth": oauth})
        for token in ("first", "first", "second"):
            provider.response, mailbox.valid_tokens = {"access_token": token, "expires_in": 3599}, {token}
            await rig.advance(days=1)
        assert (len(mailbox.mails), len(provider.requests)) == (3, 2)
        assert set(mailbox.logins) == {"user=bridge@host.example"}
        assert dict(parse_qsl(provider.requests[0][2].decode())) == {
            "grant_type": "client_credentials",
            "client_id": "us",
            "client_secret": "s3cret",
            "scope": "https://outlook.office365.com/.default",
        }

        mailbox.valid_tokens = set()
        assert (await rig.notifier.test_channels("991"))[0].reason == "the mail server returned 535 for the login"
        provider.status = 401
        assert (await rig.notifier.test_channels("991"))[0].reason == "the OAuth2 token endpoint returned 401"
        provider.status, provider.response = 200, ["odd"]
        assert (await rig.notifier.test_channels("991"))[
            0
        ].reason == "the OAuth2 token endpoint returned no access token"


async def test_every_channel_uses_the_installation_ca_and_reports_distrust(rig, tls, write_secret, monkeypatch):
    with run_mail_server(tls) as mailbox, run_receiver(tls) as receiver:
        rig.configure(
            TEAM,
            {"webhook": f"https://{receiver.host}/", "secret_file": write_secret("hook", WHSEC)},
            {"address_file": write_secret("teams", f"workflows://{receiver.host}/flow/signature")},
            mail=mailbox.settings | {"user": "bridge", "password_file": write_secret("password", PASSWORD)},
        )
        assert [result.reason for result in await rig.notifier.test_channels("991")] == [""] * 3
        assert (len(mailbox.mails), len(receiver.requests)) == (1, 2)
        monkeypatch.delenv("ESRBRIDGE_CA_FILE")
        assert ["certificate not trusted" in result.reason for result in await rig.notifier.test_channels("991")] == [
            True
        ] * 3


async def test_webhooks_and_chat_go_through_the_proxy(rig, write_secret, monkeypatch):
    with run_receiver() as proxy:
        monkeypatch.setenv("http_proxy", f"http://{proxy.host}")
        rig.configure(
            {"webhook": "http://hooks.example/esr", "secret_file": write_secret("hook", WHSEC)},
            {"address_file": write_secret("chat", "json://chat.example/esr")},
        )
        await rig.advance()
    assert {path for path, _, _ in proxy.requests} == {"http://hooks.example/esr", "http://chat.example/esr"}


async def test_teams_gets_escaped_markdown_and_a_working_link(rig, tls, write_secret):
    with run_receiver(tls) as teams:
        channel = {"address_file": write_secret("teams", f"workflows://{teams.host}/flow/signature")}
        rig.configure(channel, name="*St* [A](b) <at>x</at>")
        rig.issues["outbound"] = [issue("lms-waits", code="LMS_NOT_READY")]
        await rig.advance()
    [card] = teams.payloads
    blocks = {block.get("id"): block.get("text") for block in card["attachments"][0]["content"]["body"]}
    assert blocks["title"].startswith(r"ESR Bridge, \*St\* \[A\](b) \<at\>x\</at\>, 4 Mar 2026")
    assert r"(LMS\_NOT\_READY)" in blocks["body"]
    assert "[Open in the console](https://bridge.example/trusts/991/lms)" in blocks["body"]


async def test_of_two_urls_in_a_file_only_the_failing_one_is_retried(rig, write_secret):
    with run_receiver() as working, run_receiver() as failing:
        failing.status = 503
        rig.configure(
            {"address_file": write_secret("chat", f"json://{failing.host}/ json://{working.host}/")}, name="A_B"
        )
        await rig.advance()
        await rig.advance(minutes=2)
    assert (len(working.requests), len(failing.requests)) == (1, 2)
    assert working.payloads[0]["title"].startswith("ESR Bridge, A_B, ")  # plain text is not escaped
