"""Every action needs the right that it declares and leaves one audit entry, whichever way it is requested."""

import asyncio
from datetime import datetime
from enum import EnumType
from pathlib import Path
from types import SimpleNamespace
from typing import Literal, get_args, get_origin

import pytest

from services.console.web.access.rights import ROLES
from services.console.web.context import SEARCH_PARAMETER
from shared.catalogue import list_commands as list_declared_commands
from shared.contracts.completions import confirmations
from shared.contracts.feeds import ingest
from shared.contracts.lms import plan
from shared.contracts.reporting import compliance
from shared.contracts.rights import Right
from shared.platform.service import routing
from tests.service.console.guarded_bridge import (
    RELAY_KEY,
    SHARED,
    WARD,
    get_holder,
    get_token,
    open_guarded_bridge,
    send,
)
from tests.service.console.web.rig import ConsoleRig
from tests.service.harness import listening
from tests.support.cli import run_cli
from tests.support.responses import OPERATIONS
from tools.reference.cli_page import list_commands

pytestmark = pytest.mark.usefixtures("reused_database")

OFFERED = {
    name: operation
    for name, operation in OPERATIONS.items()
    if operation.right is not Right.INTERNAL
    and operation.service
    and "{vpd}" in operation.path
    and "_sheet." not in name  # these modules import an operation for its command
}
AUDITED = {name: operation for name, operation in OFFERED.items() if operation.audit}
DECISIONS = {name: operation for name, operation in OFFERED.items() if operation.is_decision}
TRUST_WIDE_ROLES = [role for role in ROLES if role != "manager"]


def list_rights(operation):
    return {operation.right, *([operation.reveal_right] if "reveal" in operation.fields else [])}


def choose_role(operation):
    return next(role for role in TRUST_WIDE_ROLES if list_rights(operation) <= ROLES[role])


@pytest.fixture
async def site(tmp_path):
    async with open_guarded_bridge(tmp_path) as guarded:
        yield guarded


def test_every_audited_action_is_open_to_some_role():
    internal = {name for name, operation in OPERATIONS.items() if operation.audit and operation.right is Right.INTERNAL}
    # The console calls these on behalf of an operation of its own.
    assert internal == {"common.GET_PERSONAL_DATA", "starters.LIST_OTHER_STARTS", "starters.BUILD_REPORT"}
    assert all(choose_role(operation) for operation in OFFERED.values())


async def test_a_token_is_refused_at_another_trust(site):
    for name, operation in OFFERED.items():
        role = choose_role(operation)
        assert (await send(site.connect(get_token(role)), operation, get_holder(role), "992")).status_code == 403, name


async def test_a_call_with_a_token_is_audited_once_under_its_name(site):
    for operation in AUDITED.values():
        role = choose_role(operation)
        await send(site.connect(get_token(role), **{"Esrbridge-Who": "somebody"}), operation, get_holder(role))
    entries = (await site.list_audit_entries())[::-1]
    expected = [get_holder(choose_role(operation)) for operation in AUDITED.values()]
    assert [(entry["who"], entry["credential"]) for entry in entries] == [(who, f"token:{who}") for who in expected]
    for (name, operation), entry in zip(AUDITED.items(), entries, strict=True):
        assert entry["deed"].startswith(operation.audit.action.partition("{")[0]), name


async def test_a_token_cannot_act_under_another_name(site):
    for name, operation in OFFERED.items():
        if operation.method == "POST" and "who" in operation.fields:
            response = await send(site.connect(get_token(choose_role(operation))), operation, "somebody")
            assert response.status_code == 403, name


async def test_masked_values_need_less_than_revealed_ones(site):
    viewer = site.connect(get_token("viewer"))
    assert (await send(viewer, confirmations.LIST_REFUSALS, "", reveal=False)).status_code == 200
    for reveal in ("1", "YES", "on", "t", ["false", "true"]):
        assert (await send(viewer, confirmations.LIST_REFUSALS, "", reveal=reveal)).status_code == 403


async def test_a_managers_token_sees_only_their_organisations(site):
    manager = site.connect(get_token("manager"))
    for within, status in ((WARD, 200), (",", 403), (f"{WARD},1", 403), ([WARD, "1"], 403)):
        assert (await send(manager, compliance.LIST_PEOPLE, "", within=within)).status_code == status
    for name, operation in OFFERED.items():
        is_refused = (await send(manager, operation, "manager")).status_code == 403
        assert is_refused != (list_rights(operation) <= ROLES["manager"]), name


