"""Runbook actions on files and LMS connections, carried out from the console pages."""

from collections.abc import AsyncIterator, Mapping

import httpx2
import pytest

from services.console.web.pages.accounts.lms import secret_file_paths
from shared.config.lms import LmsSettings
from tests.service.console.web.rig import HEALTHY_RESPONSES, ConsoleRig, open_console_rig
from tests.support.console.completions import get_page
from tests.support.trust_settings import build_bridge_config

FILE = "CS_991_CST_CSC_20260304_00000005.DAT"
(VALID_FILE,) = HEALTHY_RESPONSES["ingest/files"]
HELD = VALID_FILE | {
    "name": FILE, "status": "held", "code": "F006", "accounted": {}, "sha256": "cd" * 32,
    "reason": "expected number 00000004, received 00000005", "offers": ["release", "discard", "request"],
    "confirmations": [],
}  # fmt: skip
REFUSED = HELD | {"status": "quarantined", "code": "F009", "reason": "", "offers": ["recheck"]}


@pytest.fixture
async def site(module_database: str, passwords: Mapping[str, str]) -> AsyncIterator[ConsoleRig]:
    async with open_console_rig(module_database, passwords["console"]) as console:
        console.responses |= {
            f"ingest/files/{FILE}": [HELD],
            f"POST ingest/files/{FILE}/recheck": {"status": "checked"},
            "ingest/snapshot-requests": [],
            "POST ingest/snapshot-requests": {"file": "CS_991_CST_CSR_20260304_00000000.DAT"},
            "POST outbound/site/try": {"vpd": "991"},
        }
        await console.sign_in("operator")
        yield console


async def test_release_warns_of_data_loss_and_offers_a_full_file(site: ConsoleRig) -> None:
    body = await get_page(site, f"/trusts/991/files/{FILE}")
    assert "data in the missing file will be lost until ESR sends it again" in body
    assert 'href="/trusts/991/full-file"' in body
    response = await site.form("/trusts/991/full-file", "/trusts/991/full-file", why="file 4 is gone at ESR")
    assert response.headers["location"] == "/trusts/991/full-file"
    assert site.posted == [("ingest/snapshot-requests", {"why": "file 4 is gone at ESR", "who": "person-1"})]


async def test_a_refused_file_is_checked_again_with_a_reason(site: ConsoleRig) -> None:
    site.responses[f"ingest/files/{FILE}"] = [REFUSED]
    url = f"/trusts/991/files/{FILE}"
    assert "Check it again" in await get_page(site, url)
    assert (await site.form(url, url, decision="recheck")).status_code == 422
    assert (await site.form(url, url, why="x")).status_code == 422
    response = await site.form(url, url, decision="recheck", why="profile mended", sha256="cd" * 32)
    assert (
        "The file has been sent to be checked again. This page shows the result."
        in (await site.browser.get(response.headers["location"])).text
    )
    site.responses[f"POST ingest/files/{FILE}/recheck"] = "FILE_ACTION: file is complete; recheck is not possible"
    repeated = await site.form(url, url, decision="recheck", why="once more")
    assert (repeated.status_code, "File is complete; recheck is not possible" in repeated.text) == (409, True)


async def test_fixed_lms_can_be_retried_immediately(site: ConsoleRig) -> None:
    url = "/trusts/991/lms"
    assert "The LMS connection is working" in await get_page(site, url)
    finding = {"code": "token-refused", "sentence": "the site refuses the token"}
    site.responses["outbound/site"] = {
        "waits": True, "code": "LMS_MISCONFIGURED token-refused", "failures": 1, "findings": [finding],
    }  # fmt: skip
    assert "The site refuses the token (token-refused)" in await get_page(site, url)
    await site.form(url, url, why="the token was renewed")
    assert site.posted == [("outbound/site/try", {"why": "the token was renewed", "who": "person-1"})]


async def test_records_rejected_by_a_working_lms_can_be_retried(site: ConsoleRig) -> None:
    url = "/trusts/991/lms"
    site.responses["outbound/outbound/summary"] = {
        "accounts": {"permanent": 7, "refused": 2}, "evidence": {"refused": 1}, "completions": {"refused": 9},
    }  # fmt: skip
    assert "The LMS rejected 3 of the accounts, jobs and training records" in await get_page(site, url)
    await site.form(url, url, why="the address is free")
    assert site.posted == [("outbound/site/try", {"why": "the address is free", "who": "person-1"})]


def test_only_lms_secret_files_are_listed() -> None:
    lms = {"driver": "moodle-rest", "url": "https://lms.example", "token_file": "/run/secrets/lms-991"}
    (trust,) = build_bridge_config({"trusts": [{"vpd": "991", "lms": lms}]}).trusts
    assert secret_file_paths(trust) == ["/run/secrets/lms-991"]
    assert secret_file_paths(trust.model_copy(update={"lms": LmsSettings()})) == []


async def test_viewer_sees_no_forms(site: ConsoleRig) -> None:
    await site.sign_in("viewer")
    for page in (f"files/{FILE}", "full-file", "lms"):
        body = await get_page(site, f"/trusts/991/{page}")
        assert 'name="why"' not in body
        assert (await site.form_without_page(f"/trusts/991/{page}", why="x")).status_code == 403


async def test_upload_is_forwarded_unchanged_with_its_name(site: ConsoleRig) -> None:
    url, content = "/trusts/991/hand-in", b"H|CS_991\r\nO\x92Neill|\x00\r\n\r\n"
    csrf = await site.csrf(url)

    async def upload(content: bytes, **fields: str) -> httpx2.Response:
        files = {"file": (f"C:\\mail\\{FILE}", content)}
        return await site.browser.post(
            url, data={"csrf": csrf, "origin": "esr", "why": "by mail"} | fields, files=files
        )

    assert (await upload(content)).headers["location"] == f"/trusts/991/files/{FILE}"
    assert site.uploads == [(FILE, "esr", content)]
    for fields in ({"why": ""}, {"origin": "elsewhere"}):
        assert (await upload(content, **fields)).status_code == 422
    assert (await upload(b"")).status_code == 422
    assert len(site.uploads) == 1


async def test_a_full_file_can_be_uploaded_and_a_form_past_its_limit_is_told_the_limit(site: ConsoleRig) -> None:
    url, content = "/trusts/991/hand-in", b"x" * 53_000_000
    fields = {"csrf": await site.csrf(url), "origin": "esr", "why": "by mail"}
    assert (await site.browser.post(url, data=fields, files={"file": (FILE, content)})).status_code == 303
    assert site.uploads == [(FILE, "esr", content)]

    declared = {"content-length": str(2**27 + 1)}
    for response, limit in (
        (await site.browser.post(url, data=fields, files={"file": (FILE, b"x")}, headers=declared), "128 MiB"),
        (await site.browser.post("/trusts/991/files/hand-in", files={"file": (FILE, content)}), "1 MiB"),
        (await site.browser.post(url, data=fields | {"why": "x" * 70_000}), "64 KiB"),
    ):
        assert (response.status_code, f"must be {limit} or smaller" in response.text) == (413, True)
