"""Lock keys are pinned, because the previous release runs beside this one during an upgrade."""

from sqlalchemy import text

from shared.db import locks
from shared.db.engine import make_engine

RELEASED_KEYS = {
    "435728573042": locks.MIGRATIONS,
    "495623369833": locks.SETTINGS,
    "121424973488997": locks.NOTICE_PLANNING,
    "121424973488998": locks.NOTICE_CLAIMS,
    "hashtextextended('ingest/901', 7)": locks.make_admission_key("901"),
    "hashtextextended('ingest/answers/901', 7)": locks.make_answers_key("901"),
    "hashtextextended('collect/901/out', 8)": locks.make_collection_key("901", "out"),
    "hashtextextended('people/references/901', 7)": locks.make_references_key("901"),
    "hashtextextended('ingest/purge/901', 23)": locks.make_night_step_key("ingest", "purge", "901"),
    "-2092588000318632949": locks.make_outbound_key("work", "901"),
}


async def test_every_lock_excludes_the_previous_release(database: str) -> None:
    engine = make_engine(database, name="locks", pool=2)
    try:
        for released, key in RELEASED_KEYS.items():
            async with engine.begin() as previous, engine.begin() as current:
                await previous.execute(text(f"SELECT pg_advisory_xact_lock({released})"))
                assert not await locks.try_lock_for_transaction(current, key), released
                assert not await locks.try_lock_for_session(current, key), released
                await previous.rollback()
                assert await locks.try_lock_for_transaction(current, key), released
    finally:
        await engine.dispose()
