"""Every route, page and command, in every role, on a trust whose people have marked values and clashing numbers.

``rules.py`` says what must hold. ESRBRIDGE_TEST_PRIVACY_SEED draws other values.
"""

import asyncio
import os
import re
from bisect import bisect_left, bisect_right
from datetime import datetime
from types import SimpleNamespace
from zipfile import ZipFile

import pytest

from services.console.web.access.rights import ROLES
from tests.e2e.privacy.calls import FOLDER, SHARED_TOKEN, Log
from tests.e2e.privacy.command_calls import COMMANDS, list_command_calls
from tests.e2e.privacy.marked_trust import (
    FIRST_MORNING,
    LAST_MORNING,
    VPD,
    MarkedTrust,
    draw_cast,
    write_marked_settings,
)
from tests.e2e.privacy.page_calls import PAGES, Explorer
from tests.e2e.privacy.route_calls import ROUTES, list_route_calls, names_people
from tests.e2e.privacy.rules import Entry, Rules, format_problems
from tests.e2e.privacy.values import collect_values
from tests.e2e.trusts import open_folder
from tests.service.console.guarded_bridge import COMBINED_ROLES, get_token, guard_bridge
from tests.service.harness import listening
from tests.support.cli import run_cli
from tests.support.embedded import keep_database_running
from tests.support.personal_data import connect_to_folder, search_files, search_tables

SEED = int(os.environ.get("ESRBRIDGE_TEST_PRIVACY_SEED", "1"))
PAGE_ROLES = (*ROLES, *COMBINED_ROLES)
TOKEN_ROLES = (*PAGE_ROLES, SHARED_TOKEN)
BEFORE_GOING_LIVE = re.compile(r"\bplans?\b(?!.*dead)|/go-live|approvals")
UNLINKED_PAGES = [
    f"/trusts/{VPD}/{page}"
    for page in ("acknowledge/dead-letters", "files/a.DAT/missing", "files/a.DAT/missing/download")
]
ON_A_FOLDER = ("dead show", "people show", "people file", "mappings explain", "reports compliance", "status")
WITHOUT_ROWS = {
    "compliance/differences",  # needs the LMS's plugin
    "links",  # needs an agreement with another trust
    "merger",  # likewise
    "files/{name}/missing",  # needs a held full file
    # These holds are answered as a whole, so they list no changes.
    *("approvals/draft-{name}", "approvals/file-{name}", "approvals/plan-{number}", "approvals/restriction"),
    "completions/files",  # it shares its model of a text with single records
    "reconciliation",  # its only decision is about a hold
}
KEPT_FILES = re.compile(rf"{VPD}/(from|to|sent-to)-\w+/|state/archive/|lms-{VPD}\.sqlite")
"""The raw files, which are kept for ``archive_days``, and the LMS itself."""


async def call_everything(trust, log, scratch, is_wanted, *, with_actions):
    site, values = guard_bridge(trust.bridge), await collect_values(trust)
    async with listening(SimpleNamespace(app=site.apps["console"])) as console:
        pages = await Explorer(site, log, values, is_wanted).explore(UNLINKED_PAGES)
        groups = [
            (list_route_calls(site, values), TOKEN_ROLES),
            (pages, PAGE_ROLES),
            (list_command_calls(console.url, trust.folder, scratch, values), ROLES),
        ]
        for is_view in (True, False) if with_actions else (True,):
            for calls, roles in groups:
                await log.send_all([call for call in calls if call.is_view == is_view and is_wanted(call.name)], roles)


async def read_trail(trust):
    """Return the entries, oldest first, each with the people for whom the auditor's filter finds it."""
    auditor = guard_bridge(trust.bridge).connect(get_token("auditor"))

    async def read(**filters):
        entries, after = {}, ""
        while not entries or after:
            response = await auditor.get(f"/v1/trusts/{VPD}/audit", params=filters | {"after": after, "limit": 1000})
            page = response.raise_for_status().json()
            entries |= {(row["at"], row["number"]): row for row in page["entries"]}
            if not (after := page["next"]):
                break
        return entries

    found = {person: await read(person=person.reference) for person in trust.cast.values()}
    return [
        Entry(
            datetime.fromisoformat(row["at"]),
            row["action"],
            row["outcome"],
            {p for p in found if key in found[p]},
            row["about"],
        )
        for key, row in sorted((await read()).items(), key=lambda item: datetime.fromisoformat(item[0][0]))
    ]


def check_exchanges(rules, exchanges, trail):
    times, problems = [entry.at for entry in trail], []
    for exchange in exchanges:
        entries = trail[bisect_left(times, exchange.began) : bisect_right(times, exchange.ended)]
        problems += [(rule, exchange, example) for rule, example in rules.check(exchange, entries)]
    return format_problems(problems)


def check_rights(exchanges):
    """A role is refused exactly the routes and pages whose right it lacks. A manager may be refused more."""
    served = {(exchange.call.name, exchange.role) for exchange in exchanges if exchange.answer.status != 403}
    problems = []
    for name, declaration in (ROUTES | PAGES).items():
        for role, rights in ROLES.items():
            if (name, role) in served and declaration.right not in rights:
                problems.append(f"{name} is served to the {role}, who lacks its right")
            elif (name, role) not in served and declaration.right in rights and role != "manager" and "{vpd}" in name:
                problems.append(f"{name} is refused to the {role}, who has its right")
    return problems


