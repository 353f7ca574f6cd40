"""Authorises API requests. Machine tokens have the same rights model as users of the pages."""

from collections.abc import AsyncIterator, Sequence
from dataclasses import dataclass
from typing import Final

from fastapi import HTTPException, Request

from services.console.web.access.rights import API, BRIDGE_TOKEN_ROLES, ROLES, Caller, Right, granted
from shared.config.console import ConsoleSettings
from shared.errors import ConfigurationError
from shared.saved.secrets import read_secret
from shared.service.authentication import Bearer, Guard, create_unauthorized_error, get_route, is_same_token
from shared.service.credentials import SHARED_TOKEN, use_credential

_BRIDGE_RIGHTS: Final = frozenset(right for role in BRIDGE_TOKEN_ROLES for right in ROLES[role])


@dataclass(frozen=True, slots=True)
class Machine:
    """An API client with its own token."""

    token: str
    caller: Caller


def machines(settings: ConsoleSettings, served: Sequence[str]) -> list[Machine]:
    """Return the configured API clients. Raises ConfigurationError if a token is unreadable or too short."""
    found = []
    for one in settings.tokens:
        try:
            token = read_secret(one.token_file)
        except ConfigurationError as error:
            raise ConfigurationError(f"'console.tokens': {error.sentence}") from None
        if len(token) < 20:
            raise ConfigurationError(f"'console.tokens': {one.token_file} holds fewer than 20 characters")
        roles = granted([(grant.trust, grant.roles) for grant in one.grants], served)
        found.append(Machine(token, Caller(one.name, one.name, roles)))
    return found


def api_guard(bridge_token: str, known: Sequence[Machine]) -> Guard:
    """Return the authorisation dependency for every API route.

    ``bridge_token`` is shared by the services. Its holder can claim to act for anyone, so it is limited to
    ``BRIDGE_TOKEN_ROLES``. A client with its own token acts under its own name.
    """

    async def check(request: Request, given: Bearer) -> AsyncIterator[None]:
        """Deny by default: reject a missing token, a missing right or an unlisted route."""
        token = given.credentials if given is not None else ""
        caller = next((one.caller for one in known if is_same_token(token, one.token)), None)
        if caller is None and not is_same_token(token, bridge_token):
            raise create_unauthorized_error()
        right = API.get(get_route(request))
        if not _entitled(right, caller, str(request.path_params.get("vpd", ""))):
            raise HTTPException(403, "this token is not entitled to that")
        if caller is not None and request.method != "GET":
            await _in_own_name(request, caller)
        with use_credential(SHARED_TOKEN if caller is None else f"token:{caller.who}"):
            yield

    return check


def _entitled(right: Right | None, caller: Caller | None, vpd: str) -> bool:
    if right is None:
        return False
    return right in _BRIDGE_RIGHTS if caller is None else caller.may(vpd, right)


async def _in_own_name(request: Request, caller: Caller) -> None:
    try:
        said = await request.json()
    except ValueError:
        return  # the route reports the invalid body
    if isinstance(said, dict) and said.get("who", caller.who) != caller.who:
        raise HTTPException(403, f"this token acts as {caller.who} and as nobody else")
