"""Authorises API requests. Machine tokens have the same rights model as users of the pages."""

from collections.abc import AsyncIterator, Sequence
from dataclasses import dataclass
from typing import Final

from fastapi import HTTPException, Request

from services.console.web.access.rights import BRIDGE_TOKEN_ROLES, ROLES, Caller, create_caller
from shared.common.credentials import SHARED_TOKEN, use_credential
from shared.config.console import ConsoleSettings
from shared.contracts.rights import Right
from shared.errors import ConfigurationError
from shared.formats.parsing.secrets import read_secret
from shared.platform.service.authentication import (
    Bearer,
    Guard,
    create_unauthorized_error,
    get_operation,
    is_same_token,
)

_BRIDGE_RIGHTS: Final = frozenset(right for role in BRIDGE_TOKEN_ROLES for right in ROLES[role])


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


def api_guard(bridge_token: str, clients: Sequence[ApiClient]) -> Guard:
    """Return the authorisation dependency for every API route.

    ``bridge_token`` is shared by the services. Its holder can claim to act for anyone, so it is limited to
    ``BRIDGE_TOKEN_ROLES``. A client with its own token acts under its own name.
    """

    async def check(request: Request, bearer: Bearer) -> AsyncIterator[None]:
        """Deny by default: reject a missing token, a missing right or an unlisted route."""
        token = bearer.credentials if bearer is not None else ""
        caller = next((client.caller for client in clients if is_same_token(token, client.token)), None)
        if caller is None and not is_same_token(token, bridge_token):
            raise create_unauthorized_error()
        operation = get_operation(request)
        right = operation.right if operation else None
        if not _is_authorised(right, caller, str(request.path_params.get("vpd", ""))):
            raise HTTPException(403, "this token does not have permission for this request")
        if caller is not None and request.method != "GET":
            await _require_own_name(request, caller)
        with use_credential(SHARED_TOKEN if caller is None else f"token:{caller.who}"):
            yield

    return check


def _is_authorised(right: Right | None, caller: Caller | None, vpd: str) -> bool:
    if right is None:
        return False
    return right in _BRIDGE_RIGHTS if caller is None else caller.may(vpd, right)


async def _require_own_name(request: Request, caller: Caller) -> None:
    try:
        body = await request.json()
    except ValueError:
        return  # the route reports the invalid body
    if isinstance(body, dict) and body.get("who", caller.who) != caller.who:
        raise HTTPException(403, f"this token can only act as {caller.who}")
