"""Every action needs the right that it declares and leaves one audit entry, whichever way it is requested."""

import pytest

from services.console.web.access.rights import ROLES, SHARED_TOKEN_RIGHTS
from shared.contracts import accounts, compliance, ingest, plan
from shared.contracts.rights import Right
from tests.service.console.guarded_bridge import (
    RELAY_KEY,
    SHARED,
    WARD,
    get_holder,
    get_token,
    open_guarded_bridge,
    send,
)
from tests.support.responses import OPERATIONS

OFFERED = {
    name: operation
    for name, operation in OPERATIONS.items()
    if operation.right is not Right.INTERNAL and operation.service and "{vpd}" in operation.path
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
    async with open_guarded_bridge(tmp_path, shared_token_may_decide=False) as guarded:
        yield guarded


def test_every_audited_action_is_open_to_some_role():
    internal = {name for name, operation in OPERATIONS.items() if operation.audit and operation.right is Right.INTERNAL}
    # The console calls these on behalf of an operation of its own.
    assert internal == {"common.GET_PERSONAL_DATA", "starters.LIST_OTHER_STARTS", "starters.BUILD_REPORT"}
    assert all(choose_role(operation) for operation in OFFERED.values())


async def test_a_token_reaches_what_its_role_allows_at_its_own_trust(site):
    for role in TRUST_WIDE_ROLES:
        client = site.connect(get_token(role))
        for name, operation in OFFERED.items():
            if not list_rights(operation) <= ROLES[role]:
                assert (await send(client, operation, get_holder(role))).status_code == 403, (role, name)
            elif role == choose_role(operation):
                response = await send(client, operation, get_holder(role))
                assert response.status_code in (operation.status, 404, 409), (name, response.text)
                assert "text/html" not in response.headers["content-type"], name
                assert (await send(client, operation, get_holder(role), "992")).status_code == 403, name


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
    assert (await send(viewer, accounts.LIST_MATCHES, "", reveal=False)).status_code == 200
    for reveal in ("1", "YES", "on", "t", ["false", "true"]):
        assert (await send(viewer, accounts.LIST_MATCHES, "", reveal=reveal)).status_code == 403


async def test_a_managers_token_sees_only_their_organisations(site):
    manager = site.connect(get_token("manager"))
    for within, status in ((WARD, 200), ("", 403), (f"{WARD},1", 403), ([WARD, ""], 403)):
        assert (await send(manager, compliance.LIST_PEOPLE, "", within=within)).status_code == status
    for name, operation in OFFERED.items():
        assert (await send(manager, operation, "manager")).status_code == 403, name


async def test_the_shared_token_decides_nothing_even_if_it_claims_to_be_the_console(site):
    claims = {"Esrbridge-Via": "console", "Esrbridge-Relay-Key": RELAY_KEY.upper()}
    for name, operation in DECISIONS.items():
        for service in {"console", operation.service}:
            assert (await send(site.connect(SHARED, service, **claims), operation, "anna")).status_code == 403, name
    assert await site.list_audit_entries() == []
    assert (await send(site.connect(SHARED), ingest.REQUEST_FULL_FILE, "anna")).is_success
    assert (await send(site.connect(SHARED, "outbound"), plan.GET_PLAN_STATUS, "anna")).is_success


async def test_without_the_setting_the_shared_token_decides_as_before(tmp_path):
    async with open_guarded_bridge(tmp_path) as site:
        for name, operation in DECISIONS.items():
            response = await send(site.connect(SHARED, operation.service), operation, "anna")
            is_refused = operation.service == "console" and operation.right not in SHARED_TOKEN_RIGHTS
            assert (response.status_code == 403) == is_refused, name
        assert {entry["credential"] for entry in await site.list_audit_entries()} == {"shared-token"}
