"""Factory functions for the writers of Totara's drivers."""

from shared.lms.contexts import WriterContext
from shared.lms.driver_state import DriverStateStorage
from shared.lms.products.totara.completion_upload import state as upload_state
from shared.lms.products.totara.completion_upload.writer import CompletionUpload
from shared.lms.products.totara.drop_folder import create_drop_folder
from shared.lms.products.totara.graphql.writer import TotaraGraphql
from shared.lms.products.totara.hr_import import state as import_state
from shared.lms.products.totara.hr_import.plugin_writer import PluginHrImport
from shared.lms.products.totara.hr_import.writer import HrImport
from shared.lms.products.totara.plugin_client import PluginClient, create_plugin_client
from shared.lms.products.totara.plugin_writer import TotaraPlugin
from shared.lms.products.totara.settings import TotaraSiteSettings

Context = WriterContext[TotaraSiteSettings]


def create_graphql_writer(context: Context, *, has_plugin: bool) -> TotaraGraphql:
    """Create the external API writer, which uses the plugin for account lookups if it is installed."""
    return TotaraGraphql(
        context.settings,
        context.open_secret(context.settings.graphql.client_secret_file),
        transport=context.transport,
        plugin=_create_plugin_client(context) if has_plugin else None,
        link=context.link,
    )


def create_plugin_writer(context: Context) -> TotaraPlugin:
    """Create the plugin writer."""
    return TotaraPlugin(_create_plugin_client(context), context.settings.time_zone)


async def create_hr_import_writer(
    context: Context, storage: DriverStateStorage, *, has_plugin: bool = False
) -> HrImport:
    """Create the HR Import writer and load its stored state."""
    folder, hr_import = context.folder / "hr-import", context.settings.hr_import
    for name in ("ready", "reports"):
        (folder / name).mkdir(parents=True, exist_ok=True)
    drop_folder = create_drop_folder(hr_import.connection, folder / "ready", folder / "reports")
    # The trust's profile fields are enabled in the site's source, so every file needs those columns, even if it
    # contains only suspensions.
    columns = (*hr_import.columns, *(f"customfield_{field.to}" for field in context.fields))
    settings = context.settings.model_copy(update={"hr_import": hr_import.model_copy(update={"columns": columns})})
    state = await import_state.ImportState.load(storage, folder / "memory.json")
    if has_plugin:
        return PluginHrImport(
            settings,
            drop_folder,
            context.clock,
            plugin=_create_plugin_client(context),
            link=context.link,
            state=state,
            get_account=context.records.get_account,
        )
    return HrImport(settings, drop_folder, context.clock, state=state, get_account=context.records.get_account)


async def create_upload_writer(context: Context, storage: DriverStateStorage) -> CompletionUpload:
    """Create the completion upload writer and load its stored state."""
    folder, settings = context.folder / "completion-upload", context.settings.completion_upload
    (folder / "ready").mkdir(parents=True, exist_ok=True)
    drop_folder = create_drop_folder(settings.connection, folder / "ready", folder / "ready")
    state = await upload_state.UploadState.load(storage, folder / "memory.json")
    return CompletionUpload(settings, context.vpd, drop_folder, context.clock, context.records.get_account, state=state)


def _create_plugin_client(context: Context) -> PluginClient:
    return create_plugin_client(
        context.settings, context.open_secret(context.settings.plugin_secret), context.transport
    )