@pytest.mark.parametrize("fields", [{}, {"within": ""}])
async def test_a_managers_grant_supplies_the_organisations(site, fields, monkeypatch):
    received, audit_call = [], routing.audit_call

    def record_scope(operation, arguments, run):
        received.extend(value.within for value in arguments.values() if hasattr(value, "within"))
        return audit_call(operation, arguments, run)

    monkeypatch.setattr(routing, "audit_call", record_scope)
    for name, operation in OFFERED.items():
        if "within" in operation.fields:
            received.clear()
            await send(site.connect(get_token("manager")), operation, "manager", **fields)
            assert received in ([WARD, WARD], [WARD, [WARD]]), name  # at the console, and at the service behind it


async def test_the_shared_token_decides_nothing_even_if_it_claims_to_be_the_console(site):
    claims = {"Esrbridge-Via": "console", "Esrbridge-Relay-Key": RELAY_KEY.upper()}
    for name, operation in DECISIONS.items():
        for service in {"console", operation.service}:
            assert (await send(site.connect(SHARED, service, **claims), operation, "anna")).status_code == 403, name
    assert await site.list_audit_entries() == []
    assert (await send(site.connect(SHARED), ingest.REQUEST_FULL_FILE, "anna")).is_success
    assert (await send(site.connect(SHARED, "outbound"), plan.GET_PLAN_STATUS, "anna")).is_success


