"""Creates the writer from a trust's settings."""

from shared.lms.contexts import WriterContext
from shared.lms.driver_state import DriverStateStorage
from shared.lms.products.totara.completion_upload.state import UploadState
from shared.lms.products.totara.completion_upload.writer import CompletionUpload
from shared.lms.products.totara.drop_folder import create_drop_folder
from shared.lms.products.totara.migrations.state_files import migrate_completion_upload
from shared.lms.products.totara.settings import TotaraSiteSettings


async def create_upload_writer(
    context: WriterContext[TotaraSiteSettings], storage: DriverStateStorage
) -> CompletionUpload:
    """Create the completion upload writer and load its stored state."""
    folder, settings = context.folder / "completion-upload", context.settings.completion_upload
    (folder / "ready").mkdir(parents=True, exist_ok=True)
    drop_folder = create_drop_folder(settings.connection, folder / "ready", folder / "ready")
    await migrate_completion_upload(folder, storage)
    state = await UploadState.load(storage)
    return CompletionUpload(settings, context.vpd, drop_folder, context.clock, context.records.get_account, state=state)
