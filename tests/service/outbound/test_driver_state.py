"""Driver state for an LMS that cannot be queried is shared by all processes."""

from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager
from functools import partial
from pathlib import Path
from types import MappingProxyType
from typing import Any

import pytest
from sqlalchemy import text
from sqlalchemy.exc import DBAPIError

from esrbridge.embedded import as_role
from services.outbound.lms.circuit import MISCONFIGURED_BACKOFF_SECONDS
from services.outbound.lms.drivers import create_drivers
from services.outbound.store.to_lms.site_store import DriverStateStorage, DriverStore
from shared.db.engine import make_engine
from tests.service.outbound.bench import advance_site_time, make_person
from tests.service.outbound.replicas import Replica, replicas
from tests.support.lms.totara import RELEASED
from tests.support.trust_settings import build_trust_config
from tests.unit.shared.lms.conformance.rig_totara import ImportSite

FERN = make_person()


@asynccontextmanager
async def hr_import_replicas(
    import_site: ImportSite,
    folder: Path,
    database: str,
    passwords: Mapping[str, str],
    accounts: Mapping[str, Any] = MappingProxyType({}),
) -> AsyncIterator[list[Replica]]:
    """Start two processes that write HR Import files, on machines that share only the connection to Totara."""
    connection_settings = {
        "path": import_site.files.parent,
        "deliver_to": "hr-import/csv/ready",
        "collect_from": "from-lms",
    }
    hr_import = {"connection": connection_settings, "log": "hr-import-log*.csv"}
    lms = {"driver": "totara-hr-import", "hr_import": hr_import}
    trust = build_trust_config({"vpd": "999", "lms": lms, "accounts": dict(accounts)})
    async with replicas(database, passwords, [trust]) as started:
        for number, process in enumerate(started):
            records, files = DriverStore(process.work.engine, "999"), folder / f"machine-{number}"
            process.reconciler.trusts["999"]._make_site = partial(
                create_drivers, trust, files, import_site.clock, records
            )
        yield started


async def fetch_one(work: Any, statement: str) -> Any:
    async with work.engine.connect() as connection:
        return (await connection.execute(text(statement))).one()


async def test_import_result_is_read_by_another_replica(
    database: str, passwords: Mapping[str, str], tmp_path: Path
) -> None:
    import_site = ImportSite(tmp_path)
    accounts = {"auth": "nosuch"}
    async with hr_import_replicas(import_site, tmp_path, database, passwords, accounts) as [first, second]:
        await first.send_people("999", FERN)
        await first.reconcile()
        assert await fetch_one(first.work, "SELECT refused, dirty FROM outbound.accounts") == ("", False)
        import_site.run()
        await second.take_over()
        assert await fetch_one(second.work, "SELECT refused, dirty FROM outbound.accounts") == ("auth-unknown", False)


async def test_row_resent_by_another_replica_keeps_its_timestamp(
    database: str, passwords: Mapping[str, str], tmp_path: Path
) -> None:
    """A different timestamp would overwrite changes made in the LMS since."""
    import_site = ImportSite(tmp_path)
    async with hr_import_replicas(import_site, tmp_path, database, passwords) as [first, second]:
        await first.send_people("999", FERN)
        await first.reconcile()
        sent = (import_site.ready / "user.csv").read_bytes()
        import_site.run()
        async with second.work.engine.begin() as connection:
            await connection.execute(text("UPDATE outbound.accounts SET seen = NULL, dirty = true"))
        await second.take_over()
        assert (import_site.ready / "user.csv").read_bytes() == sent


async def test_legacy_state_file_is_migrated_by_the_first_replica(
    database: str, passwords: Mapping[str, str], tmp_path: Path
) -> None:
    import_site = ImportSite(tmp_path)
    legacy_file = tmp_path / "machine-0" / "999" / "hr-import" / "memory.json"
    legacy_file.parent.mkdir(parents=True)
    legacy_file.write_text(RELEASED)
    async with hr_import_replicas(import_site, tmp_path, database, passwords) as [first, second]:
        await first.reconcile()
        legacy_file.unlink()
        stored = await DriverStateStorage(second.work.engine, "999", "totara-hr-import").load()
        assert stored["user/999-1"] == ["af7b992d923fb605290a51faee9bd02a", 1795328100]
        assert stored["sent/user"] == [[["999-1", False]]]
        await second.take_over()
        assert await DriverStateStorage(second.work.engine, "999", "totara-hr-import").load() == stored


async def test_invalid_legacy_state_file_is_reported_and_pauses_sync(
    database: str, passwords: Mapping[str, str], tmp_path: Path
) -> None:
    import_site = ImportSite(tmp_path)
    legacy_file = tmp_path / "machine-0" / "999" / "hr-import" / "memory.json"
    legacy_file.parent.mkdir(parents=True)
    legacy_file.write_text("[]")
    async with hr_import_replicas(import_site, tmp_path, database, passwords) as [first, _]:
        await first.send_people("999", FERN)
        await first.reconcile()
        assert list(first.reconciler.waiting) == ["999"]
        (finding,) = (await fetch_one(first.work, "SELECT findings FROM outbound.sites")).findings
        assert finding["sentence"] == f"{legacy_file} is not a valid state file for the HR Import driver. Remove it"
        legacy_file.unlink()
        await advance_site_time(first.work.engine, MISCONFIGURED_BACKOFF_SECONDS)
        await first.reconcile()
        assert "999-9000001" in (import_site.ready / "user.csv").read_text()


async def test_driver_state_is_saved_atomically(database: str, passwords: Mapping[str, str]) -> None:
    engine = make_engine(as_role(database, "outbound", passwords["outbound"]), name="tests", pool=2)
    storage = DriverStateStorage(engine, "999", "d")
    await storage.save({"a/1": [1, {"b": None}], "a/2": "x", "c/": False})
    assert await storage.load() == {"a/1": [1, {"b": None}], "a/2": "x", "c/": False}
    with pytest.raises(DBAPIError):
        await storage.save({"a/1": None, "a/2": "y", "a/3": "\0"})
    await storage.save({"a/1": None, "a/2": 3})
    assert await storage.load() == {"a/2": 3, "c/": False}
    assert (
        await DriverStateStorage(engine, "999", "e").load() == await DriverStateStorage(engine, "998", "d").load() == {}
    )
    await engine.dispose()
