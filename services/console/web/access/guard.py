"""Authorises API requests by the rights that their operations declare. Tokens have the same roles as pages' users."""

from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass
from functools import partial
from typing import Final

from fastapi import HTTPException, Request
from sqlalchemy.ext.asyncio import AsyncEngine

from services.console.api_caller import use_rights
from services.console.web.access.oidc import read_client_secret
from services.console.web.access.rights import ROLES, SHARED_TOKEN_RIGHTS, Caller, create_caller, grants_right
from shared.audit.entry import Entry
from shared.audit.trail import record
from shared.common.credentials import CONSOLE_TOKEN, SHARED_TOKEN, use_credential
from shared.config.console import EVERY_TRUST, ConsoleSettings, ServiceToken, TokenGrant
from shared.config.secret_file import MIN_TOKEN_CHARACTERS
from shared.contracts.administration.console import (
    ACKNOWLEDGE_ISSUE,
    GET_ALL_ATTENTION,
    GET_ATTENTION,
    GET_CALLER,
    UNACKNOWLEDGE_ISSUE,
)
from shared.contracts.operation import AnyOperation
from shared.contracts.personal import use_counts_only
from shared.contracts.reporting.board import LIST_MONTH_ENDS
from shared.contracts.rights import Right
from shared.errors import ConfigurationError
from shared.formats.parsing.secrets import read_secret
from shared.platform.service.authentication import (
    Bearer,
    Guard,
    create_shared_token_error,
    create_unauthorized_error,
    get_operation,
    is_same_token,
    is_shared_token,
)
from shared.platform.service.person_fields import allow_names
from shared.platform.service.routing import supply_fields
from shared.settings.service_faults import ServiceFault

_FALSE: Final = ("false", "0", "no", "off", "n", "f")
_SAME_FOR_ALL_ORGANISATIONS: Final = (LIST_MONTH_ENDS,)
"""Operations that a manager may call although they have no ``within``."""
_ALSO_FOR_UNSERVED_TRUSTS: Final = (GET_ATTENTION, GET_CALLER, ACKNOWLEDGE_ISSUE, UNACKNOWLEDGE_ISSUE)
"""A trust that was removed or paused still has an issue, which someone must be able to see and acknowledge."""
_FILTERED_BY_TRUST: Final = (GET_ALL_ATTENTION,)
"""Operations without a VPD whose handlers leave out the trusts that the caller may not see."""
_INSTALLATION: Final = ""

_NO_ROLE: Final = (
    "this token has no role at this trust, or the bridge does not serve the trust. A new trust is not served while "
    "its settings are invalid, which `esrbridge check` shows"
)
"""One text for both cases, so that a token cannot find out which trusts exist."""


@dataclass(frozen=True, slots=True)
class ApiClient:
    """An API client with its own token."""

    token: str
    caller: Caller
    grants: Sequence[TokenGrant] = ()

    def get_caller(self, operation: AnyOperation, vpd: str) -> Caller:
        """Return the token's holder, with the roles that count for this request."""
        if operation in _ALSO_FOR_UNSERVED_TRUSTS:
            return create_caller(self.caller.who, self.caller.name, self.grants, [vpd])
        return self.caller


def load_api_clients(settings: ConsoleSettings, served: Sequence[str]) -> list[ApiClient]:
    """Return the API clients whose tokens are usable. ``find_access_faults`` reports the others."""
    clients = []
    for entry in settings.tokens:
        with suppress(ConfigurationError):
            caller = create_caller(entry.name, entry.name, entry.grants, served)
            clients.append(ApiClient(_read_token(entry), caller, entry.grants))
    return clients


def find_access_faults(settings: ConsoleSettings) -> list[ServiceFault]:
    """Return a fault for an unreadable client secret, and for an unusable token at each trust that it serves."""
    faults = []
    try:
        read_client_secret(settings)
    except ConfigurationError as error:
        faults.append(ServiceFault(EVERY_TRUST, error.sentence))
    for entry in settings.tokens:
        try:
            _read_token(entry)
        except ConfigurationError as error:
            text = f"'console.tokens': the token '{entry.name}' is refused: {error.sentence}"
            faults += [ServiceFault(grant.trust, text) for grant in entry.grants]
    return faults


def _read_token(entry: ServiceToken) -> str:
    token = read_secret(entry.token_file)
    if len(token) < MIN_TOKEN_CHARACTERS:
        raise ConfigurationError(f"the token in {entry.token_file} must be at least {MIN_TOKEN_CHARACTERS} characters")
    return token


