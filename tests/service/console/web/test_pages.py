"""Content and actions of the tonight, files, dead letter and settings pages."""

import logging
import re
from collections.abc import AsyncIterator, Mapping
from urllib.parse import urlencode

import pytest
from sqlalchemy import select

from services.console.schema import LETTERS
from shared.config.keys import Origin
from tests.integration.faulty_network import FaultyNetwork
from tests.service.console.web.rig import FIELDS, FILE, ConsoleRig, open_console_rig
from tests.support.trust_settings import build_trust_config

LETTER_PAGE = "/trusts/991/dead-letters/letter-1"


@pytest.fixture
async def site(module_database: str, passwords: Mapping[str, str]) -> AsyncIterator[ConsoleRig]:
    async with open_console_rig(module_database, passwords["console"]) as console:
        await console.sign_in("operator")
        yield console


async def get_text(site: ConsoleRig, path: str, status: int = 200) -> str:
    response = await site.browser.get(path)
    assert (path, response.status_code) == (path, status)
    return response.text


# --- tonight ----------------------------------------------------------------------------------------------------


async def test_tonight_shows_when_nothing_needs_attention(site: ConsoleRig) -> None:
    body = await get_text(site, "/trusts/991/tonight")
    assert "There are no incidents." in body
    assert "app-check--act" not in body


async def test_unavailable_service_turns_only_its_section_red(site: ConsoleRig) -> None:
    site.responses["confirmations/completions/nights"] = 503
    body = await get_text(site, "/trusts/991/tonight")
    assert body.count("app-check--act") == 1
    assert "the confirmations service did not respond" in body


async def test_dead_letter_is_a_task_and_links_to_its_list(site: ConsoleRig) -> None:
    await site.add_dead_letter()
    body = await get_text(site, "/trusts/991/tonight")
    assert "There are no incidents." in body
    assert "1 task is open" in body
    assert 'href="/trusts/991/dead-letters"' in body


async def test_tonight_refreshes_until_updates_are_turned_off(site: ConsoleRig) -> None:
    assert 'hx-trigger="every 15s"' in await get_text(site, "/trusts/991/tonight")
    assert "hx-trigger" not in await get_text(site, "/trusts/991/tonight?updates=off")


# --- files ------------------------------------------------------------------------------------------------------


async def test_files_are_listed_the_newest_first_in_pages(site: ConsoleRig) -> None:
    (file,) = site.responses["ingest/files"]
    many = [file | {"name": f"file-{number:03}.csv"} for number in reversed(range(120))]

    def cursor(number: int) -> str:
        return urlencode({"": f"{file['received_at']}~file-{number:03}.csv~{file['sha256']}"})[1:]

    def paging_links(body: str) -> tuple[bool, bool]:
        return ">Newer files<" in body, ">Older files<" in body

    site.responses["ingest/files"] = many[:51]
    first = await get_text(site, "/trusts/991/files?status=complete")
    assert ("file-119.csv" in first, "file-070.csv" in first, "file-069.csv" in first) == (True, True, False)
    assert (paging_links(first), f"status=complete&amp;after={cursor(70)}" in first) == ((False, True), True)
    assert "4 March 2026, 6:10am" in first

    site.responses[f"ingest/files?after={cursor(70)}"] = many[50:101]
    second = await get_text(site, f"/trusts/991/files?after={cursor(70)}")
    assert ("file-069.csv" in second, "file-019.csv" in second) == (True, False)
    assert (paging_links(second), f"before={cursor(69)}" in second) == ((True, True), True)

    site.responses[f"ingest/files?after={cursor(20)}"] = many[100:]
    last = await get_text(site, f"/trusts/991/files?after={cursor(20)}")
    assert ("file-000.csv" in last, paging_links(last)) == (True, (True, False))

    site.responses[f"ingest/files?before={cursor(19)}"] = many[49:100]
    back = await get_text(site, f"/trusts/991/files?before={cursor(19)}")
    assert ("file-069.csv" in back, "file-020.csv" in back, "file-070.csv" in back) == (True, True, False)
    assert paging_links(back) == (True, True)

    site.responses[f"ingest/files?before={cursor(117)}"] = many[:2]
    top = await get_text(site, f"/trusts/991/files?before={cursor(117)}")
    assert ("file-119.csv" in top, "file-070.csv" in top, paging_links(top)) == (True, True, (False, True))


