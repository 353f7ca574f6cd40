"""A folder's database is migrated once for each release, and again if that was interrupted."""

import pytest

from esrbridge.folder_database import open_database
from shared.db import migrate


@pytest.mark.usefixtures("without_template")
async def test_migration_is_repeated_only_until_it_has_run_to_its_end(tmp_path, monkeypatch):
    migrate_at, attempts = migrate.migrate_at, []

    async def fail_at_the_first_end(*arguments):
        attempts.append(await migrate_at(*arguments))
        if len(attempts) == 1:
            raise InterruptedError

    async def open_and_close():
        async with open_database(tmp_path):
            return len(attempts)

    monkeypatch.setattr(migrate, "migrate_at", fail_at_the_first_end)
    with pytest.raises(InterruptedError):
        await open_and_close()
    assert [await open_and_close(), await open_and_close()] == [2, 2]
