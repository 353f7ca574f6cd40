"""The audit page: one list of every action at a trust, with who did it, when and why."""

import csv
import io
from collections.abc import AsyncIterator, Mapping
from datetime import UTC, datetime, timedelta

import pytest
from sqlalchemy import insert, text
from sqlalchemy.exc import DBAPIError

from services.console import audit_trail
from services.console.audit_trail import AuditCursor, AuditFilter
from shared.audit import schema
from shared.audit.hashes import get_or_create_staff_key, hash_person_id
from shared.formats.spreadsheets import write_csv
from tests.service.console.web.rig import ConsoleRig, open_console_rig
from tests.support.audit import add_entry

AUDIT = "/trusts/991/audit"
MORNING = datetime(2026, 3, 4, 9, tzinfo=UTC)


@pytest.fixture
async def site(module_database: str, passwords: Mapping[str, str]) -> AsyncIterator[ConsoleRig]:
    async with open_console_rig(module_database, passwords["console"]) as rig:
        await rig.sign_in("auditor", who="auditor-1")
        yield rig


async def record_action(
    site: ConsoleRig, who: str, action: str, minutes: int = 0, vpd: str = "991", **details: str
) -> None:
    plan = details.get("plan", "0")
    row = {
        "vpd": vpd, "at": MORNING + timedelta(minutes=minutes), "who": who, "action": action, "history": "letters",
        "key": plan, "subject": details.get("letter", "letter-1"), "why": details.get("why", "of a test"),
        "before": {"state": "open"}, "after": {"state": "x"},
    }  # fmt: skip
    async with site.site.work.engine.begin() as connection:
        await connection.execute(insert(schema.AUDIT).values(row))


async def record_reveal(site: ConsoleRig, who: str, minutes: int, vpd: str = "991") -> None:
    row = {
        "vpd": vpd, "at": MORNING + timedelta(minutes=minutes), "who": who, "action": "revealed", "subject": "letter-1",
        "columns": ["last_name"], "why": "a caller asks",
    }  # fmt: skip
    async with site.site.work.engine.begin() as connection:
        await connection.execute(insert(schema.AUDIT).values(row))


async def get_page(site: ConsoleRig, query: str = "", status: int = 200) -> str:
    response = await site.browser.get(f"{AUDIT}{query}")
    assert (query, response.status_code) == (query, status)
    return response.text


async def test_dead_letter_and_page_actions_are_one_list_newest_first(site: ConsoleRig) -> None:
    await record_action(site, "one", "replay", 0)
    await record_reveal(site, "two", 1)
    await record_action(site, "three", "discard", 2, plan="7")
    body = await get_page(site, "?until=2026-03-04")
    assert body.index("Discard") < body.index("Revealed (last_name)") < body.index("Replay")
    assert "State: changed from open to x" in body
    assert '<a href="/trusts/991/dead-letter-runs/7">plan 7</a>' in body


async def test_audit_is_filtered_by_user_action_subject_source_and_day(site: ConsoleRig) -> None:
    await record_action(site, "who-replays", "replay", 0, letter="letter-a")
    await record_action(site, "who-discards", "discard", 60 * 24, letter="letter-b")
    await record_reveal(site, "who-looks", 60 * 48)
    everybody = {"who-replays", "who-discards", "who-looks"}
    for query, expected in {
        "?who=who-replays": {"who-replays"},
        "?deed=discard": {"who-discards"},
        "?about=letter-a": {"who-replays"},
        "?source=pages&until=31/03/2026": {"who-looks"},
        "?source=letters": {"who-replays", "who-discards"},
        "?since=2026-03-05&until=2026-03-05": {"who-discards"},
        "?since=2026-03-05&until=2026-03-31": {"who-discards", "who-looks"},
        "?until=2026-03-31": everybody,
    }.items():
        body = await get_page(site, query)
        assert (query, {user for user in everybody if f">{user}</td>" in body}) == (query, expected)
    assert "No activity matches your search." in await get_page(site, "?who=nobody")


async def test_other_trusts_actions_and_sign_ins_are_not_shown(site: ConsoleRig) -> None:
    await record_action(site, "of-another-trust", "replay", vpd="992")
    await record_reveal(site, "looks-elsewhere", 0, vpd="992")
    body = await get_page(site)
    assert ("of-another-trust" in body, "looks-elsewhere" in body, "signed in" in body.lower()) == (False, False, False)