async def test_lms_batches_share_one_line_unless_they_need_an_operator(site: ConsoleRig) -> None:
    (file,) = site.responses["ingest/files"]
    batches = [file | {"name": f"api-totara-{number:032x}.csv"} for number in range(3)]
    site.responses |= {
        "ingest/files?folders=false&status=held": [],
        "ingest/files?folders=false&status=quarantined": [batches[2] | {"status": "quarantined"}],
        "ingest/files?folders=false": batches[:2],
        "ingest/files?requests=false": [file],
        "ingest/files": [*batches, file],
    }

    body = await get_text(site, "/trusts/991/files")

    assert ("Completions from the LMS</a> last arrived" in body, ">api-totara" in body) == (True, False)
    assert re.findall(r'href="/trusts/991/files/([^"]+)"', body) == [batches[2]["name"], FILE]
    assert (await get_text(site, "/trusts/991/files?source=lms")).count("/files/api-totara-") == 2

    site.responses["ingest/files?unsettled=true"] = [batch | {"status": "split"} for batch in batches]
    site.responses.pop("ingest/files?requests=false")
    site.responses["ingest/files"] = [file]
    assert "Completions from the LMS</span>: 9 of 9 lines" in await get_text(site, "/trusts/991/tonight")


async def test_lms_page_counts_in_a_users_words(site: ConsoleRig) -> None:
    site.responses["outbound/outbound/summary"] = {"certification": {"wanted": 40, "delivered": 2}}
    assert "40 waiting to be written, 2 written" in await get_text(site, "/trusts/991/lms")


async def test_invalid_file_list_query_is_not_found(site: ConsoleRig) -> None:
    site.responses["ingest/files?after=x"] = 422
    await get_text(site, "/trusts/991/files?after=x", 404)
    await get_text(site, "/trusts/991/files?status=nonsense", 404)
    site.responses["ingest/files?status=held"] = []
    assert "<p>No files found.</p>" in await get_text(site, "/trusts/991/files?status=held")


async def test_tonight_includes_old_held_files_and_counts_past_one_page(site: ConsoleRig) -> None:
    (file,) = site.responses["ingest/files"]
    name = "CS_991_CST_CSC_20260101_00000001.DAT"
    old = file | {"name": name, "received_at": "2026-01-01T06:00:00+00:00", "status": "held", "code": "F018"}
    site.responses["ingest/files?unsettled=true"] = [old | {"accounted": {}}]
    held = {"vpd": "991", "what": "file-held", "code": "F018", "number": 1, "since": "2026-01-01T06:00:00+00:00"}
    site.responses["ingest/attention"] = [held]
    body = await get_text(site, "/trusts/991/tonight")
    assert (f"{name} is on hold (F018)." in body, "A file is on hold and has not been applied." in body) == (True, True)

    todays_files = [file | {"name": f"LMS_20260304_{number:03}.csv", "records": 1} for number in range(250)]
    last = f"{file['received_at']}~LMS_20260304_199.csv~{file['sha256']}"
    site.responses |= {"ingest/files?unsettled=true": [], "ingest/files": todays_files[:200]}
    site.responses[f"ingest/files?{urlencode({'after': last, 'requests': 'false'})}"] = todays_files[200:]
    assert "<dt>Files in the last 24 hours</dt><dd>250</dd>" in await get_text(site, "/trusts/991/tonight")
    site.responses["ingest/files?unsettled=true"] = 503
    assert "the ingest service did not respond" in await get_text(site, "/trusts/991/tonight")


async def test_file_page_shows_totals_and_the_outcome_of_any_line(site: ConsoleRig) -> None:
    (file,) = site.responses["ingest/files"]
    site.responses[f"ingest/files/{FILE}"] = [file | {"offers": [], "confirmations": []}]
    outcome = {"file": FILE, "line": 2, "fate": "dead_lettered", "rule": "dead_lettered", "reason": "", "code": "R103"}
    site.responses[f"ingest/files/{FILE}/lines/2"] = outcome
    body = await get_text(site, f"/trusts/991/files/{FILE}")
    assert "Results for all lines" in body
    assert "Line 2: failed." in await get_text(site, f"/trusts/991/files/{FILE}?line=2")
    assert "Line 3 has no outcome" in await get_text(site, f"/trusts/991/files/{FILE}?line=3")
    for invalid in ("0", "x", "-1", "99999999999999", "²"):
        assert "Enter a line number" in await get_text(site, f"/trusts/991/files/{FILE}?line={invalid}")


