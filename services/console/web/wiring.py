"""Assembles the web console from its dependencies."""

from starlette.types import ASGIApp

from services.console.attention import SettingsErrors
from services.console.web.access.demo import DemoAccounts
from services.console.web.access.guard import api_guard, load_api_clients
from services.console.web.access.local_link import SignInLinks
from services.console.web.access.oidc import create_identity_provider
from services.console.web.access.sessions import SessionStore
from services.console.web.api_document import DOCUMENT_ROUTE
from services.console.web.app import create_pages_app
from services.console.web.context import ConsoleContext
from shared.common.clock import Clock
from shared.config import BridgeConfig
from shared.db.engine import TrustReader
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.network.service_client import ServiceClient
from shared.platform.service.authentication import Guard
from shared.platform.service.component import Context
from shared.platform.service.peers import create_peer_client


def build_api_guard(context: Context) -> tuple[Guard, tuple[str, ...]]:
    """Return the API's authorisation check and the console's tokens."""
    console = context.config.console
    clients = load_api_clients(console, [trust.vpd for trust in context.config.trusts])
    guard = api_guard(context.api_token, clients, context.work.engine)
    return guard, tuple(client.token for client in clients)


def build_pages(context: Context) -> ASGIApp:
    """Return the pages application."""
    console = context.config.console
    sessions = SessionStore(context.work.engine, console.session)
    client = create_peer_client(context)
    provider = create_identity_provider(context.config)
    return create_pages_app(
        ConsoleContext(
            context.config,
            context.work,
            context.reader,
            context.clock,
            client,
            sessions,
            provider=provider,
            faults=context.faults,
        ),
        DOCUMENT_ROUTE,
    )


def build_folder_pages(
    config: BridgeConfig,
    work: UnitOfWorkFactory,
    reader: TrustReader,
    clock: Clock,
    client: ServiceClient,
    sign_in: DemoAccounts | SignInLinks,
    *,
    is_fictional: bool,
    faults: SettingsErrors,
) -> ASGIApp:
    """Return the pages application for a folder on the user's own machine."""
    context = ConsoleContext(
        config,
        work,
        reader,
        clock,
        client,
        SessionStore(work.engine, config.console.session),
        demo=sign_in if isinstance(sign_in, DemoAccounts) else None,
        links=sign_in if isinstance(sign_in, SignInLinks) else None,
        is_fictional=is_fictional,
        faults=faults,
    )
    return create_pages_app(context)