def check_coverage(rules, exchanges):
    """Every view must have been answered, every action must have reached its handler, and lists must have had rows."""
    answered = {exchange.call.name for exchange in exchanges if was_served(exchange)}
    problems = [f"{name} could not be called" for name in (*ROUTES, *PAGES, *COMMANDS) if name not in answered]
    disclosing = {exchange.call.name for exchange in exchanges if rules.has_marks(exchange.answer)}
    lists = {name for name, operation in ROUTES.items() if operation.is_view and names_people(operation.response)}
    empty = {name.rpartition("{vpd}/")[2] for name in lists - disclosing}
    problems += [f"{path} never returned anyone" for path in sorted(empty - WITHOUT_ROWS)]
    problems += [f"{path} has rows now. Remove it from WITHOUT_ROWS" for path in sorted(WITHOUT_ROWS - empty)]
    for role in ("operator", "learning manager", "help desk", "manager", SHARED_TOKEN, FOLDER):
        if not any(rules.find_disclosed(exchange) for exchange in exchanges if exchange.role == role):
            problems.append(f"nothing marked ever reached the {role}")
    return problems


def was_served(exchange):
    if exchange.call.is_view:
        return exchange.answer.status < 400
    return exchange.answer.status in (200, 201, 202, 303, 404, 409, *[422] * (exchange.call.name in PAGES))


def check_erasure(folder, scratch, cast):
    """Erase two leavers, and search every table, every file that is not a raw one, and an export."""
    leavers, ghost = [cast["erased"], cast["spare leaver"]], cast["ghost"]
    # The register of erasures keeps the person ID. The ghost's own person ID is the employee number of one of them.
    values = {value for person in leavers for value in person.values - {person.person_id, ghost.person_id}}
    with connect_to_folder(folder) as url:
        before = set().union(*asyncio.run(search_tables(url, values)).values())
    assert {cast["erased"].ni_number, cast["erased"].post, cast["spare leaver"].employee_number} <= before
    for person in leavers:
        run_cli(
            "people", "erase", folder, person.reference, "--yes", "--force", "--why", "a test", "--now", LAST_MORNING
        )
    run_cli("admin", "export", VPD, scratch / "export.zip", "--raw", "--why", "a test", "--folder", folder)
    found = {name: hits for name, hits in search_files(folder, values).items() if not KEPT_FILES.match(name)}
    with connect_to_folder(folder) as url:
        found |= asyncio.run(search_tables(url, values))
        is_ghost_kept = asyncio.run(search_tables(url, [ghost.ni_number]))
    with ZipFile(scratch / "export.zip") as export:
        export.extractall(scratch / "export")
    found |= {f"the export's {name}": hits for name, hits in search_files(scratch / "export", values).items()}
    problems = [f"after an erasure, {place} has {', '.join(sorted(hits)[:3])}" for place, hits in found.items()]
    return problems + ["an erasure took the failed record of the stranger whose number clashes"] * (not is_ghost_kept)


async def run_story(folder, scratch, cast):
    """Return every call with its answer, and the audit trail."""
    log = Log()
    write_marked_settings(folder, cast)
    async with open_folder(folder, now=FIRST_MORNING) as bridge:
        trust = MarkedTrust(bridge, folder, cast)
        await trust.make_first_plan()
        await call_everything(trust, log, scratch, BEFORE_GOING_LIVE.search, with_actions=False)
        await trust.go_live()
    write_marked_settings(folder, cast, people={"exclude": {"assignment_numbers": [cast["excluded"].employee_number]}})
    async with open_folder(folder, now=FIRST_MORNING) as bridge:
        trust = MarkedTrust(bridge, folder, cast)
        await trust.run_nights()
        values = await collect_values(trust)
    # A folder answers the same requests in the command's own process. Only its reveals take another way.
    calls = list_command_calls("", folder, scratch, values)
    await log.send_all([call for call in calls if call.is_view and call.name in ON_A_FOLDER], [FOLDER])
    async with open_folder(folder, now=LAST_MORNING) as bridge:
        trust = MarkedTrust(bridge, folder, cast)
        await call_everything(trust, log, scratch, bool, with_actions=True)
        return log.exchanges, await read_trail(trust)


@pytest.mark.usefixtures("own_database")
def test_people_are_seen_only_with_the_right_and_with_an_entry_and_are_gone_once_erased(tmp_path):
    folder, scratch, cast = tmp_path / "trust", tmp_path / "scratch", draw_cast(SEED)
    folder.mkdir()
    scratch.mkdir()
    with keep_database_running(folder):
        exchanges, trail = asyncio.run(run_story(folder, scratch, cast))
    rules = Rules(cast)
    problems = [*check_exchanges(rules, exchanges, trail), *check_rights(exchanges), *check_coverage(rules, exchanges)]
    problems += check_erasure(folder, scratch, cast)
    if problems:
        pytest.fail("\n".join(problems), pytrace=False)
