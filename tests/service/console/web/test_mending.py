"""Runbook actions on files and LMS connections, carried out from the console pages."""

from collections.abc import AsyncIterator, Mapping

import httpx2
import pytest

from services.console.web.pages.lms import secret_file_paths
from shared.config import BridgeConfig
from shared.config.lms import LmsSettings
from tests.service.console.web.rig import FINE, Web, web
from tests.service.console.web.test_completions import text_of

FILE = "CS_991_CST_CSC_20260304_00000005.DAT"
(SOUND,) = FINE["ingest/files"]
HELD = SOUND | {
    "name": FILE, "status": "held", "code": "F006", "accounted": {}, "sha256": "cd" * 32,
    "reason": "expected number 00000004, received 00000005", "offers": ["release", "discard", "request"],
    "confirmations": [],
}  # fmt: skip
REFUSED = HELD | {"status": "quarantined", "code": "F009", "reason": "", "offers": ["recheck"]}


@pytest.fixture
async def site(module_database: str, passwords: Mapping[str, str]) -> AsyncIterator[Web]:
    async with web(module_database, passwords["console"]) as made:
        made.said |= {
            f"ingest/files/{FILE}": [HELD],
            f"POST ingest/files/{FILE}/recheck": {"status": "checked"},
            "ingest/snapshot-requests": [],
            "POST ingest/snapshot-requests": {"file": "CS_991_CST_CSR_20260304_00000000.DAT"},
            "POST outbound/site/try": {"vpd": "991"},
        }
        await made.sign_in("operator")
        yield made


async def test_a_release_says_what_will_be_lost_before_it_asks_and_a_full_file_is_offered(site: Web) -> None:
    body = await text_of(site, f"/trusts/991/files/{FILE}")
    assert "data in the missing file will be lost until ESR sends it again" in body
    assert 'href="/trusts/991/full-file"' in body
    asked = await site.form("/trusts/991/full-file", "/trusts/991/full-file", why="file 4 is gone at ESR")
    assert asked.headers["location"] == "/trusts/991/full-file?done=yes"
    assert site.posted == [("ingest/snapshot-requests", {"why": "file 4 is gone at ESR", "who": "person-1"})]


async def test_a_refused_file_is_checked_again_with_a_reason(site: Web) -> None:
    site.said[f"ingest/files/{FILE}"] = [REFUSED]
    here = f"/trusts/991/files/{FILE}"
    assert "Check it again" in await text_of(site, here)
    assert (await site.form(here, here, decision="recheck")).status_code == 422
    assert (await site.form(here, here, why="x")).status_code == 422
    done = await site.form(here, here, decision="recheck", why="profile mended", sha256="cd" * 32)
    assert "The file is being checked again." in (await site.browser.get(done.headers["location"])).text
    site.said[f"POST ingest/files/{FILE}/recheck"] = "FILE_ACTION: file is complete; recheck is not possible"
    again = await site.form(here, here, decision="recheck", why="once more")
    assert (again.status_code, "File is complete; recheck is not possible" in again.text) == (409, True)


async def test_an_lms_that_was_put_right_is_tried_at_once(site: Web) -> None:
    here = "/trusts/991/lms"
    assert "The LMS connection is working" in await text_of(site, here)
    finding = {"code": "token-refused", "sentence": "the site refuses the token"}
    site.said["outbound/site"] = {
        "waits": True, "code": "LMS_MISCONFIGURED token-refused", "failures": 1, "findings": [finding],
    }  # fmt: skip
    assert "The site refuses the token (token-refused)" in await text_of(site, here)
    await site.form(here, here, why="the token was renewed")
    assert site.posted == [("outbound/site/try", {"why": "the token was renewed", "who": "person-1"})]


async def test_what_a_working_lms_refused_can_be_tried_again_once_the_cause_was_put_right(site: Web) -> None:
    here = "/trusts/991/lms"
    site.said["outbound/outbound/summary"] = {
        "accounts": {"permanent": 7, "refused": 2}, "evidence": {"refused": 1}, "completions": {"refused": 9},
    }  # fmt: skip
    assert "The LMS rejected 3 of the accounts, jobs and training records" in await text_of(site, here)
    await site.form(here, here, why="the address is free")
    assert site.posted == [("outbound/site/try", {"why": "the address is free", "who": "person-1"})]


def test_the_files_that_hold_an_lmss_secrets_are_named_and_no_others() -> None:
    lms = {"driver": "moodle-rest", "url": "https://lms.example", "token_file": "/run/secrets/lms-991"}
    (trust,) = BridgeConfig.model_validate({"trusts": [{"vpd": "991", "lms": lms}]}).trusts
    assert secret_file_paths(trust) == ["/run/secrets/lms-991"]
    assert secret_file_paths(trust.model_copy(update={"lms": LmsSettings()})) == []


async def test_whoever_may_only_look_sees_no_forms(site: Web) -> None:
    await site.sign_in("viewer")
    for page in (f"files/{FILE}", "full-file", "lms"):
        body = await text_of(site, f"/trusts/991/{page}")
        assert 'name="why"' not in body
        assert (await site.form_without_page(f"/trusts/991/{page}", why="x")).status_code == 403


async def test_a_file_is_handed_on_byte_for_byte_with_its_name(site: Web) -> None:
    here, content = "/trusts/991/hand-in", b"H|CS_991\r\nO\x92Neill|\x00\r\n\r\n"
    csrf = await site.csrf(here)

    async def hand_in(content: bytes, **said: str) -> httpx2.Response:
        files = {"file": (f"C:\\mail\\{FILE}", content)}
        return await site.browser.post(here, data={"csrf": csrf, "origin": "esr", "why": "by mail"} | said, files=files)

    assert (await hand_in(content)).headers["location"] == f"/trusts/991/files/{FILE}?done=hand-in"
    assert site.handed == [(FILE, "esr", content)]
    for said in ({"why": ""}, {"origin": "elsewhere"}):
        assert (await hand_in(content, **said)).status_code == 422
    assert (await hand_in(b"")).status_code == 422
    assert len(site.handed) == 1
    assert ("991", "person-1", "files: hand in", "", "by mail") in await site.deeds()
