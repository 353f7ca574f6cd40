"""Stops a process at start-up if it has no usable configuration."""

import asyncio

from shared.common.transient_errors import is_transient
from shared.config.loading import format_errors, read_settings
from shared.db.engine import make_engine
from shared.errors import ConfigurationError
from shared.settings import store
from shared.settings.environment import Settings
from shared.settings.parts import CONSOLE, split_config


def require_usable_config(settings: Settings) -> None:
    """Raise ConfigurationError listing all errors unless at least one trust can be served.

    A previously stored configuration is enough. An unavailable database is not waited for, so that the operator who
    starts a service with invalid files sees the error at once.
    """
    parts = split_config(read_settings(settings.config))
    if any(part.said is not None and part.name != CONSOLE for part in parts.parts):
        return
    if not asyncio.run(_has_stored_config(settings)):
        errors = (*parts.faults, *(error for part in parts.parts for error in part.faults))
        raise ConfigurationError(format_errors(settings.config, errors))


async def _has_stored_config(settings: Settings) -> bool:
    engine = make_engine(settings.database_url, name="esrbridge-settings")
    try:
        async with engine.connect() as connection:
            return await store.get_active_revision(connection) > 0
    except Exception as error:
        if not is_transient(error):
            raise
        return False
    finally:
        await engine.dispose()
