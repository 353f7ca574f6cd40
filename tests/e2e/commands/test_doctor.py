"""``esrbridge doctor`` on a folder, against servers on loopback."""

import json

import pytest
from cryptography import x509
from fastapi import FastAPI, Request
from joserfc.jwk import ECKey

from esrbridge.local.processes import free_ports
from sandbox.moodle import http as moodle_http
from sandbox.moodle.site import TOKEN
from sandbox.products import create_moodle_site, create_totara_site
from sandbox.totara import http as totara_http
from tests.integration.directory_server import directory_server
from tests.integration.network.transport.servers import make_authority, make_key, openssh
from tests.support.cli import run_cli
from tests.support.disks import full_disk
from tests.support.notifications import run_mail_server
from tests.support.serving import serve_app
from tests.support.trust_settings import format_settings


def run_doctor(folder, code, console=None, **trust):
    """Return the results by name, and check that no file in the folder was touched."""
    settings = {"trusts": [{"vpd": "999", **trust}], "console": console or {}}
    (folder / "bridge.yaml").write_text(format_settings(json.loads(json.dumps(settings, default=str))))
    before = sorted(folder.rglob("*"))
    results = json.loads(run_cli("doctor", folder, "--json", code=code).stdout)["trusts"]["999"]
    assert sorted(folder.rglob("*")) == before
    assert all(bool(result["remedy"]) == (result["status"] != "ok") for result in results)
    return {result["name"]: result for result in results}


@pytest.fixture
def folder(tmp_path):
    (tmp_path / "trust").mkdir()
    return tmp_path / "trust"


@pytest.fixture
def totara(tmp_path):
    site = create_totara_site(tmp_path / "totara.sqlite")
    site.add_user(username="someone", firstname="Some", lastname="One", email="someone@trust.example")
    (tmp_path / "secret").write_text(site.settings.client_secret)
    with serve_app(totara_http.create_app(site)) as url:
        client = {"client_id": site.settings.client_id, "client_secret_file": tmp_path / "secret"}
        yield site, {"driver": "totara-plugin", "url": url, "graphql": client}


def test_totara_and_its_plugins_version(folder, totara):
    site, lms = totara
    users = site.users()
    assert "(protocol 9), Totara 17.3" in run_doctor(folder, 0, lms=lms)["lms.plugin"]["detail"]
    site.settings.plugin_protocol = 8
    assert run_doctor(folder, 1, lms=lms)["lms"]["code"] == "plugin-old"
    site.settings.plugin = False
    assert run_doctor(folder, 1, lms=lms)["lms"]["code"] == "plugin-missing"
    assert site.users() == users


def test_a_wrong_secret_a_missing_one_and_no_server(folder, totara, tmp_path):
    _, lms = totara
    (tmp_path / "secret").write_text("not-the-secret")
    wrong = run_doctor(folder, 1, lms=lms)["lms"]
    assert "secret" in wrong["detail"]
    assert "not-the-secret" not in str(wrong)
    closed = lms | {"url": f"http://127.0.0.1:{free_ports(1)[0]}"}
    assert "firewall" in run_doctor(folder, 1, lms=closed)["lms"]["remedy"]
    (tmp_path / "secret").unlink()
    assert run_doctor(folder, 1, lms=lms)["lms"]["code"] == "CONFIGURATION"
    assert "FAILED" in run_cli("doctor", folder, code=1).stdout


def test_every_missing_capability_in_one_run_and_an_api_that_is_off(folder, totara):
    site, lms = totara
    needed = site.settings.capabilities - {"moodle/user:viewhiddendetails", "totara/hierarchy:assignuserposition"}
    for granted in (frozenset(), frozenset({"local/esrbridge:exchange"})):
        site.settings.capabilities = granted
        run_doctor(folder, 1, lms=lms)
        output = run_cli("doctor", folder, code=1).stdout
        assert {name for name in needed if name in output} == needed - granted
    site.settings.api_enabled = False
    check = run_doctor(folder, 1, lms=lms)["lms"]
    assert (check["code"], "secret" in check["detail"]) == ("services-off", False)


def test_moodle(folder, tmp_path):
    site = create_moodle_site(tmp_path / "moodle.sqlite")
    site.plugin.set_up()
    (tmp_path / "token").write_text(TOKEN)
    with serve_app(moodle_http.create_app(site)) as url:
        lms = {"driver": "moodle-plugin", "url": url, "token_file": tmp_path / "token"}
        assert "protocol 9" in run_doctor(folder, 0, lms=lms)["lms.plugin"]["detail"]
        assert run_doctor(folder, 1, lms=lms | {"time_zone": "Europe/Paris"})["lms"]["code"] == "time-zone"
        assert "lms.reminders" not in run_doctor(folder, 0, lms=lms)
        site.plugin.break_task("reminders-off")
        assert run_doctor(folder, 0, lms=lms)["lms.reminders"]["status"] == "warning"