def api_guard(bridge_token: str, clients: Sequence[ApiClient], engine: AsyncEngine) -> Guard:
    """Return the authorisation dependency for every API route.

    ``bridge_token`` is shared by the services. Its holder can claim to act for anyone, so it is limited to
    ``SHARED_TOKEN_RIGHTS``, and makes no decision. A client with its own token acts under its own name.
    """

    async def check(request: Request, bearer: Bearer) -> AsyncIterator[None]:
        """Deny by default: reject a missing token, a missing right or an undeclared route."""
        token = bearer.credentials if bearer is not None else ""
        client = next((client for client in clients if is_same_token(token, client.token)), None)
        if client is None and not is_shared_token(token, bridge_token):
            raise create_unauthorized_error()
        operation = get_operation(request)
        if operation is None:
            raise _create_forbidden_error(Right.INTERNAL)
        vpd = str(request.path_params.get("vpd", ""))
        caller = client.get_caller(operation, vpd) if client else None
        fields = await _read_fields(request, operation)
        rights = _list_rights(operation, fields)
        supplied: dict[str, str] = {}
        for right in rights:
            if client is not None and not vpd:
                supplied |= _check_without_trust(client, right, operation)
            elif caller is not None:
                async with _record_refusal(engine, caller, vpd, operation):
                    supplied |= _check_caller(caller, vpd, right, operation, fields)
            elif right not in SHARED_TOKEN_RIGHTS:
                raise _create_forbidden_error(right)
        if caller is None and operation.is_decision:
            raise create_shared_token_error()
        credential = SHARED_TOKEN if caller is None else CONSOLE_TOKEN + caller.who
        token_rights = partial(grants_right, client.grants) if client else None
        is_counts_only = caller is not None and not any(caller.sees_people(vpd, right) for right in rights)
        sees_names = caller is None or caller.organisations_for(vpd, Right.TRAINING) is None or "within" in supplied
        with (
            use_credential(credential),
            use_rights(token_rights),
            supply_fields(operation, supplied),
            use_counts_only(is_counts_only),
            allow_names(is_allowed=sees_names),
        ):
            yield

    return check


@asynccontextmanager
async def _record_refusal(
    engine: AsyncEngine, caller: Caller, vpd: str, operation: AnyOperation
) -> AsyncIterator[None]:
    """Record an audited operation that is refused to one of the trust's own tokens. Its fields are not validated."""
    try:
        yield
    except HTTPException:
        if operation.audit and vpd in caller.roles:
            action = operation.audit.action.partition("{")[0].rstrip(": (")
            with use_credential(CONSOLE_TOKEN + caller.who):
                async with engine.begin() as connection:
                    await record(connection, Entry(vpd=vpd, who=caller.who, action=action, outcome="refused"))
        raise


def _check_without_trust(client: ApiClient, right: Right, operation: AnyOperation) -> dict[str, str]:
    """Raise 403 unless the client may make a request that names no trust. Return the fields that identify it."""
    if operation in _FILTERED_BY_TRUST:
        if not any(grants_right(client.grants, grant.trust, right) for grant in client.grants):
            raise _create_forbidden_error(right, "at some trust")
    elif not grants_right(client.grants, _INSTALLATION, right):
        raise _create_forbidden_error(right, f"for the trust '{EVERY_TRUST}'")
    # A command asks for its token's name at a trust, so here it cannot know it.
    return {"who": client.caller.who} if "who" in operation.fields else {}


def _list_rights(operation: AnyOperation, fields: Mapping[str, object]) -> list[Right]:
    """Return the rights that a request needs."""
    rights = [operation.right]
    if "reveal" in operation.fields and str(fields.get("reveal", False)).lower() not in _FALSE:
        rights.append(operation.reveal_right)
    if fields.get("staff"):  # a masked row that was found by someone's number says whose it is
        rights.append(Right.PERSON)
    return rights


def _check_caller(
    caller: Caller, vpd: str, right: Right, operation: AnyOperation, fields: Mapping[str, object]
) -> dict[str, str]:
    """Raise 403 unless the caller may make the request. Return the fields that limit it to what they may see."""
    if vpd not in caller.roles:
        raise HTTPException(403, _NO_ROLE)
    if not caller.may(vpd, right):
        raise _create_forbidden_error(right)
    if operation.method != "GET" and fields.get("who", caller.who) != caller.who:
        raise HTTPException(403, f"this token can only act as {caller.who}")
    organisations = caller.organisations_for(vpd, right)
    if organisations is None or operation in _SAME_FOR_ALL_ORGANISATIONS:
        return {}
    if "within" not in operation.fields:
        raise _create_forbidden_error(right)
    granted = ",".join(organisations)
    within = str(fields.get("within") or granted)
    if not set(within.split(",")) <= set(organisations):
        raise HTTPException(403, f"this token sees only some organisations. Leave out 'within', or use {granted}")
    return {"within": within}


async def _read_fields(request: Request, operation: AnyOperation) -> Mapping[str, object]:
    """Return the request's fields, from where its handler will read them. They have not been validated yet."""
    if operation.method == "GET" or operation.has_raw_body:
        return request.query_params
    try:
        body = await request.json()
    except ValueError:
        return {}  # the route reports the invalid body
    return body if isinstance(body, dict) else {}


def _create_forbidden_error(right: Right, where: str = "at this trust") -> HTTPException:
    roles = " or ".join(role for role, granted in ROLES.items() if right in granted)
    needed = f". It needs the role {roles} {where}" if roles else ""
    return HTTPException(403, f"this token does not have permission for this request{needed}")