async def test_file_page_folds_errors_after_the_first_ten(site: ConsoleRig) -> None:
    faults = [{"line": line, "code": "R103"} for line in range(1, 101)]
    site.responses[f"ingest/files/{FILE}"] = [site.responses["ingest/files"][0] | {"faults": faults}]
    shown, _, folded = (await get_text(site, f"/trusts/991/files/{FILE}")).partition(">90 more<")
    assert (shown.count(": R103"), folded.count(": R103")) == (10, 90)


async def test_file_page_refreshes_while_any_delivery_is_processed(site: ConsoleRig) -> None:
    (file,) = site.responses["ingest/files"]
    in_progress = file | {"status": "received", "accounted": {}, "offers": [], "confirmations": []}
    url = f"/trusts/991/files/{FILE}"
    for arrivals, refreshes in (
        ([in_progress], True),
        ([in_progress | {"status": "held", "code": "F006", "offers": ["release"], "released": True}], True),
        ([in_progress | {"status": "complete"}], False),
        ([in_progress, in_progress | {"status": "held", "code": "F006", "offers": ["release", "discard"]}], True),
    ):
        site.responses[f"ingest/files/{FILE}"] = arrivals
        assert ('hx-trigger="every 5s"' in await get_text(site, url)) is refreshes
        assert "hx-trigger" not in await get_text(site, f"{url}?updates=off")


async def test_unknown_file_is_404_and_unavailable_service_is_503(site: ConsoleRig) -> None:
    await get_text(site, "/trusts/991/files/none.csv", 404)
    site.responses["ingest/files"] = 500
    assert "service did not respond" in await get_text(site, "/trusts/991/files", 503)


# --- dead letters -----------------------------------------------------------------------------------------------


async def test_dead_letters_are_grouped_by_cause_and_paginated(site: ConsoleRig) -> None:
    for number in range(1, 61):
        await site.add_dead_letter(number, code="R103" if number > 1 else "R104")
    first = await get_text(site, "/trusts/991/dead-letters")
    assert "R103, internal message (element.upsert)" in first
    assert "Next page" in first
    after = await get_text(site, "/trusts/991/dead-letters?state=open&after=letter-50")
    assert ("letter-60" in after, "letter-49" in after, "First page" in after) == (True, False, True)
    filtered = await get_text(site, f"/trusts/991/dead-letters?file={FILE}&line=7")
    assert filtered.count("/dead-letters/letter-") == 1
    assert "Enter a line number" in await get_text(site, "/trusts/991/dead-letters?line=x", 422)
    await get_text(site, "/trusts/991/dead-letters?state=nonsense", 404)
    await get_text(site, "/trusts/991/dead-letters?after=nonsense", 404)


async def test_dead_letters_of_another_trust_are_not_visible(site: ConsoleRig) -> None:
    await site.add_dead_letter(1, vpd="992")
    assert "letter-1" not in await get_text(site, "/trusts/991/dead-letters")
    await get_text(site, LETTER_PAGE, 404)


async def test_staff_number_search_keeps_the_number_out_of_urls(site: ConsoleRig) -> None:
    await site.add_dead_letter()
    results = await site.form("/trusts/991/dead-letters", "/trusts/991/dead-letters", staff=FIELDS["person_id"])
    assert (results.status_code, "/dead-letters/letter-1" in results.text) == (200, True)
    assert FIELDS["person_id"] not in results.text
    other = await site.form("/trusts/991/dead-letters", "/trusts/991/dead-letters", staff="1000002")
    assert "/dead-letters/letter-1" not in other.text


async def test_values_are_masked_and_revealed_one_at_a_time(site: ConsoleRig) -> None:
    await site.add_dead_letter()
    masked = await get_text(site, LETTER_PAGE)
    assert not any(value in masked for value in FIELDS.values())
    revealed = await site.form(
        LETTER_PAGE, f"{LETTER_PAGE}/reveal", column="last_name", why="a caller asks about the name"
    )
    assert (FIELDS["last_name"] in revealed.text, FIELDS["person_id"] in revealed.text) == (True, False)
    assert revealed.headers["cache-control"] == "no-store"
    assert FIELDS["last_name"] not in await get_text(site, LETTER_PAGE)
    event = ("991", "person-1", "revealed", "last_name", "a caller asks about the name")
    assert event in await site.audit_events()
    assert "revealed (last_name)" in await get_text(site, LETTER_PAGE)


