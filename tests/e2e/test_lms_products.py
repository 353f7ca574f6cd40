"""End-to-end tests of each LMS product, from ESR's file to the account, using the product's own interface."""

from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from datetime import date
from pathlib import Path
from typing import Any

import pytest

from esrbridge.once import log_file
from sandbox.moodle import http as moodle_http
from sandbox.moodle.schema import TOKEN
from sandbox.products import KNOWN_USER_IDNUMBER, create_moodle_site, create_totara_site
from sandbox.totara import http as totara_http
from tests.e2e import feed
from tests.e2e.trusts import Trust, advance_clock, open_trust
from tests.support.e2e.staff import FIRST, SECOND, THIRD, VPD, applicant, employee
from tests.support.serving import serve_app

pytestmark = pytest.mark.usefixtures("reused_database")

FERN, ROWAN = 9_000_001, 9_000_002
FIELDS = [
    {"from": "account_type", "to": "accounttype", "kind": "menu", "options": ["TEMP", "PERM"]},
    {"from": "employee_number", "to": "nino", "applicants": False},
]
AccountLookup = Callable[[int], dict[str, Any] | None]


@asynccontextmanager
async def open_logged_trust(folder: Path, lms: dict[str, Any]) -> AsyncIterator[Trust]:
    """Open a bridge with a log file, so that the log can be searched for data that must not appear in it."""
    with log_file(folder):
        async with open_trust(folder, VPD, lms=lms, accounts={"fields": FIELDS}) as trust:
            yield trust


async def run_employment_lifecycle(trust: Trust, account: AccountLookup, run_import: Callable[[], None]) -> None:
    """Fern gets an offer on day 1, is hired on day 2 and leaves on day 3. Rowan is an employee throughout."""

    async def night(day: date, seq: int, records: Any, *, full: bool = False) -> None:
        trust.put(feed.name(VPD, day, seq, full=full), feed.feed(VPD, day, seq, records, full=full))
        report = await trust.run_night()
        assert {issue["what"] for issue in report["needs_somebody"]} <= {"duplicates"}
        assert not any(report["accounts"].get(state) for state in ("refused", "waiting"))
        assert not report["dead_letters"]
        assert {file["status"] for file in report["files"]} == {"complete"}
        run_import()

    await night(FIRST, 1, [*applicant(FERN), *employee(ROWAN)], full=True)
    offered, staff = account(FERN), account(ROWAN)
    assert offered is not None
    assert staff is not None
    assert (offered["username"], offered["fields"]["accounttype"], offered["suspended"]) == (
        f"{VPD}-{FERN}",
        "TEMP",
        False,
    )
    assert (staff["username"], staff["fields"]["accounttype"]) == (str(ROWAN + 20_000_000), "PERM")

    advance_clock(trust, days=1)
    await night(SECOND, 2, employee(FERN))
    hired = account(FERN)
    assert hired is not None
    assert (hired["id"], hired["username"]) == (offered["id"], str(FERN + 20_000_000))
    assert (hired["fields"]["accounttype"], hired["fields"]["nino"]) == ("PERM", str(FERN + 20_000_000))

    advance_clock(trust, days=1)
    await night(THIRD, 3, employee(FERN, system_person_type="EX_EMP", actual_termination_date="2026-03-04"))
    leaver, staff = account(FERN), account(ROWAN)
    assert leaver is not None
    assert staff is not None
    assert (bool(leaver["suspended"]), bool(staff["suspended"])) == (True, False)
    assert leaver["lastname"] == "Sampleton"


@pytest.fixture
def token(tmp_path: Path) -> Path:
    path = tmp_path / "token"
    path.write_text(TOKEN)
    return path


async def test_a_starter_and_leaver_in_moodle(tmp_path: Path, token: Path) -> None:
    site = create_moodle_site(tmp_path / "moodle.sqlite")

    def account(person_id: int) -> dict[str, Any] | None:
        return next((user for user in site.accounts() if user["idnumber"] == f"{VPD}-{person_id}"), None)

    with serve_app(moodle_http.create_app(site)) as url:
        lms = {"driver": "moodle-rest", "url": url, "token_file": token, "moodle": {"known_user": KNOWN_USER_IDNUMBER}}
        async with open_logged_trust(tmp_path / "bridge", lms) as trust:
            await run_employment_lifecycle(trust, account, lambda: None)


async def test_a_starter_and_leaver_in_totara_by_graphql(tmp_path: Path) -> None:
    site = create_totara_site(tmp_path / "totara.sqlite")
    secret = tmp_path / "secret"
    secret.write_text(site.settings.client_secret)
    with serve_app(totara_http.create_app(site)) as url:
        client = {"client_id": site.settings.client_id, "client_secret_file": secret}
        lms = {"driver": "totara-graphql", "url": url, "graphql": client}
        async with open_logged_trust(tmp_path / "bridge", lms) as trust:
            await run_employment_lifecycle(trust, lambda person_id: site.user(f"{VPD}-{person_id}"), lambda: None)


async def test_a_starter_and_leaver_in_totara_by_hr_import(tmp_path: Path) -> None:
    site = create_totara_site(tmp_path / "totara.sqlite")
    ready, reports = tmp_path / "site" / "csv" / "ready", tmp_path / "site" / "reports"
    for folder in (ready, reports):
        folder.mkdir(parents=True)

    def run_import() -> None:
        site.run_hr_import(tmp_path / "site")
        site.write_log_report(reports / "hr-import-log.csv")

    connection = {"path": tmp_path / "site", "deliver_to": "csv/ready", "collect_from": "reports"}
    lms = {
        "driver": "totara-hr-import",
        "hr_import": {
            "connection": connection,
            "organisation_framework": "ORGS",
            "position_framework": "POSTS",
            "log": "hr-import-log*.csv",
        },
    }
    async with open_logged_trust(tmp_path / "bridge", lms) as trust:
        await run_employment_lifecycle(trust, lambda person_id: site.user(f"{VPD}-{person_id}"), run_import)
