"""Stops a process at start-up if it has no usable configuration."""

import asyncio

from shared.config.reading import read_settings, sentence_of
from shared.db.engine import make_engine
from shared.errors import ConfigurationError
from shared.settings import store
from shared.settings.environment import Settings
from shared.settings.parts import CONSOLE, parts_of
from shared.transient import is_transient


def refuse_the_hopeless(settings: Settings) -> None:
    """Raise ConfigurationError listing all errors unless at least one trust can be served.

    A previously stored configuration is enough. An unavailable database is not waited for, so that the operator who
    starts a service with invalid files sees the error at once.
    """
    parts = parts_of(read_settings(settings.config))
    if any(part.said is not None and part.name != CONSOLE for part in parts.parts):
        return
    if not asyncio.run(_held(settings)):
        faults = (*parts.faults, *(fault for part in parts.parts for fault in part.faults))
        raise ConfigurationError(sentence_of(settings.config, faults))


async def _held(settings: Settings) -> bool:
    engine = make_engine(settings.database_url, name="esrbridge-settings")
    try:
        async with engine.connect() as connection:
            return await store.newest(connection) > 0
    except Exception as error:
        if not is_transient(error):
            raise
        return False
    finally:
        await engine.dispose()