async def test_pagination_has_no_gaps_or_repeats_within_one_timestamp(site: ConsoleRig) -> None:
    for _ in range(60):
        await record_action(site, "busy", "note", 5)
    for _ in range(60):
        await record_reveal(site, "busy", 5)
    audit_filter, seen, cursor = AuditFilter(who="busy"), [], None
    for _ in range(5):
        async with site.site.reader.trust("991") as connection:
            page = await audit_trail.list_entries(connection, "991", audit_filter, before=cursor, limit=50)
        seen += [entry.number for entry in page.entries]
        if not page.next:
            break
        cursor = AuditCursor.parse(page.next)
    assert (len(seen), len(set(seen))) == (120, 120)
    first = await get_page(site, "?who=busy")
    assert ("Older activity" in first, "Latest activity" in first) == (True, False)


@pytest.mark.parametrize(
    "odd", ["x", "2026-03-04T09:00:00~letters~1", "2026-03-04T09:00:00+00:00~other~1", "~~", "9~letters~-1"]
)
async def test_invalid_cursor_starts_at_the_newest_entry(site: ConsoleRig, odd: str) -> None:
    assert AuditCursor.parse(odd) is None
    await get_page(site, f"?before={odd}")


async def test_invalid_date_shows_a_field_error_and_downloads_nothing(site: ConsoleRig) -> None:
    for path in ("?since=tomorrow", "/download?until=32.3.2026"):
        body = await get_page(site, path, 422)
        assert "Enter the date in the format 31/03/2026" in body
    await get_page(site, "?until=9999-12-31")


async def test_download_has_all_matches_escapes_formulas_and_is_audited(
    site: ConsoleRig, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(audit_trail, "DOWNLOAD_PAGE_ROWS", 2)
    for number in range(5):
        await record_action(site, "takes-much", "note", number, why="=1+1")
    response = await site.browser.get(f"{AUDIT}/download?who=takes-much")
    rows = list(csv.reader(io.StringIO(response.content.decode("utf-8-sig"))))
    assert rows[0][:9] == ["at", "who", "deed", "about", "plan", "columns", "why", "before", "after"]
    assert [row[0] for row in rows[1:]] == [f"2026-03-04T09:0{number}:00+00:00" for number in (4, 3, 2, 1, 0)]
    assert {row[6] for row in rows[1:]} == {"'=1+1"}
    assert response.headers["content-disposition"] == 'attachment; filename="audit-991-2026-03-04.csv"'
    assert ("991", "auditor-1", "downloaded", "", "") in await site.audit_events()


def test_csv_escapes_only_formula_like_text() -> None:
    assert write_csv([["a", 1, "-1", "b,c"]]) == b'\xef\xbb\xbfa,1,\'-1,"b,c"\r\n'


async def test_service_can_neither_change_nor_delete_audit_rows(site: ConsoleRig) -> None:
    await record_action(site, "one", "replay")
    await record_reveal(site, "two", 0)
    for statement in ("UPDATE settings.audit SET who = 'x'", "DELETE FROM settings.audit", "TRUNCATE settings.audit"):
        with pytest.raises(DBAPIError):
            async with site.site.work.engine.begin() as connection:
                await connection.execute(text(statement))


async def test_search_by_person_keeps_the_staff_number_out_of_the_url(site: ConsoleRig) -> None:
    async with site.site.work.engine.begin() as connection:
        key = await get_or_create_staff_key(connection, "991")
    await add_entry(
        site.site.work.engine,
        "991",
        "looks-at-files",
        "revealed a person's file",
        hashes=[hash_person_id(key, "991", "1000001")],
        why="request 12",
    )
    response = await site.form(AUDIT, AUDIT, person="1000001")
    assert (response.status_code, "1000001" in response.headers["location"]) == (303, False)
    body = (await site.browser.get(response.headers["location"])).text
    assert (">looks-at-files</td>" in body, "request 12" in body) == (True, True)
    assert (await site.form(AUDIT, AUDIT, person=" ")).status_code == 422


async def test_only_auditors_can_read_the_audit(site: ConsoleRig) -> None:
    site.browser.cookies.clear()
    await site.sign_in("viewer", "operator", "approver", "learning manager", who="not-an-auditor")
    for path in (AUDIT, f"{AUDIT}/download"):
        assert (await site.browser.get(path)).status_code == 403
    assert f'href="{AUDIT}"' not in (await site.browser.get("/trusts/991/tonight")).text
