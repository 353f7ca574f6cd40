"""Every way of writing outside the database stops once the writer has lost its lock."""

import asyncio

import pytest

from services.console.notifications.channels.chat import post_to_chat
from services.console.notifications.messages import NotificationText
from shared.common.atomic_files import create_private_file, stream_atomically, write_atomically
from shared.common.fencing import fenced_by
from shared.errors import LockLostError
from shared.lms.products.totara.drop_folder import LocalDropFolder
from shared.network.http_client import create_external_client
from shared.network.transport.local import AtomicDownload
from shared.network.transport.remote import make_remote
from tests.service.network.transport.conftest import BIG, names
from tests.support.notifications import run_receiver


def lost_after(checks):
    """Return a fence that passes this many checks."""
    verdicts = iter([True] * checks)
    return fenced_by(lambda: next(verdicts, False))


@pytest.mark.parametrize("operation", ["put", "rename", "remove"])
async def test_remote_folder_is_not_changed(server, vpd, tmp_path, operation):
    connection, local = server.connection(vpd), tmp_path / "file"
    local.write_bytes(b"1")
    arguments = {"put": ("B.DAT", local), "rename": ("A.DAT", "B.DAT"), "remove": ("A.DAT",)}[operation]
    async with make_remote(connection).open() as session:
        await session.put(connection.deliver_to, "A.DAT", local)
        with lost_after(0), pytest.raises(LockLostError):
            await getattr(session, operation)(connection.deliver_to, *arguments)
    assert names(server.root / vpd / "In") == ["A.DAT"]


async def test_upload_stops_part_way(server, vpd, tmp_path):
    connection, local = server.connection(vpd), tmp_path / "file"
    local.write_bytes(20 * BIG)
    async with make_remote(connection).open() as session:
        with lost_after(2), pytest.raises(LockLostError):
            await session.put(connection.deliver_to, ".A.part", local)
    assert (server.root / vpd / "In" / ".A.part").stat().st_size < 20 * len(BIG)


@pytest.mark.parametrize("checks", [0, 1])
def test_local_file_does_not_appear(tmp_path, checks):
    with lost_after(checks), pytest.raises(LockLostError):
        write_atomically(tmp_path / "A.DAT", b"stale")
    assert names(tmp_path) == []


def test_download_does_not_appear(tmp_path):
    download = AtomicDownload(tmp_path, "A.DAT", 0)
    with lost_after(0), pytest.raises(LockLostError):
        download.finish(0)
    download.discard()
    assert names(tmp_path) == []


def test_earlier_holders_open_file_does_not_become_part_of_ours(tmp_path):
    with create_private_file(tmp_path / ".A.DAT.part") as frozen:
        with fenced_by(lambda: True):
            stream_atomically(tmp_path / "A.DAT", lambda file: file.write(b"fresh"))
        frozen.write(b"stale")
    assert (tmp_path / "A.DAT").read_bytes() == b"fresh"


async def test_staged_import_file_is_not_published(tmp_path):
    folder = LocalDropFolder(tmp_path, tmp_path)
    await folder.stage("user.csv", b"stale")
    with lost_after(0), pytest.raises(LockLostError):
        await folder.publish("user.csv")
    assert not await folder.is_pending("user.csv")


async def test_request_and_chat_message_are_not_sent(tmp_path):
    with run_receiver() as receiver:
        (tmp_path / "chat").write_text(f"json://{receiver.host}/chat")
        async with create_external_client(timeout=60) as client:
            with lost_after(0), pytest.raises(LockLostError):
                await client.post(f"http://{receiver.host}/stale", json={})
            with lost_after(0), pytest.raises(LockLostError):
                await asyncio.to_thread(post_to_chat, tmp_path / "chat", NotificationText("Title", ("x",)), "", set())
            await client.post(f"http://{receiver.host}/fresh", json={})
    assert [path for path, _, _ in receiver.requests] == ["/fresh"]
