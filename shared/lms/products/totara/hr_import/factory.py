"""Creates the writer from a trust's settings."""

from shared.common.own_folders import make_own_folder
from shared.lms.contexts import WriterContext
from shared.lms.driver_state import DriverStateStorage
from shared.lms.products.totara.drop_folder import create_drop_folder
from shared.lms.products.totara.hr_import.plugin_writer import PluginHrImport
from shared.lms.products.totara.hr_import.state import ImportState
from shared.lms.products.totara.hr_import.writer import HrImport
from shared.lms.products.totara.migrations.state_files import migrate_hr_import
from shared.lms.products.totara.settings import TotaraSiteSettings
from shared.lms.products.totara.writers import get_writer_client


async def create_hr_import_writer(
    context: WriterContext[TotaraSiteSettings], storage: DriverStateStorage, *, has_plugin: bool = False
) -> HrImport:
    """Create the HR Import writer and load its stored state."""
    folder, hr_import = context.folder / "hr-import", context.settings.hr_import
    (folder / "ready").mkdir(parents=True, exist_ok=True)
    make_own_folder(folder / "reports")
    drop_folder = create_drop_folder(hr_import.connection, folder / "ready", folder / "reports")
    # The trust's profile fields are enabled in the site's source, so every file needs those columns, even if it
    # contains only suspensions.
    columns = (*hr_import.columns, *(f"customfield_{field.to}" for field in context.fields))
    settings = context.settings.model_copy(update={"hr_import": hr_import.model_copy(update={"columns": columns})})
    await migrate_hr_import(folder, storage)
    state = await ImportState.load(storage)
    if has_plugin:
        return PluginHrImport(
            settings,
            drop_folder,
            context.clock,
            plugin=get_writer_client(context),
            link=context.link,
            state=state,
            get_account=context.records.get_account,
        )
    return HrImport(settings, drop_folder, context.clock, state=state, get_account=context.records.get_account)
