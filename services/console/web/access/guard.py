"""Authorises API requests by the rights that their operations declare. Tokens have the same roles as pages' users."""

from collections.abc import AsyncIterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Final

from fastapi import HTTPException, Request

from services.console.web.access.rights import ROLES, SHARED_TOKEN_RIGHTS, Caller, create_caller
from shared.common.credentials import CONSOLE_TOKEN, SHARED_TOKEN, use_credential
from shared.config.console import ConsoleSettings
from shared.contracts.operation import AnyOperation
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
)

_FALSE: Final = ("false", "0", "no", "off", "n", "f")


@dataclass(frozen=True, slots=True)
class ApiClient:
    """An API client with its own token."""

    token: str
    caller: Caller


def load_api_clients(settings: ConsoleSettings, served: Sequence[str]) -> list[ApiClient]:
    """Return the configured API clients. Raises ConfigurationError if a token is unreadable or too short."""
    clients = []
    for token_settings in settings.tokens:
        try:
            token = read_secret(token_settings.token_file)
        except ConfigurationError as error:
            raise ConfigurationError(f"'console.tokens': {error.sentence}") from None
        if len(token) < 20:
            raise ConfigurationError(
                f"'console.tokens': the token in {token_settings.token_file} must be at least 20 characters"
            )
        caller = create_caller(token_settings.name, token_settings.name, token_settings.grants, served)
        clients.append(ApiClient(token, caller))
    return clients


def api_guard(bridge_token: str, clients: Sequence[ApiClient], *, shared_token_may_decide: bool = True) -> Guard:
    """Return the authorisation dependency for every API route.

    ``bridge_token`` is shared by the services. Its holder can claim to act for anyone, so it is limited to
    ``SHARED_TOKEN_RIGHTS``. A client with its own token acts under its own name.
    """

    async def check(request: Request, bearer: Bearer) -> AsyncIterator[None]:
        """Deny by default: reject a missing token, a missing right or an undeclared route."""
        token = bearer.credentials if bearer is not None else ""
        caller = next((client.caller for client in clients if is_same_token(token, client.token)), None)
        if caller is None and not is_same_token(token, bridge_token):
            raise create_unauthorized_error()
        if (operation := get_operation(request)) is None:
            raise _create_forbidden_error(Right.INTERNAL)
        fields = await _read_fields(request, operation)
        rights = [operation.right]
        if "reveal" in operation.fields and str(fields.get("reveal", False)).lower() not in _FALSE:
            rights.append(operation.reveal_right)
        for right in rights:
            if caller is not None:
                _check_caller(caller, str(request.path_params.get("vpd", "")), right, operation, fields)
            elif right not in SHARED_TOKEN_RIGHTS:
                raise _create_forbidden_error(right)
        if caller is None and operation.is_decision and not shared_token_may_decide:
            raise create_shared_token_error()
        with use_credential(SHARED_TOKEN if caller is None else CONSOLE_TOKEN + caller.who):
            yield

    return check


def _check_caller(
    caller: Caller, vpd: str, right: Right, operation: AnyOperation, fields: Mapping[str, object]
) -> None:
    organisations = caller.organisations_for(vpd, right)
    if organisations is not None:
        if not organisations or "within" not in operation.fields:
            raise _create_forbidden_error(right)
        # An empty filter means the whole trust, and fails this test.
        if not {*str(fields.get("within", "")).split(",")} <= {*organisations}:
            raise HTTPException(403, f"this token sees only some organisations. Set within={','.join(organisations)}")
    if operation.method != "GET" and fields.get("who", caller.who) != caller.who:
        raise HTTPException(403, f"this token can only act as {caller.who}")


async def _read_fields(request: Request, operation: AnyOperation) -> Mapping[str, object]:
    """Return the request's fields, from where its handler will read them. They have not been validated yet."""
    if operation.method == "GET" or operation.has_raw_body:
        return request.query_params
    try:
        body = await request.json()
    except ValueError:
        return {}  # the route reports the invalid body
    return body if isinstance(body, dict) else {}


def _create_forbidden_error(right: Right) -> HTTPException:
    roles = " or ".join(role for role, granted in ROLES.items() if right in granted)
    needed = f". It needs the role {roles} at this trust" if roles else ""
    return HTTPException(403, f"this token does not have permission for this request{needed}")
