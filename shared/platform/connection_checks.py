"""Runs tests of connections, and turns each failure into a result with a remedy."""

import asyncio
from collections.abc import Awaitable, Callable, Mapping, Sequence
from typing import Final

from fastapi import APIRouter, HTTPException

from shared import errors
from shared.config import BridgeConfig, TrustConfig
from shared.contracts.administration import connections as contract
from shared.contracts.administration.connections import ConnectionCheck
from shared.network.tls import UNTRUSTED_FINDING
from shared.platform.service.routing import Vpd, handle

TIMEOUT_SECONDS: Final = 90.0
"""The limit for one connection. Each of its steps has a shorter timeout of its own."""

LMS_REMEDY: Final = (
    "Correct this in the settings or secret under 'lms', or in the LMS. docs/reference/lms-codes.md lists the code."
)
_REACH: Final = (
    "Check that the address is the right server's, with the right port and use of TLS, and that the firewall or proxy "
    "lets this machine reach it."
)
_REMEDIES: Final[Sequence[tuple[type[errors.BridgeError], str]]] = (
    (errors.ConfigurationError, "Correct this setting, or save the secret in its file. `esrbridge check` has details."),
    (errors.TransportUntrustedError, "Confirm the server's key or certificate with its owner, and update the setting."),
    (errors.TransportRefusedError, "Check the user and the key or password. More attempts may lock the account."),
    (errors.TransportFolderError, "Check 'collect_from' and 'deliver_to', and that this user may use those folders."),
    (errors.LmsMisconfiguredError, LMS_REMEDY),
    (errors.LmsBusyError, "The LMS is limiting requests. Try again in a few minutes."),
    (errors.DirectoryUnavailableError, f"Check 'bind', its password and 'base'. {_REACH}"),
)  # fmt: skip
_UNTRUSTED: Final = "Add the certificate's authority to the trust store; see docs/reference/access.md."

Probe = Callable[[], Awaitable[str | Sequence[ConnectionCheck]]]
"""Tests a connection. It returns what it found or its own results, and raises BridgeError on a failure."""


def report_success(name: str, detail: str) -> ConnectionCheck:
    """Return the result of a connection that works."""
    return ConnectionCheck(name=name, status="ok", detail=detail, code="", remedy="")


def report_warning(name: str, detail: str, remedy: str) -> ConnectionCheck:
    """Return the result of a connection that works, with a limit."""
    return ConnectionCheck(name=name, status="warning", detail=detail, code="", remedy=remedy)


def report_failure(name: str, code: str, detail: str, remedy: str) -> ConnectionCheck:
    """Return the result of a connection that does not work."""
    return ConnectionCheck(name=name, status="failed", detail=detail, code=code, remedy=remedy)


async def run_probes(probes: Mapping[str, Probe]) -> list[ConnectionCheck]:
    """Run the probes side by side, and return their results in order."""
    results = await asyncio.gather(*(_run_probe(name, probe) for name, probe in probes.items()))
    return [check for checks in results for check in checks]


async def _run_probe(name: str, probe: Probe) -> Sequence[ConnectionCheck]:
    try:
        async with asyncio.timeout(TIMEOUT_SECONDS):
            result = await probe()
    except TimeoutError:
        return [report_failure(name, "TIMEOUT", f"no response within {TIMEOUT_SECONDS:.0f} seconds", _REACH)]
    except errors.BridgeError as error:
        finding = getattr(error, "finding", "")
        remedy = next((text for kind, text in _REMEDIES if isinstance(error, kind)), _REACH)
        code = error.code if finding in ("", "configuration") else finding
        return [report_failure(name, code, error.sentence, _UNTRUSTED if finding == UNTRUSTED_FINDING else remedy)]
    return [report_success(name, result)] if isinstance(result, str) else result


def get_served_trust(config: BridgeConfig, vpd: str) -> TrustConfig:
    """Return a trust's settings. Raises HTTPException if it is not served."""
    if (trust := config.trust(vpd)) is None:
        raise HTTPException(404, f"trust {vpd} is not served")
    return trust


def make_connections_router(
    config: BridgeConfig, check: Callable[[TrustConfig], Awaitable[list[ConnectionCheck]]]
) -> APIRouter:
    """Return the route that tests one service's connections."""
    router = APIRouter(tags=["connections"])

    @handle(router, contract.CHECK_CONNECTIONS)
    async def check_connections(vpd: Vpd) -> list[ConnectionCheck]:
        """Test the connections that this service uses for the trust. Nothing is changed."""
        return await check(get_served_trust(config, vpd))

    return router