async def test_reveal_needs_a_reason_a_column_and_permission(site: ConsoleRig) -> None:
    await site.add_dead_letter()
    before = len(await site.audit_events())
    for fields in ({"column": "last_name", "why": "  "}, {"column": "nothing", "why": "a test"}, {"why": "a test"}):
        response = await site.form(LETTER_PAGE, f"{LETTER_PAGE}/reveal", **fields)
        assert (response.status_code, FIELDS["last_name"] in response.text) == (422, False)
    reveal_form = {"column": "last_name", "why": "a test"}
    site.browser.cookies.clear()
    await site.sign_in("viewer", who="looks-only")
    assert "View a value" not in await get_text(site, LETTER_PAGE)
    assert (await site.form(LETTER_PAGE, f"{LETTER_PAGE}/reveal", **reveal_form)).status_code == 403
    assert [event for event in (await site.audit_events())[before:] if event[2] == "revealed"] == []


async def test_revealed_values_are_not_logged(site: ConsoleRig, caplog: pytest.LogCaptureFixture) -> None:
    await site.add_dead_letter()
    with caplog.at_level(logging.DEBUG):
        await site.form(LETTER_PAGE, f"{LETTER_PAGE}/reveal", column="last_name", why="a test")
    assert FIELDS["last_name"] not in caplog.text


async def letter_state(site: ConsoleRig) -> str:
    async with site.site.work.engine.connect() as connection:
        return str(await connection.scalar(select(LETTERS.c.state).where(LETTERS.c.id == "letter-1")))


def selected_option(body: str, select_id: str) -> str:
    """Return the value of the selected option of a select element."""
    options = body.partition(f'<select class="nhsuk-select" id="{select_id}"')[2].partition("</select>")[0]
    return "".join(re.findall(r'<option value="([^"]*)" selected>', options))


async def test_edit_form_preselects_the_invalid_column_after_any_reveal(site: ConsoleRig) -> None:
    await site.add_dead_letter(kind="competency_element.upsert")
    body = await get_text(site, LETTER_PAGE)
    invalid_column = "last_name"  # the first error: a training record has no such column
    assert (selected_option(body, "edit-column"), selected_option(body, "reveal-column")) == (invalid_column,) * 2
    revealed_body = (
        await site.form(LETTER_PAGE, f"{LETTER_PAGE}/reveal", column="person_id", why="a caller asks")
    ).text
    assert (selected_option(revealed_body, "edit-column"), selected_option(revealed_body, "reveal-column")) == (
        invalid_column,
        "person_id",
    )


async def test_edit_without_a_reason_keeps_the_input(site: ConsoleRig) -> None:
    await site.add_dead_letter()
    response = await site.form(LETTER_PAGE, f"{LETTER_PAGE}/edit", column="date_from", value="2026-02-28", edits="0")
    assert (response.status_code, 'value="2026-02-28"' in response.text) == (422, True)
    assert selected_option(response.text, "edit-column") == "date_from"


async def test_replayed_record_refreshes_until_its_outcome_is_known(site: ConsoleRig) -> None:
    await site.add_dead_letter()
    assert "hx-trigger" not in await get_text(site, LETTER_PAGE)
    await site.form(LETTER_PAGE, f"{LETTER_PAGE}/replay", why="mended")
    assert 'hx-trigger="every 5s"' in await get_text(site, LETTER_PAGE)
    assert "hx-trigger" not in await get_text(site, f"{LETTER_PAGE}?updates=off")


async def test_dead_letter_is_edited_and_replayed_with_history_shown(site: ConsoleRig) -> None:
    await site.add_dead_letter()
    edited = await site.form(
        LETTER_PAGE,
        f"{LETTER_PAGE}/edit",
        column="date_from",
        value="2026-02-28",
        why="typing error",
        edits="0",
        then="keep",
    )
    assert edited.headers["location"] == LETTER_PAGE
    replayed = await site.form(LETTER_PAGE, f"{LETTER_PAGE}/replay", why="mended")
    assert replayed.headers["location"] == LETTER_PAGE
    assert await letter_state(site) == "replayed"
    body = await get_text(site, LETTER_PAGE)
    assert "person-1: edit (date_from). typing error" in body
    assert "2026-02-28" not in body
    assert "The outcome is not known yet" in body