FIGURES = "Month,Overall\nMarch 2025,85\n"
_LETTER, _RUN = "dead-letters/1", "dead-letter-runs/1"
FORMS = {
    "exemptions.END_EXEMPTION": ("requirements/exemptions/end", {"number": "1"}),
    "accounts.DECIDE_MATCHES": ("matches/decide", {"decision-1": "new"}),
    "accounts.RETRY_LMS": ("lms", {}),
    "approvals.APPROVE_HOLD": ("approvals/holds/repairs", {"decision": "approve", "checksum": "1"}),
    "approvals.REJECT_HOLD": ("approvals/holds/repairs", {"decision": "reject", "checksum": "1"}),
    "staff_list.SAVE_COLUMNS": ("staff-list/columns/save", {}),
    "board.IMPORT_FIGURES": ("compliance/imports/spreadsheet", {}),
    "console.ACKNOWLEDGE_ISSUE": ("acknowledge/file-late", {}),
    "console.UNACKNOWLEDGE_ISSUE": ("acknowledge/file-late", {"undo": "yes"}),
    "console.START_FULL_RESYNC": ("retelling", {}),
    "dead_letter_runs.PLAN_RUN": ("dead-letter-runs", {"kind": "replay", "ids": "1"}),
    **{
        f"dead_letter_runs.{verb.upper()}_RUN": (f"{_RUN}/{verb}", {})
        for verb in ("start", "pause", "resume", "stop", "undo")
    },
    "dead_letters.ASSIGN_LETTERS": (f"{_LETTER}/look-after", {"kind": "assign", "value": "sam"}),
    "dead_letters.HOLD_LETTERS": (f"{_LETTER}/look-after", {"kind": "hold"}),
    "dead_letters.ADD_NOTE": (f"{_LETTER}/look-after", {"kind": "note"}),
    "dead_letters.LINK_TICKET": (f"{_LETTER}/look-after", {"kind": "link", "value": "T-1"}),
    "dead_letters.REPLAY_LETTER": (f"{_LETTER}/replay", {}),
    "dead_letters.DISCARD_LETTER": (f"{_LETTER}/discard", {}),
    "dead_letters.REOPEN_LETTER": (f"{_LETTER}/undo", {}),
    "dead_letters.EDIT_LETTER": (f"{_LETTER}/edit", {"column": "surname"}),
    "dead_letters.EDIT_AND_REPLAY_LETTER": (f"{_LETTER}/edit", {"column": "surname", "then": "replay"}),
    "erasure.PREVIEW_ERASURE": ("erasure/preview", {"person": "1"}),
    **{f"approvals.{verb.upper()}_PLAN": (f"{_RUN}/{verb}", {}) for verb in ("approve", "reject")},
    **{f"ingest.{verb.upper()}_FILE": ("files/a-file.csv", {"decision": verb}) for verb in ("discard", "recheck")},
    "approvals.APPROVE_FILE": ("files/a-file.csv", {"decision": "release"}),
    **{
        f"approvals.{verb.upper()}_RESTRICTION": ("approvals/holds/restriction", {"decision": verb, "checksum": "1"})
        for verb in ("approve", "reject")
    },
    "ingest.UPLOAD_FILE": ("hand-in", {"origin": "esr"}),
    "ingest.REQUEST_FULL_FILE": ("full-file", {}),
    **{
        f"{part}.{name}": (f"{part}/{verb}", {})
        for part in ("mappings", "requirements")
        for name, verb in (("DISCARD_DRAFT", "discard"), ("APPLY_DRAFT", "apply"), ("UNDO_VERSION", "undo"))
    },
    "mappings.SAVE_DRAFT": ("mappings/draft", {}),
    "mappings.ANSWER_QUESTION": ("mappings/answer", {"number": "1", "answer": "ended"}),
    "requirements.ACCEPT_CHANGES": ("requirements/accept", {"latest": "2026-03-04T00:00:00Z"}),
    "requirements.SAVE_DRAFT": ("requirements/draft", {"seen": None, "esr_requirements": "added"}),
    "outbound.WRITE_COMPLETION_FILE": ("completions/write", {}),
    "outbound.DECIDE_COMPLETION": ("completions/decide", {"decision": "resend", "code": "B201"}),
    "outbound.CLOSE_WORKLIST_ENTRY": ("worklist", {"reference": "L991-0000000001"}),
    "people.FIND_PEOPLE": ("people", {"text": "a"}),
    "plan.REQUEST_PLAN": ("plan/make", {}),
    "plan.APPROVE_STAGE": ("plan/apply", {"stage": "accounts", "plan": "1", "organisation": "*"}),
    "plan.ROLL_BACK_STAGE": ("plan/rollback", {"stage": "accounts"}),
    "plan.GO_LIVE": ("go-live/confirm", {}),
    "plan.RETURN_TO_PLAN": ("go-live/return", {}),
    "months.RESTATE_MONTH": ("compliance/month?day=2026-01-31", {"decision": "restate"}),
    "months.LEAVE_OUT_MONTH": ("compliance/month?day=2026-01-31", {"decision": "leave-out"}),
    "months.KEEP_MONTH": ("compliance/month?day=2026-01-31", {"decision": "entry-1"}),
    "recalls.OPEN_RECALL": ("recalls", {"course": "FIRE"}),
    "approvals.APPROVE_RECALL": ("recalls/1", {"decision": "approve", "checksum": "1"}),
    "approvals.REJECT_RECALL": ("recalls/1", {"decision": "reject", "checksum": "1"}),
    "recalls.UNDO_RECALL": ("recalls/1", {"decision": "undo"}),
    "reconciliation.START_RUN": ("reconciliation/run", {}),
    "reconciliation.DECIDE_DIFFERENCES": ("reconciliation/differences", {"decision": "accept", "selection": "1"}),
    "suspensions.REVOKE_UPCOMING": ("approvals/upcoming/2099-01-01", {"decision": "revoke"}),
}
"""The page that sends each action, and the fields of its form. ``seen: None`` is taken from the page."""
FORMS_ABOUT_A_PERSON = {
    "exemptions.ADD_EXEMPTION": ("people/1/exemptions", {}),
    "accounts.DECIDE_MATCH": ("matches/1/decide", {}),
    "console.EXPORT_PERSON": ("person/file", {}),
    "erasure.ERASE_PERSON": ("erasure/confirm", {}),
    "erasure.SET_LEAVERS_PERIOD": ("retention", {"keep_leavers": "yes"}),
    "erasure.READMIT_PERSON": ("erasure/1/readmit", {}),
    "mappings.SETTLE_ENTRY": ("mappings/settle", {}),
    "people.DECIDE_DUPLICATE": ("duplicates/decide", {}),
    "staff_list.PREVIEW_COLUMNS": ("staff-list/columns", {}),
    "tasks.SET_TASK_ASIDE": ("tasks/1", {}),
}
"""These pages stop before the action if there is no such person or change. Their own tests check the audit entry."""
WITHOUT_A_PAGE = {
    *("console.TEST_NOTIFICATIONS", "console.RUN_STEP_EVERYWHERE", "mergers.IMPORT_NUMBERS"),
    *("outbound.SET_LAST_FILE", "reconciliation.UNDO_REPAIRS"),
    *("approvals.REJECT_FILE", "approvals.APPROVE_DRAFT", "approvals.REJECT_DRAFT"),  # their pages offer more answers
    "ingest.REREAD_FILES",  # a changed profile starts it
    "plan.REFRESH_PLAN",  # opening an outdated plan sends it, and web/test_plan.py checks the right
}


VIEWS = ("viewed", "revealed names", "revealed matches", "approvals: reveal", "exemptions: reveal")


