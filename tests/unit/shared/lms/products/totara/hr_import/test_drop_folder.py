"""HR Import's drop folder: one pending file at a time, which is never overwritten."""

import json
from contextlib import AbstractAsyncContextManager
from dataclasses import replace
from pathlib import Path

import pytest

from shared.common.config_types.connections import Connection
from shared.errors import (
    LmsBusyError,
    LmsMisconfiguredError,
    LmsUnavailableError,
    TransportRefusedError,
    TransportUnavailableError,
)
from shared.lms.products.totara.drop_folder import DropFolder, LocalDropFolder, RemoteDropFolder, create_drop_folder
from shared.lms.products.totara.hr_import.state import ImportState
from shared.lms.products.totara.hr_import.writer import HrImport
from shared.network.transport.folder import FolderRemote
from shared.network.transport.port import Session
from tests.unit.shared.lms.conformance.rig_totara import IMPORT, ImportSite
from tests.unit.shared.lms.products.totara.hr_import.conftest import (
    ACCEPTED,
    APPLIED,
    TOM,
    ZOE,
    rejected,
    results_by_key,
)


async def test_pending_file_is_never_overwritten(import_site: ImportSite, driver: HrImport) -> None:
    await driver.ensure_account([ZOE])
    before = (import_site.ready / "user.csv").read_bytes()
    with pytest.raises(LmsBusyError, match=r"user\.csv"):
        await driver.suspend(["999-1"])
    assert (import_site.ready / "user.csv").read_bytes() == before
    import_site.run()
    assert await driver.suspend(["999-1"]) == [ACCEPTED]


async def test_rows_of_a_purged_file_are_refused(import_site: ImportSite, driver: HrImport) -> None:
    await driver.ensure_account([ZOE])
    (import_site.ready / "user.csv").rename(import_site.ready / ".user.csv.purged")
    await driver.ensure_account([TOM])
    import_site.run()
    assert await results_by_key(driver) == {"999-1": rejected("not-imported"), "999-2": APPLIED}


async def test_file_that_appears_between_check_and_write_is_not_overwritten(import_site: ImportSite) -> None:
    import_site.ready.joinpath("user.csv").write_text("somebody's")
    with pytest.raises(LmsBusyError):
        await import_site.drop_folder.deliver("user.csv", b"ours")
    assert import_site.ready.joinpath("user.csv").read_text() == "somebody's"
    assert [path.name for path in import_site.ready.iterdir()] == ["user.csv"]


async def test_refused_batch_is_not_recorded_as_sent(import_site: ImportSite, driver: HrImport) -> None:
    await driver.ensure_account([ZOE])
    with pytest.raises(LmsBusyError):
        await driver.ensure_account([TOM])
    import_site.run()
    assert await results_by_key(driver) == {"999-1": APPLIED}


async def test_file_that_could_not_be_written_is_not_recorded_as_sent(import_site: ImportSite, tmp_path: Path) -> None:
    class FullDiskFolder(LocalDropFolder):
        full = True

        async def deliver(self, name: str, content: bytes) -> None:
            if self.full:
                raise LmsUnavailableError("the disk is full")
            await super().deliver(name, content)

    drop_folder = FullDiskFolder(import_site.ready, import_site.reports)
    driver = HrImport(IMPORT, drop_folder, import_site.clock, state=await ImportState.load(import_site.storage))
    with pytest.raises(LmsUnavailableError):
        await driver.suspend(["999-1"])
    assert json.loads(import_site.storage.entries["sent/user"]) == []
    drop_folder.full = False
    await driver.ensure_account([replace(TOM, auth="nosuch")])
    import_site.run()
    assert await results_by_key(driver) == {"999-2": rejected("auth-unknown")}


