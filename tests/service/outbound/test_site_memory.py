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
from services.outbound.lms.driver_store import DriverStateStorage, DriverStore
from services.outbound.lms.drivers import create_drivers
from shared.config import TrustConfig
from shared.db.engine import make_engine
from tests.service.outbound.bench import somebody, wait
from tests.service.outbound.replicas import Replica, replicas
from tests.unit.shared.lms.conformance.rig_totara import ImportSite
from tests.unit.shared.lms.products.totara.hr_import.test_state import RELEASED

FERN = somebody()


@asynccontextmanager
async def importing(
    place: ImportSite,
    folder: Path,
    database: str,
    passwords: Mapping[str, str],
    accounts: Mapping[str, Any] = MappingProxyType({}),
) -> AsyncIterator[list[Replica]]:
    """Start two processes that write HR Import files, on machines that share only the connection to Totara."""
    said = {"path": place.files.parent, "deliver_to": "hr-import/csv/ready", "collect_from": "from-lms"}
    hr_import = {"connection": said, "log": "hr-import-log*.csv"}
    lms = {"driver": "totara-hr-import", "hr_import": hr_import}
    trust = TrustConfig.model_validate({"vpd": "999", "lms": lms, "accounts": dict(accounts)})
    async with replicas(database, passwords, [trust]) as started:
        for number, process in enumerate(started):
            records, files = DriverStore(process.work.engine, "999"), folder / f"machine-{number}"
            process.reconciler.trusts["999"]._make_site = partial(create_drivers, trust, files, place.clock, records)
        yield started


async def one(work: Any, statement: str) -> Any:
    async with work.engine.connect() as connection:
        return (await connection.execute(text(statement))).one()


async def test_what_became_of_a_file_that_one_process_placed_is_heard_by_the_next(
    database: str, passwords: Mapping[str, str], tmp_path: Path
) -> None:
    place = ImportSite(tmp_path)
    accounts = {"auth": "nosuch"}
    async with importing(place, tmp_path, database, passwords, accounts) as [first, second]:
        await first.tell("999", FERN)
        await first.settle()
        assert await one(first.work, "SELECT refused, dirty FROM outbound.accounts") == ("", False)
        place.run()
        await second.takes_over()
        assert await one(second.work, "SELECT refused, dirty FROM outbound.accounts") == ("auth-unknown", False)


async def test_a_row_that_one_process_sent_has_the_same_time_of_change_when_another_repeats_it(
    database: str, passwords: Mapping[str, str], tmp_path: Path
) -> None:
    """A different timestamp would overwrite changes made in the LMS since."""
    place = ImportSite(tmp_path)
    async with importing(place, tmp_path, database, passwords) as [first, second]:
        await first.tell("999", FERN)
        await first.settle()
        sent = (place.ready / "user.csv").read_bytes()
        place.run()
        async with second.work.engine.begin() as connection:
            await connection.execute(text("UPDATE outbound.accounts SET seen = NULL, dirty = true"))
        await second.takes_over()
        assert (place.ready / "user.csv").read_bytes() == sent


async def test_what_a_released_installation_remembers_is_taken_over_by_whoever_looks_first(
    database: str, passwords: Mapping[str, str], tmp_path: Path
) -> None:
    place = ImportSite(tmp_path)
    former = tmp_path / "machine-0" / "999" / "hr-import" / "memory.json"
    former.parent.mkdir(parents=True)
    former.write_text(RELEASED)
    async with importing(place, tmp_path, database, passwords) as [first, second]:
        await first.settle()
        former.unlink()
        held = await DriverStateStorage(second.work.engine, "999", "totara-hr-import").load()
        assert held["user/999-1"] == ["af7b992d923fb605290a51faee9bd02a", 1795328100]
        assert held["sent/user"] == [[["999-1", False]]]
        await second.takes_over()
        assert await DriverStateStorage(second.work.engine, "999", "totara-hr-import").load() == held


async def test_a_file_of_a_released_installation_that_cannot_be_read_is_named_and_the_site_left_alone(
    database: str, passwords: Mapping[str, str], tmp_path: Path
) -> None:
    place = ImportSite(tmp_path)
    former = tmp_path / "machine-0" / "999" / "hr-import" / "memory.json"
    former.parent.mkdir(parents=True)
    former.write_text("[]")
    async with importing(place, tmp_path, database, passwords) as [first, _]:
        await first.tell("999", FERN)
        await first.settle()
        assert list(first.reconciler.waiting) == ["999"]
        (finding,) = (await one(first.work, "SELECT findings FROM outbound.sites")).findings
        assert finding["sentence"] == f"{former} is not a valid state file for the HR Import driver. Remove it"
        former.unlink()
        await wait(first.work.engine, MISCONFIGURED_BACKOFF_SECONDS)
        await first.settle()
        assert "999-9000001" in (place.ready / "user.csv").read_text()


async def test_a_notebook_keeps_a_change_whole_or_not_at_all(database: str, passwords: Mapping[str, str]) -> None:
    engine = make_engine(as_role(database, "outbound", passwords["outbound"]), name="tests", pool=2)
    memory = DriverStateStorage(engine, "999", "d")
    await memory.save({"a/1": [1, {"b": None}], "a/2": "x", "c/": False})
    assert await memory.load() == {"a/1": [1, {"b": None}], "a/2": "x", "c/": False}
    with pytest.raises(DBAPIError):
        await memory.save({"a/1": None, "a/2": "y", "a/3": "\0"})
    await memory.save({"a/1": None, "a/2": 3})
    assert await memory.load() == {"a/2": 3, "c/": False}
    assert (
        await DriverStateStorage(engine, "999", "e").load() == await DriverStateStorage(engine, "998", "d").load() == {}
    )
    await engine.dispose()
