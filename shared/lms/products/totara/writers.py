"""Factory functions for the writers that call Totara over HTTP. Those that write files have their own packages."""

from typing import cast

from shared.lms.contexts import WriterContext
from shared.lms.products.totara.graphql.writer import TotaraGraphql, TotaraWithoutPlugin
from shared.lms.products.totara.health import ACCOUNT_CAPABILITIES, JOB_CAPABILITIES
from shared.lms.products.totara.plugin_client import NAME, PluginClient, create_plugin_client
from shared.lms.products.totara.plugin_writer import TotaraPlugin
from shared.lms.products.totara.settings import GRAPHQL_DRIVER, TotaraSiteSettings

Context = WriterContext[TotaraSiteSettings]


def create_graphql_writer(context: Context, *, has_plugin: bool) -> TotaraGraphql:
    """Create the external API writer, which uses the plugin for account lookups if it is installed."""
    return (TotaraGraphql if has_plugin else TotaraWithoutPlugin)(
        context.settings,
        context.open_secret(context.settings.graphql.client_secret_file),
        transport=context.transport,
        plugin=get_writer_client(context) if has_plugin else None,
        link=context.link,
    )


def create_plugin_writer(context: Context) -> TotaraPlugin:
    """Create the plugin writer."""
    capabilities: tuple[str, ...] = ACCOUNT_CAPABILITIES if context.routing.accounts == GRAPHQL_DRIVER else ()
    if context.syncs_jobs and context.routing.jobs == GRAPHQL_DRIVER:
        capabilities += JOB_CAPABILITIES
    client, settings = get_writer_client(context), context.settings
    return TotaraPlugin(
        client,
        settings.time_zone,
        context.records.load_links,
        capabilities,
        assigns=settings.plugin.assign,
        vpd=context.vpd,
    )


def get_writer_client(context: Context) -> PluginClient:
    """Return the client with which a trust's writers call the plugin. They share its token and the plugin's version."""
    if NAME not in context.clients:
        secret = context.open_secret(context.settings.plugin_secret)
        context.clients[NAME] = create_plugin_client(context.settings, secret, context.transport)
    return cast("PluginClient", context.clients[NAME])