async def test_log_identifies_which_of_two_sent_files_was_imported(import_site: ImportSite, driver: HrImport) -> None:
    await driver.ensure_account([ZOE])
    (import_site.ready / "user.csv").unlink()  # somebody removed it
    await driver.ensure_account([TOM])
    import_site.run()
    assert await results_by_key(driver) == {"999-2": APPLIED}


async def test_no_file_is_written_without_valid_rows(import_site: ImportSite, driver: HrImport) -> None:
    assert await driver.ensure_account([]) == []
    assert await driver.suspend([]) == []
    assert await driver.put_job_assignment([]) == []
    assert await driver.put_hierarchy([]) == []
    assert await driver.ensure_account([replace(ZOE, email="")]) == [rejected("email-invalid")]
    assert list(import_site.ready.iterdir()) == []


async def test_unavailable_folder_is_a_transient_error(import_site: ImportSite, driver: HrImport) -> None:
    import_site.drop_folder.unavailable = True
    for call in (driver.check, driver.fetch_deferred_results, lambda: driver.ensure_account([ZOE])):
        with pytest.raises(LmsUnavailableError):
            await call()
    import_site.drop_folder.unavailable = False
    assert await driver.ensure_account([ZOE]) == [ACCEPTED]


def remote_drop_folder(folder: Path) -> RemoteDropFolder:
    return RemoteDropFolder(FolderRemote(Connection(path=folder)), "ready", "reports")


@pytest.fixture(params=["folder", "remote"])
def slot(request: pytest.FixtureRequest, tmp_path: Path) -> DropFolder:
    for name in ("ready", "reports"):
        (tmp_path / name).mkdir()
    if request.param == "folder":
        return LocalDropFolder(tmp_path / "ready", tmp_path / "reports")
    return remote_drop_folder(tmp_path)


async def test_every_drop_folder_takes_one_file_and_returns_the_newest_report(slot: DropFolder, tmp_path: Path) -> None:
    assert not await slot.is_pending("user.csv")
    await slot.deliver("user.csv", b"rows")
    assert await slot.is_pending("user.csv")
    with pytest.raises(LmsBusyError):
        await slot.deliver("user.csv", b"others")
    assert [(path.name, path.read_bytes()) for path in (tmp_path / "ready").iterdir()] == [("user.csv", b"rows")]
    assert await slot.read_report("log*.csv") is None
    for number in (1, 2):
        (tmp_path / "reports" / f"log_{number}.csv").write_bytes(f"{number}".encode())
        (tmp_path / "reports" / "other.csv").write_bytes(b"other")
    assert await slot.read_report("log*.csv") == b"2"


async def test_a_trusts_connection_decides_where_files_go(tmp_path: Path) -> None:
    for name in ("there/ready", "there/reports"):
        (tmp_path / name).mkdir(parents=True)
    remote = Connection(path=tmp_path / "there", deliver_to="ready", collect_from="reports")
    for connection in (remote, Connection()):
        await create_drop_folder(connection, tmp_path / "here", tmp_path / "from").deliver("user.csv", b"rows")
    assert (tmp_path / "there" / "ready" / "user.csv").exists()
    assert (tmp_path / "here" / "user.csv").exists()


async def test_unavailable_and_refusing_remotes_raise_different_errors() -> None:
    class FailingRemote:
        def __init__(self, error: Exception) -> None:
            self.error = error

        def open(self) -> AbstractAsyncContextManager[Session]:
            raise self.error

    with pytest.raises(LmsUnavailableError):
        await RemoteDropFolder(FailingRemote(TransportUnavailableError("away")), "r", "l").is_pending("user.csv")
    with pytest.raises(LmsMisconfiguredError):
        await RemoteDropFolder(FailingRemote(TransportRefusedError("closed")), "r", "l").is_pending("user.csv")


async def test_missing_remote_folder_is_a_misconfiguration(tmp_path: Path) -> None:
    with pytest.raises(LmsMisconfiguredError):
        await remote_drop_folder(tmp_path).deliver("user.csv", b"rows")