async def test_a_page_needs_the_same_right_and_leaves_the_same_entry(site):
    actions = {name for name, operation in OFFERED.items() if operation.method == "POST"}
    assert actions == {*FORMS, *FORMS_ABOUT_A_PERSON, *WITHOUT_A_PAGE}
    browsers = {role: await site.sign_in(role) for role in TRUST_WIDE_ROLES}
    before = await site.list_audit_entries()
    for name, (path, form) in (FORMS | FORMS_ABOUT_A_PERSON).items():
        operation = OFFERED[name]
        files = {"file": ("a-file.csv", FIGURES.encode())} if operation.has_raw_body or "spreadsheet" in path else None
        allowed = next(role for role in ("operator", *TRUST_WIDE_ROLES) if operation.right in ROLES[role])
        shown = {}
        if form.get("seen", "") is None:
            page = await browsers[allowed][0].get(f"/trusts/991/{path}")
            shown["seen"] = page.text.partition('name="seen" value="')[2].partition('"')[0]
        for role, (browser, csrf) in browsers.items():
            if role == allowed or operation.right not in ROLES[role]:
                data = form | shown | {"csrf": csrf, "why": "a test"}
                response = await browser.post(f"/trusts/991/{path}", data=data, files=files)
                assert (response.status_code == 403) == (role != allowed), (name, role)
                if f"?{SEARCH_PARAMETER}=" in response.headers.get("location", ""):
                    await browser.get(response.headers["location"])
        if name in FORMS:
            entries = await site.list_audit_entries()
            added = [entry for entry in entries if entry not in before and not entry["deed"].startswith(VIEWS)]
            assert {entry["outcome"] for entry in added if entry["who"] != get_holder(allowed)} <= {"refused"}, name
            added = [entry for entry in added if entry["who"] == get_holder(allowed)]
            assert [(entry["who"], entry["credential"]) for entry in added] == [(get_holder(allowed), "sign-in")], name
            assert added[0]["deed"].startswith(operation.audit.action.partition("{")[0]), name
            before = entries


EXTRA_ARGUMENTS = {
    "people staff-list columns": ["--save"],
    "mappings add": ["--competence-id", "1"],
    **{f"completions {verb}": ["--reference", "1"] for verb in ("resend", "settle", "withdraw")},
    **{f"dead {verb}": ["letter-1"] for verb in ("assign", "hold", "link", "note", "plan", "replay", "undo")},
    **{f"reconciliation {verb}": ["1"] for verb in ("accept", "repair", "undo")},
}
"""What a command needs besides its required parameters."""
INPUT_FILES = {
    "mappings import": ("in.yaml", "mappings: [{competence_id: '1', certification: '1'}]"),
    "requirements import": ("in.yaml", "rules: []"),
    "reports import": ("in.csv", FIGURES),
    "accounts decide": ("in.csv", "Person ID,LMS ID,Decision\n1,,new\n"),
    "accounts merger import": ("in.csv", "Old person ID,New person ID\n1,2\n"),
}


def make_arguments(name, command, url, folder):
    """Return a command line with a value for each required parameter."""
    arguments = [*name.split(), "--trust", "991"]
    samples = {
        "month": "2026-01",
        "target": url,
        "step": "retention",
        "kind": "file-late",
        "other": "2",
        "letter": "letter-1",
        "set_": "last_name=Example",
    }
    for parameter in command.params:
        kind, value = parameter.type_descriptor.annotation, samples.get(parameter.name, "1")
        if parameter.name == "wait":  # nothing does the work here
            value = "0"
        elif not (parameter.required or parameter.name == "why"):
            continue
        elif isinstance(kind, EnumType) or get_origin(kind) is Literal:
            value = next(iter(get_args(kind) or kind))
        elif kind is datetime:
            value = "2099-01-01"
        elif kind is Path:
            value = folder / INPUT_FILES[name][0]
            value.write_text(INPUT_FILES[name][1], encoding="utf-8")
        arguments += [value] if parameter.param_type_name == "argument" else [parameter.opts[0], value]
    return [*arguments, *EXTRA_ARGUMENTS.get(name, ())]


async def test_a_command_needs_the_same_right_and_is_audited_under_the_tokens_name(site, tmp_path):
    roles = {command.name: choose_role(command.operation) for command in list_declared_commands()}
    roles |= {"completions recall undo": "approver"}
    actions = {
        name: command
        for name, command in list_commands().items()
        if {"target", "why"} <= {parameter.name for parameter in command.params}
    }
    # The commands for a failed record look it up before they act.
    await ConsoleRig.add_dead_letter(SimpleNamespace(site=site.bridge.components["console"]))
    async with listening(SimpleNamespace(app=site.apps["console"])) as address:

        async def run(name, role):
            arguments = make_arguments(name, actions[name], address.url, tmp_path)
            return await asyncio.to_thread(run_cli, *arguments, code=None, env={"ESRBRIDGE_API_TOKEN": get_token(role)})

        for name in actions:
            role = roles.get(name, "learning manager" if name.startswith(("mappings", "requirements")) else "operator")
            refused = await run(name, "viewer")
            assert (refused.exit_code, "HTTP 403" in refused.stderr) == (2, True), (name, refused.stderr)
            before = await site.list_audit_entries()
            result, entries = await run(name, role), await site.list_audit_entries()
            # The console's own steps, such as finishing a replay, have no credential.
            added = [(row["who"], row["credential"]) for row in entries if row not in before and row["credential"]]
            assert set(added) == {(get_holder(role), f"token:{get_holder(role)}")}, (name, result.stderr)
            assert len(added) == 1 or name.startswith("dead "), name  # these add an entry for each record
