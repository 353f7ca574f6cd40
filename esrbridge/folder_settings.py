"""Records the settings with which a folder's bridge runs in its audit trail."""

from pathlib import Path

from sqlalchemy.ext.asyncio import AsyncEngine

from esrbridge.folder import CONFIG
from shared.config.loading import read_settings
from shared.settings.changes import record_changes
from shared.settings.parts import split_config


async def record_settings(database: AsyncEngine, folder: Path) -> None:
    """Record what has changed. Files with an error are not in force, so they wait until it is corrected."""
    settings = split_config(read_settings(folder / CONFIG))
    if settings.faults or any(part.faults for part in settings.parts):
        return
    async with database.begin() as connection:
        await record_changes(connection, {part.name: part.said for part in settings.parts})
