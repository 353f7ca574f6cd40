"""Tests the mail server and the identity provider, and gathers the other services' tests of their connections."""

import asyncio
from functools import cache, partial

from fastapi import APIRouter, Depends
from sqlalchemy.ext.asyncio import AsyncEngine

from services.console.notifications.channels.login_backoff import LoginBackoff
from services.console.notifications.channels.mail import Mailer
from services.console.peers import SERVICES
from services.console.web.access.oidc import create_identity_provider
from shared.common.clock import SystemClock
from shared.config import BridgeConfig
from shared.config.notifications import MailServer
from shared.contracts.administration import connections as contract
from shared.contracts.administration.connections import ConnectionCheck
from shared.network.service_client import ServiceClient, ServiceError
from shared.platform.connection_checks import Probe, get_served_trust, report_failure, report_warning, run_probes
from shared.platform.service.database_check import SECTION, check_database
from shared.platform.service.routing import Vpd, handle, reject_nul_characters


async def check_connections(config: BridgeConfig) -> list[ConnectionCheck]:
    """Test the connections that all trusts share. No message is sent."""
    probes: dict[str, Probe] = {}
    if config.console.mail:
        probes["console.mail"] = partial(_check_mail, config.console.mail)
    if config.console.sign_in:
        probes["console.sign_in"] = partial(_check_identity_provider, config)
    return await run_probes(probes)


@cache
def _get_login_backoff(_: MailServer) -> LoginBackoff:
    """``doctor`` asks once for each trust, which must not try a wrong password as many times."""
    return LoginBackoff(SystemClock(), first_seconds=60, max_seconds=300)


async def _check_mail(server: MailServer) -> str | list[ConnectionCheck]:
    if failure := await Mailer(server, _get_login_backoff(server)).check():
        remedy = "Check 'host', 'port', 'security' and the login, and that this machine may reach the server."
        return [report_failure("console.mail", failure.code, failure.reason, remedy)]
    return f"{server.host}:{server.port} accepts the connection and the sender"


async def _check_identity_provider(config: BridgeConfig) -> str:
    provider = create_identity_provider(config)
    if not provider:
        return ""
    return f"{await provider.check()}: found its keys. Only a sign-in tests the client's secret"


async def check_all_connections(config: BridgeConfig, client: ServiceClient, vpd: str) -> list[ConnectionCheck]:
    """Test every connection of a trust, each from the service that uses it."""

    async def ask(service: str) -> list[ConnectionCheck]:
        try:
            return await client.call(contract.CHECK_CONNECTIONS.on(service).at(vpd))
        except ServiceError:
            remedy = "Check that the service is running, and is of this release."
            detail = f"{service} did not respond, so its connections were not tested"
            return [report_failure(f"console.services.{service}", "SERVICE_UNAVAILABLE", detail, remedy)]

    results = await asyncio.gather(*map(ask, contract.CONNECTED_SERVICES), check_connections(config))
    return [check for checks in results for check in checks]


async def _check_databases(engine: AsyncEngine, client: ServiceClient) -> list[ConnectionCheck]:
    async def ask(service: str) -> ConnectionCheck:
        try:
            return await client.call(contract.CHECK_DATABASE.on(service))
        except ServiceError:
            remedy = "Check that the service is running, and is of this release. Its log says why it did not start."
            return report_warning(f"{SECTION}.{service}", f"{service} did not respond, so it was not tested", remedy)

    return await asyncio.gather(*map(ask, SERVICES), check_database(engine, "console"))


def make_all_connections_router(config: BridgeConfig, client: ServiceClient, engine: AsyncEngine | None) -> APIRouter:
    """Return the route. ``engine`` is None in a folder, whose own database needs no test."""
    router = APIRouter(tags=["connections"], dependencies=[Depends(reject_nul_characters)])

    @handle(router, contract.CHECK_ALL_CONNECTIONS, name="check_all_connections")
    async def check_trust(vpd: Vpd) -> list[ConnectionCheck]:
        """Test every connection of the trust, each from the service that uses it. Nothing is changed."""
        get_served_trust(config, vpd)
        checks = await check_all_connections(config, client, vpd)
        if engine is not None:
            checks += await _check_databases(engine, client)
        return checks

    return router
