"""Loss of the archive's disk: files that still exist are archived again, and the rest are reported by name."""

import shutil
from pathlib import Path

import pytest

from esrbridge.folder import archive_of
from shared.errors import StorageUnavailableError
from tests.e2e import story
from tests.e2e.trusts import Trust, file_status, open_trust

COMPLETE = ("complete", "")


async def hold_file_and_lose_archive(trust: Trust) -> Path:
    """Deliver a changes file that is held for its full file, then delete the archive. Return the file's path."""
    path = trust.put(story.FIRST_CHANGES, story.sample(trust.vpd, story.FIRST_CHANGES))
    assert file_status(await trust.run_night(), story.FIRST_CHANGES) == ("held", "F016")
    shutil.rmtree(archive_of(trust.folder))
    return path


async def test_file_still_in_the_inbox_is_archived_again_and_applied_once(folder: Path) -> None:
    async with open_trust(folder, "901") as trust:
        await hold_file_and_lose_archive(trust)
        trust.put(story.FULL, story.sample("901", story.FULL))
        report = await trust.run_night()
        assert [file_status(report, name) for name in (story.FULL, story.FIRST_CHANGES)] == [COMPLETE] * 2
        assert [file["repeats"] for file in report["files"]] == [0, 0]


async def test_missing_file_is_reported_and_applied_once_redelivered(folder: Path) -> None:
    async with open_trust(folder, "902") as trust:
        path = await hold_file_and_lose_archive(trust)
        path.unlink()
        trust.put(story.FULL, story.sample("902", story.FULL))
        report = await trust.run_night()
        assert file_status(report, story.FULL) == COMPLETE
        assert file_status(report, story.FIRST_CHANGES)[1] == "F019"
        (missing_files,) = [job.waiting() for job in trust.bridge.components["ingest"].jobs if job.name == "archive"]
        assert missing_files == {f"902/{path.name}": "F019"}

        trust.put(story.FIRST_CHANGES, story.sample("902", story.FIRST_CHANGES))
        report = await trust.run_night()
        assert file_status(report, story.FIRST_CHANGES) == COMPLETE
        assert [summary[1][2] for summary in trust.sent("CTC")] == ["SUCCESS", "PARTIAL"]  # and no DUPLICATE


async def test_file_left_only_on_the_remote_server_is_fetched_again(folder: Path, tmp_path: Path) -> None:
    remote_file = tmp_path / "Out" / story.FIRST_CHANGES.format(vpd="903")
    remote_file.parent.mkdir()
    remote_file.write_bytes(story.sample("903", story.FIRST_CHANGES))
    esr = {"transport": "folder", "path": str(tmp_path), "collect_from": "Out"}
    async with open_trust(folder, "903", esr=esr) as trust:
        report = await trust.run_night()
        assert file_status(report, story.FIRST_CHANGES) == ("held", "F016")
        shutil.rmtree(archive_of(folder))
        (folder / "903" / "from-esr" / remote_file.name).unlink()
        await trust.run_night()
    async with open_trust(folder, "903", esr=esr) as trust:
        trust.put(story.FULL, story.sample("903", story.FULL))
        report = await trust.run_night()
        assert [file_status(report, name) for name in (story.FULL, story.FIRST_CHANGES)] == [COMPLETE] * 2


async def test_lost_unsent_confirmation_is_rewritten_with_the_same_number(folder: Path) -> None:
    async with open_trust(folder, "904") as trust:
        trust.put(story.FULL, story.sample("904", story.FULL))
        to_esr = folder / "904" / "to-esr"
        to_esr.write_text("a file where a folder should be")
        with pytest.raises(StorageUnavailableError):
            await trust.run_night()
        shutil.rmtree(archive_of(folder))
        to_esr.unlink()
        await trust.run_night()
        ((header, summary, *_),) = trust.sent("CTC")
        assert (header[1][-12:-4], summary[2]) == ("00000001", "SUCCESS")
