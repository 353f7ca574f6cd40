"""Authenticates API calls. The shared token allows every route but decisions."""

import secrets
from collections.abc import AsyncIterator, Callable, Collection
from typing import Annotated

from fastapi import Depends, HTTPException, Request
from fastapi.security import HTTPAuthorizationCredentials, HTTPBearer

from shared.common.credentials import (
    RELAY_KEY_HEADER,
    SHARED_TOKEN,
    Actor,
    list_shared_tokens,
    read_relay_headers,
    use_actor,
)
from shared.config import BridgeConfig
from shared.config.secret_file import Sender, read_sender_tokens
from shared.contracts.operation import AnyOperation
from shared.settings.service_faults import ServiceFault

Bearer = Annotated[HTTPAuthorizationCredentials | None, Depends(HTTPBearer(auto_error=False))]
Guard = Callable[[Request, HTTPAuthorizationCredentials | None], AsyncIterator[None]]
"""A FastAPI dependency that either rejects a request or sets its credential while it is handled."""


def create_token_guard(
    shared_token: str, relay_key: str, config: BridgeConfig, sender_routes: Collection[tuple[str, str]]
) -> Guard:
    """Return the guard of a service's API. It denies by default: without a configured token all requests are rejected.

    A sender token that cannot be used is left out, so that one trust's mistake does not stop the others.
    """
    listed = _list_senders(config) if sender_routes else []
    senders, _ = read_sender_tokens(listed, shared_token)

    async def guard(request: Request, bearer: Bearer) -> AsyncIterator[None]:
        token = bearer.credentials if bearer is not None else ""
        if is_shared_token(token, shared_token):
            request.state.is_relayed = is_same_token(request.headers.get(RELAY_KEY_HEADER, ""), relay_key)
            actor = read_relay_headers(request.headers) if is_relayed(request) else Actor(SHARED_TOKEN)
            operation = get_operation(request)
            if operation and operation.is_decision and not actor.is_verified:
                raise create_shared_token_error()
        else:
            owner = next((owner for known, owner in senders.items() if is_same_token(token, known)), None)
            if owner is None:
                raise create_unauthorized_error()
            vpd, sender = owner
            if get_route(request) not in sender_routes or request.path_params.get("vpd") != vpd:
                raise HTTPException(
                    403, f"this token can only be used for the completions, non-staff lists and receipts of trust {vpd}"
                )
            actor = Actor(f"sender:{sender.name}")
        with use_actor(actor):
            yield

    return guard


def is_relayed(request: Request) -> bool:
    """Return whether another service has sent a request, and can be believed about who asked for it."""
    return getattr(request.state, "is_relayed", False)


def find_sender_faults(config: BridgeConfig, shared_token: str) -> list[ServiceFault]:
    """Return a fault for each sender token that the guard leaves out."""
    _, problems = read_sender_tokens(_list_senders(config), shared_token)
    return [
        ServiceFault(vpd, f"'senders': the token '{sender.name}' is refused: {problem}")
        for vpd, sender, problem in problems
    ]


def _list_senders(config: BridgeConfig) -> list[tuple[str, Sender]]:
    return [(trust.vpd, sender) for trust in config.trusts for sender in trust.senders]


def get_route(request: Request) -> tuple[str, str]:
    """Return the method and the path template of the route that a request has matched."""
    return request.method, getattr(request.scope.get("route"), "path", "")


def get_operation(request: Request) -> AnyOperation | None:
    """Return the operation that declares the route that a request has matched."""
    return getattr(request.scope.get("endpoint"), "operation", None)


def is_same_token(presented: str, expected: str) -> bool:
    """Compare tokens in constant time. An empty token never matches."""
    return bool(expected) and secrets.compare_digest(presented.encode(), expected.encode())


def is_shared_token(presented: str, configured: str) -> bool:
    """Return whether a token is the shared one or, during a rotation, either of them."""
    return any(is_same_token(presented, token) for token in list_shared_tokens(configured))


def create_unauthorized_error() -> HTTPException:
    """Create the 401 error for a missing or unknown token."""
    return HTTPException(401, "a valid bearer token is required", headers={"WWW-Authenticate": "Bearer"})


def create_shared_token_error() -> HTTPException:
    """Create the 403 error for a decision that comes with the shared token."""
    return HTTPException(
        403, "the shared token cannot make decisions here. Use your own token and the console's address, or its pages"
    )
