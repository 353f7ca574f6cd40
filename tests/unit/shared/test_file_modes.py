"""Files with personal data are readable by their owner and group only."""

import os
import stat

import pytest

from esrbridge.commands.compliance import _write_report
from services.ingest.arrival.archive import Archive
from shared.common.atomic_files import write_atomically
from shared.common.config_types.connections import Connection
from shared.contracts.reporting.compliance import CompliancePeople
from shared.lms.products.totara.drop_folder import create_drop_folder
from shared.network.transport.folder import _write
from shared.network.transport.local import AtomicDownload
from tests.support.responses import build_model


def archive(folder):
    (folder.parent / "source").write_bytes(b"x")
    Archive(folder).store_file("999", folder.parent / "source")


def fetch(folder):
    download = AtomicDownload(folder, "file", 1)
    download.write(b"x")
    download.finish(0)


def put_after_a_crash(folder):
    (folder / ".file.part").touch()
    write_atomically(folder / "file", b"x")


WRITERS = {
    "archive": archive,
    "fetched file": fetch,
    "file for ESR or the LMS": lambda folder: write_atomically(folder / "file", b"x"),
    "over an earlier release's leftover": put_after_a_crash,
    "file on a share": lambda folder: _write(folder / "file", bytes),
    "HR Import": lambda folder: create_drop_folder(Connection(), folder, folder)._stage("user.csv", b"x"),
    "compliance export": lambda folder: _write_report(
        build_model(CompliancePeople, {"rules": {}}), "json", folder / "list.json"
    ),
}


@pytest.mark.parametrize(("umask", "mode"), [(0o022, 0o640), (0o002, 0o660), (0o077, 0o600)], ids=oct)
@pytest.mark.parametrize("write", WRITERS.values(), ids=WRITERS)
def test_others_have_no_access_and_the_umask_decides_for_the_group(tmp_path, write, umask, mode):
    folder = tmp_path / "written"
    folder.mkdir()
    before = os.umask(umask)
    try:
        write(folder)
    finally:
        os.umask(before)
    assert {stat.S_IMODE(path.stat().st_mode) for path in folder.rglob("*") if path.is_file()} == {mode}