async def test_concurrent_edit_is_reported_as_a_conflict(site: ConsoleRig) -> None:
    await site.add_dead_letter()
    fields = {"column": "date_from", "why": "typing error", "edits": "0", "then": "keep"}
    assert (await site.form(LETTER_PAGE, f"{LETTER_PAGE}/edit", value="2026-02-28", **fields)).status_code == 303
    late = await site.form(LETTER_PAGE, f"{LETTER_PAGE}/edit", value="2026-02-27", **fields)
    assert (late.status_code, "has been edited since you viewed it" in late.text) == (409, True)


async def test_dead_letter_is_discarded_and_reopened(site: ConsoleRig) -> None:
    await site.add_dead_letter()
    assert (await site.form(LETTER_PAGE, f"{LETTER_PAGE}/discard", why="")).status_code == 422
    assert (await site.form(LETTER_PAGE, f"{LETTER_PAGE}/discard", why="of a test")).status_code == 303
    assert await letter_state(site) == "discarded"
    assert (await site.form(LETTER_PAGE, f"{LETTER_PAGE}/discard", why="again")).status_code == 409
    assert (await site.form(LETTER_PAGE, f"{LETTER_PAGE}/undo", why="a mistake")).status_code == 303
    assert await letter_state(site) == "open"


@pytest.mark.parametrize(
    ("kind", "value", "shown"),
    [
        ("assign", "person-2", "person-2"),
        ("hold", "2026-03-31", "31 March 2026, 12:00am"),
        ("link", "INC0012345", "INC0012345"),
        ("note", "", "seen"),
    ],
)
async def test_dead_letter_can_be_assigned_held_linked_or_annotated(
    site: ConsoleRig, kind: str, value: str, shown: str
) -> None:
    await site.add_dead_letter()
    response = await site.form(LETTER_PAGE, f"{LETTER_PAGE}/look-after", kind=kind, value=value, why="seen")
    assert response.status_code == 303
    assert shown in await get_text(site, LETTER_PAGE)


@pytest.mark.parametrize(("kind", "value"), [("", ""), ("hold", "tomorrow"), ("nonsense", "x")])
async def test_invalid_annotation_shows_a_field_error(site: ConsoleRig, kind: str, value: str) -> None:
    await site.add_dead_letter()
    assert (
        await site.form(LETTER_PAGE, f"{LETTER_PAGE}/look-after", kind=kind, value=value, why="seen")
    ).status_code == 422


# --- settings ---------------------------------------------------------------------------------------------------


async def test_settings_have_their_origin_and_no_other_product(
    passwords: Mapping[str, str], module_database: str
) -> None:
    lms = {"driver": "moodle-plugin", "url": "https://joe:sesame@lms.example", "token_file": "t", "batch": 7}
    trust = build_trust_config(vpd="991", lms=lms).with_origins({("lms", "batch"): Origin.ALL_TRUSTS})
    async with open_console_rig(module_database, passwords["console"], trust=trust) as site:
        await site.sign_in("operator")
        words = " ".join(re.sub(r"<[^>]+>", " ", await get_text(site, "/trusts/991/settings")).split())
    assert "7 Set for all trusts" in words
    assert "https://lms.example Set for this trust" in words
    assert "variables 900" in words
    assert "totara" not in words.lower()
    assert "sesame" not in words


async def test_settings_are_shown_in_sections(site: ConsoleRig) -> None:
    body = await get_text(site, "/trusts/991/settings")
    assert "Calendar" in body
    assert "esr-cstf" in body


# --- failures ---------------------------------------------------------------------------------------------------


async def test_page_reports_an_unavailable_database(passwords: Mapping[str, str], module_database: str) -> None:
    async with FaultyNetwork(module_database) as network, open_console_rig(network.url, passwords["console"]) as site:
        await site.sign_in("viewer")
        await network.cut()
        assert "The database is unavailable" in await get_text(site, "/trusts/991/tonight", 503)
        network.restore()
