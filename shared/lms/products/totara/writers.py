"""Factory functions for the writers that call Totara over HTTP. Those that write files have their own packages."""

from shared.lms.contexts import WriterContext
from shared.lms.products.totara.graphql.writer import TotaraGraphql, TotaraWithoutPlugin
from shared.lms.products.totara.health import ACCOUNT_CAPABILITIES, JOB_CAPABILITIES
from shared.lms.products.totara.plugin_client import PluginClient, create_plugin_client
from shared.lms.products.totara.plugin_writer import TotaraPlugin
from shared.lms.products.totara.product import GraphqlDriver
from shared.lms.products.totara.settings import TotaraSiteSettings

Context = WriterContext[TotaraSiteSettings]


def create_graphql_writer(context: Context, *, has_plugin: bool) -> TotaraGraphql:
    """Create the external API writer, which uses the plugin for account lookups if it is installed."""
    return (TotaraGraphql if has_plugin else TotaraWithoutPlugin)(
        context.settings,
        context.open_secret(context.settings.graphql.client_secret_file),
        transport=context.transport,
        plugin=create_writer_client(context) if has_plugin else None,
        link=context.link,
    )


def create_plugin_writer(context: Context) -> TotaraPlugin:
    """Create the plugin writer."""
    capabilities: tuple[str, ...] = ACCOUNT_CAPABILITIES if context.routing.accounts == GraphqlDriver.name else ()
    if context.syncs_jobs and context.routing.jobs == GraphqlDriver.name:
        capabilities += JOB_CAPABILITIES
    client, settings = create_writer_client(context), context.settings
    return TotaraPlugin(client, settings.time_zone, capabilities, assigns=settings.plugin.assign, vpd=context.vpd)


def create_writer_client(context: Context) -> PluginClient:
    """Create the client with which a writer calls the plugin."""
    return create_plugin_client(
        context.settings, context.open_secret(context.settings.plugin_secret), context.transport
    )
