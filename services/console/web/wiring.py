"""Assembles the web console from its dependencies."""

from starlette.types import ASGIApp

from services.console.peers import create_peer_client
from services.console.web.access.demo import DemoAccounts
from services.console.web.access.guard import api_guard, machines
from services.console.web.access.sessions import Sessions
from services.console.web.app import make_pages, provider_of
from services.console.web.site import Site
from shared.clock import Clock
from shared.config import BridgeConfig
from shared.db.engine import Reader
from shared.db.unit import Work
from shared.network.service_client import ServiceClient
from shared.service.authentication import Guard
from shared.service.component import Context


def guard_of(context: Context) -> Guard:
    """Return the API's authorisation check. Raises ConfigurationError if a machine token cannot be read."""
    served = [trust.vpd for trust in context.config.trusts]
    return api_guard(context.api_token, machines(context.config.console, served))


def pages_of(context: Context) -> ASGIApp:
    """Return the pages application. Raises ConfigurationError if the provider's secret cannot be read."""
    console = context.config.console
    sessions = Sessions(context.work.engine, console.session)
    client = create_peer_client(context)
    provider = provider_of(context.config)
    return make_pages(
        Site(
            context.config,
            context.work,
            context.reader,
            context.clock,
            client,
            sessions,
            provider=provider,
            faults=context.faults,
        )
    )


def demo_pages(
    config: BridgeConfig, work: Work, reader: Reader, clock: Clock, client: ServiceClient, accounts: DemoAccounts
) -> ASGIApp:
    """Return the pages application for the demo, with local accounts."""
    sessions = Sessions(work.engine, config.console.session)
    return make_pages(Site(config, work, reader, clock, client, sessions, demo=accounts))
