"""A folder's database is migrated once for each release, and again if that was interrupted."""

import pytest

from esrbridge.folder_database import open_database
from shared.db import migrate


@pytest.mark.usefixtures("without_template")
async def test_migration_is_repeated_only_until_it_has_run_to_its_end(tmp_path, monkeypatch):
    build_stamp, attempts = migrate.build_stamp, []

    def fail_at_the_first_end():
        attempts.append(build_stamp())
        if len(attempts) == 1:
            raise InterruptedError
        return attempts[-1]

    async def open_and_close():
        async with open_database(tmp_path):
            return len(attempts)

    monkeypatch.setattr(migrate, "build_stamp", fail_at_the_first_end)
    with pytest.raises(InterruptedError):
        await open_and_close()
    assert [await open_and_close(), await open_and_close()] == [2, 2]