def test_file_drivers_create_no_folders_and_an_unusable_one_is_named(folder):
    assert set(run_doctor(folder, 0, lms={"driver": "totara-hr-import"})) == {"folder", "lms"}
    (folder / "999").mkdir()
    (folder / "999/from-esr").touch()
    assert "from-esr cannot be used" in run_doctor(folder, 1)["folder"]["detail"]


@pytest.mark.parametrize("place", ["state/archive", "999/to-esr"])
def test_a_full_disk(folder, place):
    with full_disk(folder / place):
        assert "cannot be written: No space left" in run_doctor(folder, 1)["folder"]["detail"]


def test_sftp(folder, tmp_path):
    (tmp_path / "sshd").mkdir()
    with openssh(tmp_path / "sshd") as server:
        esr = server.connection(remove=True).model_dump(exclude_defaults=True)
        (server.root / "Out/waiting.DAT").touch()
        assert "Out has 1 file, In has 0 files" in run_doctor(folder, 0, esr=esr)["esr"]["detail"]
        assert run_doctor(folder, 1, esr=esr | {"deliver_to": "Absent"})["esr"]["code"] == "TRANSPORT_FOLDER"
        other_key = {"host_key": make_key(tmp_path / "other"), "host_key_file": None}
        assert run_doctor(folder, 1, esr=esr | other_key)["esr"]["code"] == "TRANSPORT_UNTRUSTED"
        assert (server.root / "Out/waiting.DAT").exists()


def test_directory(folder, tmp_path):
    certificate = make_authority(tmp_path).certify(tmp_path / "server.pem", x509.DNSName("localhost"))
    with directory_server(tmp_path / "slapd", certificate, {}) as server:
        directory = server.settings(url=f"ldap://127.0.0.1:{server.plain_port}", ca_file=None).model_dump()
        assert run_doctor(folder, 0, accounts={"directory": directory})["accounts.directory"]["status"] == "ok"
        server.password_file.write_text("another")
        assert "'bind'" in run_doctor(folder, 1, accounts={"directory": directory})["accounts.directory"]["remedy"]


def test_mail_and_identity_provider(folder):
    provider = FastAPI()
    provider.get("/keys")(lambda: {"keys": [ECKey.generate_key().as_dict(private=False)]})

    @provider.get("/{tenant}/.well-known/openid-configuration")
    def describe(request: Request):
        endpoints = dict.fromkeys(("authorization_endpoint", "token_endpoint", "jwks_uri"), f"{request.base_url}keys")
        return {"issuer": f"{request.base_url}ours", **endpoints}

    with serve_app(provider) as url:

        def build_console(tenant):
            sign_in = {"issuer": f"{url}/{tenant}", "client_id": "bridge"}
            return {"address": "https://bridge.example", "sign_in": sign_in, "mail": mailbox.settings}

        with run_mail_server() as mailbox:
            assert {"console.mail", "console.sign_in"} < set(run_doctor(folder, 0, build_console("ours")))
        assert (mailbox.mails, mailbox.offered) == ([], [])
        results = run_doctor(folder, 1, build_console("theirs"))
    assert "cannot be reached" in results["console.mail"]["detail"]
    assert "issuer does not match" in results["console.sign_in"]["detail"]


def test_an_unreadable_file_and_settings_that_check_rejects(folder):
    (folder / "999/from-esr").mkdir(parents=True)
    (folder / "999/from-esr/A.DAT").symlink_to("/proc/self/mem")  # not even root can read its first byte
    results = run_doctor(folder, 1, notify=[{"mail": ["team@trust.example"]}])
    assert results["folder"]["detail"].endswith("A.DAT")
    assert "console.mail" in results["settings"]["detail"]
    assert "All trusts\n  FAILED" in run_cli("doctor", folder / "bridge.yaml", code=1).stdout


def test_plan_says_that_it_leaves_out_a_rejected_file(folder):
    run_cli("init", folder, "--vpd", "999", "--lms", "files")
    (folder / "999/from-esr/CS_999_CST_CSF_20260302_00000001.DAT").write_text("not a file of ESR's")
    assert "leaves out 1 file" in run_cli("go-live", "plan", folder, "--now", "2026-03-02T06:00", code=1).stderr
