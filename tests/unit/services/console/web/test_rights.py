"""The table of roles and rights."""

import ast
from pathlib import Path
from typing import get_args

import pytest
from pydantic import ValidationError

from services.console.web.access import rights
from services.console.web.access.demo import ACCOUNTS, DemoAccounts
from services.console.web.access.rights import (
    ROLES,
    SHARED_TOKEN_RIGHTS,
    Caller,
    OpenAccess,
    create_caller,
    resolve_grants,
)
from services.console.web.app import PAGES
from shared.catalogue import list_operations
from shared.config import BridgeConfig
from shared.config.console import ConsoleSettings, RoleName, SignIn, TokenGrant
from shared.contracts.rights import Right
from tests.support.trust_settings import build_trust_config

RIGHTS = {route: page.right for route, page in PAGES.items()}
API = {(operation.method, operation.path): operation.right for operation in list_operations()}


def test_role_table_matches_the_roles_in_the_settings() -> None:
    assert set(ROLES) == set(get_args(RoleName))


def test_viewer_can_only_view() -> None:
    assert ROLES["viewer"] == {Right.SEE, Right.REPORTS}


@pytest.mark.parametrize("role", [role for role in ROLES if role != "approver"])
def test_only_an_approver_approves(role: RoleName) -> None:
    assert Right.APPROVE in ROLES["approver"]
    assert Right.APPROVE not in ROLES[role]


def test_approvers_and_auditors_cannot_change_anything() -> None:
    for role in ("approver", "auditor"):
        assert not ROLES[role] & {Right.RESOLVE, Right.DISCARD, Right.REVEAL, Right.MATCH, Right.RELEASE, Right.DRAFT}


def test_the_token_that_services_share_never_approves() -> None:
    assert Right.APPROVE not in SHARED_TOKEN_RIGHTS


def test_write_routes_need_more_than_view_rights() -> None:
    # searches and paging use POST to keep staff numbers out of URLs
    searches = (
        "dead-letters",
        "completions",
        "completions/people/{person}",
        "matches",
        "reconciliation",
        "approvals/holds/{hold}/more",
    )
    read_only = {("POST", f"/trusts/{{vpd}}/{path}") for path in searches}
    for (method, path), right in {**API, **RIGHTS}.items():
        if method != "GET" and (method, path) not in read_only:
            assert right not in (Right.SEE, Right.SETTINGS), path


def test_only_sign_in_and_trust_independent_pages_are_public() -> None:
    public = {path for (_, path), right in RIGHTS.items() if right is OpenAccess.PUBLIC}
    assert public == {
        "/sign-in",
        "/sign-in/start",
        "/sign-in/callback",
        "/signed-out",
        "/accessibility",
    }
    assert not any("{vpd}" in path for (_, path), right in RIGHTS.items() if isinstance(right, OpenAccess))


def test_role_at_one_trust_gives_no_rights_at_another() -> None:
    caller = Caller("a", "A", {"991": frozenset({"operator"})})
    assert caller.may("991", Right.RESOLVE)
    assert not caller.rights("992")
    assert caller.trusts == ["991"]


def test_wildcard_grant_covers_only_served_trusts() -> None:
    roles_by_trust = resolve_grants([("*", ["viewer"]), ("991", ["operator"]), ("777", ["operator"])], ["991", "992"])
    assert roles_by_trust == {"991": {"viewer", "operator"}, "992": {"viewer"}}


def test_a_demonstration_has_an_account_for_each_role() -> None:
    accounts = DemoAccounts(BridgeConfig(trusts=(build_trust_config(vpd="991"),)))
    without_pages = {"warehouse", "warehouse with names"}
    assert {roles[0] for roles in ACCOUNTS.values() if len(roles) == 1} == set(ROLES) - without_pages
    caller = accounts.authenticate("viewer", accounts.password)
    assert caller is not None
    assert caller.rights("991") == {Right.SEE, Right.REPORTS}
    assert accounts.authenticate("viewer", "wrong") is None
    assert accounts.authenticate("nobody", accounts.password) is None


def test_local_accounts_are_made_by_the_demonstration_and_nowhere_else() -> None:
    root = Path(rights.__file__).parents[4]
    callers = [
        path.relative_to(root).as_posix()
        for package in ("services", "shared", "esrbridge")
        for path in (root / package).rglob("*.py")
        if "DemoAccounts" in path.read_text(encoding="utf-8")  # parsing every module takes seconds
        for node in ast.walk(ast.parse(path.read_text(encoding="utf-8")))
        if isinstance(node, ast.Call) and isinstance(node.func, ast.Name) and node.func.id == "DemoAccounts"
    ]
    assert callers == ["esrbridge/console.py"]


def sign_in(**overrides: str) -> SignIn:
    return SignIn(**{"issuer": "https://id.example", "client_id": "console"} | overrides)  # type: ignore[arg-type]


@pytest.mark.parametrize(
    "issuer",
    ["http://id.example", "https://user:x@id.example", "ftp://id.example", "id.example", "https://id.example?a"],
)
def test_insecure_or_malformed_issuer_is_refused(issuer: str) -> None:
    with pytest.raises(ValidationError):
        sign_in(issuer=issuer)


def test_loopback_issuer_may_use_http() -> None:
    assert sign_in(issuer="http://127.0.0.1:4000/").issuer == "http://127.0.0.1:4000/"


def test_a_sign_in_without_the_consoles_own_address_is_refused() -> None:
    with pytest.raises(ValidationError, match="address"):
        ConsoleSettings(sign_in=sign_in())


def manager_grant(*organisations: str) -> TokenGrant:
    return TokenGrant(trust="991", roles=("manager",), organisations=organisations)


def test_a_manager_has_the_organisations_of_all_their_grants() -> None:
    caller = create_caller("m", "M", [manager_grant("2"), manager_grant("1", "2")], ["991", "992"])
    assert caller.organisations_for("991", Right.TRAINING) == ("1", "2")
    assert caller.organisations_for("991", Right.SEE) == ()
    assert caller.organisations_for("992", Right.TRAINING) == ()


def test_a_trust_wide_role_lifts_the_limit_only_for_its_own_rights() -> None:
    caller = create_caller("m", "M", [manager_grant("1"), TokenGrant(trust="*", roles=("viewer",))], ["991"])
    assert caller.organisations_for("991", Right.REPORTS) is None
    assert caller.organisations_for("991", Right.TRAINING) == ("1",)


def test_a_manager_of_no_organisation_has_no_rights() -> None:
    assert not Caller("m", "M", {"991": frozenset({"manager"})}).rights("991")


@pytest.mark.parametrize(
    ("grant", "message"),
    [
        ({"roles": ["manager"]}, "needs 'organisations'"),
        ({"roles": ["manager", "help desk"], "organisations": ["1"]}, "separate grant"),
        ({"roles": ["manager"], "organisations": ["1"], "trust": "*"}, "one trust"),
        ({"roles": ["manager"], "organisations": ["Ward 7"]}, "not its name"),
        ({"roles": ["manager"], "organisations": [""]}, "not its name"),
    ],
)
def test_a_grant_whose_limit_would_not_hold_is_refused(grant: dict[str, object], message: str) -> None:
    with pytest.raises(ValidationError, match=message):
        ConsoleSettings.model_validate({"grants": [{"group": "g", "trust": "991"} | grant]})
