"""Rows as the releases up to 0.6.0 stored them are converted once."""

from alembic import command
from sqlalchemy import text

from shared.db.migrate import build_alembic_config
from tests.support.databases import copied_database
from tests.support.tables import engine_of

ADD_FILE = text(
    "INSERT INTO ingest.files "
    '(vpd, name, sha256, origin, size, mtime_ns, received_at, status, "offset", line, position) '
    "VALUES ('999', :name, :name, 'lms', 1, 0, now(), :status, :offset, 3, 2)"
)


async def test_lms_file_that_was_being_split_without_an_offset_starts_again(postgres_url):
    with copied_database(postgres_url, "template1") as url:
        async with engine_of(url) as engine, engine.connect() as connection:

            async def migrate(revision):
                await connection.commit()
                await connection.run_sync(lambda sync: command.upgrade(build_alembic_config("ingest", sync), revision))

            await connection.execute(text("CREATE SCHEMA ingest"))
            await migrate("ingest_0027")
            for name, status, offset in (("a", "splitting", 0), ("b", "splitting", 90), ("c", "complete", 0)):
                await connection.execute(ADD_FILE, {"name": name, "status": status, "offset": offset})
            await migrate("ingest_0028")
            rows = await connection.execute(text("SELECT line, position FROM ingest.files ORDER BY name"))
            assert list(rows) == [(0, 0), (3, 2), (3, 2)]
