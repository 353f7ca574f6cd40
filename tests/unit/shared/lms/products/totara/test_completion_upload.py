"""Driver ``totara-completion-upload`` against the sandbox Totara, using its upload form and task."""

import csv
import io
import json
from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime, timedelta
from pathlib import Path
from typing import Any, Final

import pytest
from hypothesis import given
from hypothesis import strategies as st

from sandbox.totara.certifications.upload_file import UploadSettings
from sandbox.totara.site import SandboxTotara
from services.outbound.lms.drivers import create_drivers
from shared.common.clock import LONDON, FixedClock
from shared.common.config_types.connections import Connection
from shared.config.lms import LmsSettings, Routes
from shared.errors import ConfigurationError, LmsUnavailableError
from shared.lms.driver_state import DriverState
from shared.lms.products.totara.completion_upload.rows import COLUMNS, completion_row, render_csv, select_rows
from shared.lms.products.totara.completion_upload.state import UploadState
from shared.lms.products.totara.completion_upload.writer import ACCEPTED, FILE_PATTERN, CompletionUpload
from shared.lms.products.totara.drop_folder import DropFolder, LocalDropFolder, RemoteDropFolder
from shared.lms.products.totara.migrations.state_files import migrate_completion_upload
from shared.lms.products.totara.settings import CompletionUploadSettings
from shared.lms.writer_port import Account, Certification, Evidence, OperationResult
from shared.network.transport.remote import make_remote
from tests.support.trust_settings import build_trust_config
from tests.unit.shared.lms.memory_storage import FakeBridgeRecords, MemoryDriverStorage

AMY, BOB = "999-1", "999-2"
TWO_DAYS_SECONDS = 2 * 86_400
LATER: Final = OperationResult("unknown", "later-file")
NOON: Final = datetime(2026, 11, 22, 12, tzinfo=LONDON)


def account(idnumber: str, username: str) -> Account:
    return Account(idnumber, username, "Fern", "Sampleton", f"{idnumber}@trust.example", "PERM")


class FlakyDropFolder(LocalDropFolder):
    """A drop folder on a share that can be made unavailable."""

    unavailable = False

    async def stage(self, name: str, content: bytes) -> None:
        if self.unavailable:
            raise LmsUnavailableError("the share is away")
        await super().stage(name, content)


class UploadSite:
    """A site, the drop folder and a simulated administrator who uploads the files."""

    def __init__(self, folder: Path, **settings: Any) -> None:
        self.folder = folder
        self.clock = FixedClock(NOON)
        self.totara = SandboxTotara(folder / "totara.sqlite", clock=lambda: self.clock.now().timestamp())
        self.people = {AMY: account(AMY, "amy"), BOB: account(BOB, "bob")}
        for person in self.people.values():
            self.totara.add_user(username=person.username, idnumber=person.idnumber)
        self.drop_folder = FlakyDropFolder(folder / "ready", folder / "ready")
        (folder / "ready").mkdir()
        self.settings = CompletionUploadSettings(**settings)
        self.storage = MemoryDriverStorage()
        self.driver = self._create_driver(UploadState(DriverState(self.storage)))

    async def start(self) -> CompletionUpload:
        """Return a new driver, as after a restart, with the state that the previous one saved."""
        await migrate_completion_upload(self.folder, self.storage)
        return self._create_driver(await UploadState.load(self.storage))

    def _create_driver(self, state: UploadState) -> CompletionUpload:

        async def get_account(idnumber: str) -> Account | None:
            return self.people.get(idnumber)

        return CompletionUpload(self.settings, "999", self.drop_folder, self.clock, get_account, state=state)

    def files(self) -> list[Path]:
        return sorted((self.folder / "ready").iterdir())

    def visible_files(self) -> list[Path]:
        return [path for path in self.files() if not path.name.startswith(".")]

    def rows(self) -> list[list[str]]:
        (file,) = self.files()
        return list(csv.reader(io.StringIO(file.read_text(), newline="")))[1:]

    def advance_clock(self, seconds: float) -> None:
        self.clock.set(self.clock.now() + timedelta(seconds=seconds))

    def upload_pending(self) -> str:
        """Upload the pending file and run the import task; return the file's name."""
        (file,) = self.files()
        evidence = file.name.startswith("esrbridge-evidence")
        settings = UploadSettings(action=1, create_evidence=evidence, date_format=self.settings.date_format)
        self.totara.upload_completions(file.read_bytes(), settings=settings)
        file.unlink()
        assert self.totara.run_adhoc() == 1
        return file.name

    def state(self, username: str = "amy") -> tuple[str, str, str]:
        (row,) = [row for row in self.totara.completions("FIRE") if row["username"] == username]
        return row["state"], day(row["completed"]), day(row["expires"])

    def history(self) -> list[tuple[str, str]]:
        return [(day(row["completed"]), day(row["expires"])) for row in self.totara.history("FIRE")]

    def errors(self) -> list[str]:
        return [row["importerrormsg"] for row in self.totara.imports()]


def day(timestamp: int) -> str:
    return datetime.fromtimestamp(timestamp, LONDON).date().isoformat() if timestamp else ""


def fire(idnumber: str, on: str, due: str = "", expires: str = "") -> Certification:
    return Certification(idnumber, "FIRE", on, expires, due)


@pytest.fixture
def site(tmp_path: Path) -> UploadSite:
    upload_site = UploadSite(tmp_path)
    upload_site.totara.add_certification("FIRE", "expiry")
    return upload_site


async def test_a_completion_certifies(site: UploadSite) -> None:
    assert await site.driver.check() == []
    assert await site.driver.record_completion([fire(AMY, "2026-06-01"), fire(BOB, "2026-07-01")]) == [ACCEPTED] * 2
    assert site.rows() == [["amy", "", "FIRE", "2026-06-01", ""], ["bob", "", "FIRE", "2026-07-01", ""]]
    site.upload_pending()
    assert site.errors() == ["", ""]
    assert site.state("amy") == ("certified", "2026-06-01", "2027-06-01")
    assert site.state("bob") == ("certified", "2026-07-01", "2027-07-01")
    await site.driver.close()


@pytest.mark.parametrize("form", ["Y-m-d", "Y/m/d", "d/m/Y", "d-m-Y", "d.m.Y", "m/d/Y"])
async def test_dates_are_written_as_the_form_reads_them(tmp_path: Path, form: str) -> None:
    site = UploadSite(tmp_path, date_format=form)
    site.totara.add_certification("FIRE")
    await site.driver.record_completion([fire(AMY, "2026-02-03")])
    site.upload_pending()
    assert site.state() == ("certified", "2026-02-03", "2027-02-03")


async def test_files_are_written_as_needed_and_no_row_is_sent_twice(site: UploadSite) -> None:
    await site.driver.record_completion([fire(AMY, "2026-06-01")])
    assert await site.driver.record_completion([fire(AMY, "2026-06-01")]) == [ACCEPTED]
    assert await site.driver.record_completion([fire(AMY, "2026-06-01"), fire(BOB, "2026-06-01")]) == [ACCEPTED] * 2
    assert await site.driver.add_evidence([Evidence(AMY, "E1", "Tea", "2026-06-01", "")]) == [ACCEPTED]
    assert [path.name for path in site.files()] == [
        "esrbridge-completions-999-20261122-120000-000001.csv",
        "esrbridge-completions-999-20261122-120000-000002.csv",
        "esrbridge-evidence-999-20261122-120000-000003.csv",
    ]


async def test_another_date_of_a_pair_waits_until_the_file_with_the_first_is_gone(site: UploadSite) -> None:
    assert await site.driver.record_completion([fire(AMY, "2025-12-01")]) == [ACCEPTED]
    assert await site.driver.record_completion([fire(AMY, "2026-06-01")]) == [LATER]
    site.upload_pending()
    assert await site.driver.record_completion([fire(AMY, "2026-06-01")]) == [ACCEPTED]


async def test_a_completion_is_sent_again_only_as_a_retry_days_later(site: UploadSite) -> None:
    completion = fire(AMY, "2026-06-01")
    await site.driver.record_completion([completion])
    site.upload_pending()
    site.driver = await site.start()
    assert await site.driver.record_completion([completion]) == [ACCEPTED]
    site.advance_clock(TWO_DAYS_SECONDS)
    assert await site.driver.record_completion([replace(completion, is_repeat=True)]) == [ACCEPTED]
    assert (site.files(), site.history()) == ([], [])
    assert await site.driver.record_completion([completion]) == [ACCEPTED]
    assert len(site.rows()) == 1


async def test_evidence_is_sent_again_only_to_correct_its_date(site: UploadSite) -> None:
    await site.driver.add_evidence([Evidence(AMY, "E1", "Tea", "2026-06-01", "")])
    site.upload_pending()
    for _ in range(2):
        await site.driver.add_evidence([Evidence(AMY, "E1", "Tea", "2026-05-01", "", replaces=("2026-06-01",))])
    site.upload_pending()
    assert len(site.totara.evidence()) == 2


async def test_two_dates_of_one_person_go_in_two_files_the_older_first(site: UploadSite) -> None:
    both = [fire(AMY, "2026-06-10"), fire(AMY, "2025-06-15")]
    assert await site.driver.record_completion(both) == [LATER, ACCEPTED]
    site.upload_pending()
    site.advance_clock(2)
    assert await site.driver.record_completion(both[:1]) == [ACCEPTED]
    site.upload_pending()
    # The expiry is chained: counted from 15 June, not from the second completion.
    assert site.state() == ("certified", "2026-06-10", "2027-06-15")
    assert site.history() == [("2025-06-15", "2026-06-15")]


async def test_current_and_newer_date_never_share_a_file_so_history_is_kept(site: UploadSite) -> None:
    await site.driver.record_completion([fire(AMY, "2026-01-01"), fire(BOB, "2026-01-02")])
    site.upload_pending()
    site.advance_clock(TWO_DAYS_SECONDS)
    again = [fire(AMY, "2026-01-01"), fire(AMY, "2026-10-01"), fire(BOB, "2026-10-02")]
    assert await site.driver.record_completion(again) == [ACCEPTED, LATER, ACCEPTED]
    site.upload_pending()
    site.advance_clock(2)
    assert await site.driver.record_completion(again[1:2]) == [ACCEPTED]
    site.upload_pending()
    assert "Task left transaction open" not in [event["text"] for event in site.totara.events("log")]
    assert (site.state("amy")[1], site.state("bob")[1]) == ("2026-10-01", "2026-10-02")
    assert sorted(completed for completed, _ in site.history()) == ["2026-01-01", "2026-01-02"]


async def test_duplicate_date_in_a_batch_is_one_row(site: UploadSite) -> None:
    twice = [fire(AMY, "2026-06-01"), fire(AMY, "2026-06-01", due="2026-05-01")]
    assert await site.driver.record_completion(twice) == [ACCEPTED] * 2
    assert len(site.rows()) == 1


@pytest.mark.parametrize(("due", "expires"), [("2026-01-15", "2027-01-15"), ("", "2027-01-10")])
async def test_an_expired_person_is_counted_on_from_the_expiry_that_is_given(
    site: UploadSite, due: str, expires: str
) -> None:
    site.clock.set(datetime(2025, 1, 15, 9, tzinfo=LONDON))
    await site.driver.record_completion([fire(AMY, "2025-01-15")])
    site.upload_pending()
    site.clock.set(datetime(2026, 1, 16, 9, tzinfo=LONDON))
    site.totara.cron()
    assert site.state()[0] == "expired"
    site.advance_clock(2)
    await site.driver.record_completion([fire(AMY, "2026-01-10", due=due)])
    site.upload_pending()
    assert site.state() == ("certified", "2026-01-10", expires)


async def test_unknown_account_is_rejected_and_the_rest_are_sent(site: UploadSite) -> None:
    assert await site.driver.record_completion([fire("999-7", "2026-06-01"), fire(AMY, "2026-06-01")]) == [
        OperationResult("rejected", "account-not-known"),
        ACCEPTED,
    ]
    assert [row[0] for row in site.rows()] == ["amy"]


INVALID_COMPLETIONS: Final = {
    "tomorrow": (fire(AMY, "2026-11-23"), "date-in-future"),
    "no such day": (fire(AMY, "2026-06-31"), "date-invalid"),
    "no date": (fire(AMY, ""), "date-invalid"),
    "other form": (fire(AMY, "20260601"), "date-invalid"),
    "before time": (fire(AMY, "1970-01-01"), "date-invalid"),
    "due on no day": (fire(AMY, "2026-06-01", due="2026-02-31"), "due-date-invalid"),
    "no certification": (Certification(AMY, " ", "2026-06-01", ""), "certification-missing"),
    "long certification": (Certification(AMY, "F" * 101, "2026-06-01", ""), "value-too-long"),
    "odd certification": (Certification(AMY, "F\x00", "2026-06-01", ""), "value-invalid"),
}


@pytest.mark.parametrize("case", INVALID_COMPLETIONS)
async def test_invalid_completion_is_rejected_and_no_file_is_written(site: UploadSite, case: str) -> None:
    wrong, code = INVALID_COMPLETIONS[case]
    assert await site.driver.record_completion([wrong]) == [OperationResult("rejected", code)]
    assert site.files() == []


async def test_a_completion_of_the_day_itself_is_sent_and_esr_s_expiry_is_not(site: UploadSite) -> None:
    assert await site.driver.record_completion([fire(AMY, "2026-11-22", expires="2026-11-21")]) == [ACCEPTED]
    assert site.rows() == [["amy", "", "FIRE", "2026-11-22", ""]]


@pytest.mark.parametrize(
    ("username", "code"), [("Amy", "username-invalid"), ("", "username-invalid"), ("a" * 101, "value-too-long")]
)
async def test_a_user_name_the_upload_cannot_match_is_refused(site: UploadSite, username: str, code: str) -> None:
    site.people[AMY] = account(AMY, username)
    assert await site.driver.record_completion([fire(AMY, "2026-06-01")]) == [OperationResult("rejected", code)]


async def test_a_letter_the_encoding_lacks_is_refused(tmp_path: Path) -> None:
    site = UploadSite(tmp_path, encoding="ISO-8859-1")
    wrong = Evidence(AMY, "E1", "Łifting", "2026-06-01", "")
    right = Evidence(BOB, "E2", "Lífting", "2026-06-01", "")
    assert await site.driver.add_evidence([wrong, right]) == [OperationResult("rejected", "encoding"), ACCEPTED]
    assert "Lífting" in site.files()[0].read_text("iso-8859-1")


async def test_rows_beyond_the_file_limit_wait(tmp_path: Path) -> None:
    site = UploadSite(tmp_path, rows=1)
    batch = [fire(AMY, "2026-06-01"), fire(BOB, "2026-06-01")]
    assert await site.driver.record_completion(batch) == [ACCEPTED, LATER]
    assert len(site.rows()) == 1


async def test_evidence_goes_in_a_file_of_its_own_and_becomes_an_item(site: UploadSite) -> None:
    site.totara.add_certification("TEA", shortname="Tea")
    evidence = Evidence(AMY, "300-7", "Tea", "2026-06-01", "2027-06-01")
    assert await site.driver.add_evidence([evidence]) == [ACCEPTED]
    assert site.rows() == [["amy", "Tea", "ESR-300-7", "2026-06-01", ""]]
    assert site.upload_pending().startswith("esrbridge-evidence-999-")
    (item,) = site.totara.evidence()
    assert (item["name"], item["idnumber"], day(item["completiondate"])) == (
        "Completed certification : Tea",
        "ESR-300-7",
        "2026-06-01",
    )
    assert site.totara.completions() == []  # although a certification has that short name


async def test_evidence_is_sent_once_whatever_happens_to_the_process(site: UploadSite) -> None:
    evidence, other = (Evidence(AMY, key, "Tea", "2026-06-01", "") for key in ("E1", "E2"))
    assert await site.driver.add_evidence([evidence, evidence]) == [ACCEPTED] * 2
    site.upload_pending()
    for driver in (site.driver, await site.start()):
        assert await driver.add_evidence([evidence]) == [ACCEPTED]
    site.advance_clock(2)
    assert await site.driver.add_evidence([evidence, other]) == [ACCEPTED] * 2
    site.upload_pending()
    assert [item["idnumber"] for item in site.totara.evidence()] == ["ESR-E1", "ESR-E2"]


async def test_one_reference_of_two_people_does_not_share_a_file(site: UploadSite) -> None:
    """If an idnumber appears with two short names, Totara fails all of its rows."""
    both = [Evidence(AMY, "E1", "Tea", "2026-06-01", ""), Evidence(BOB, "E1", "Coffee", "2026-06-01", "")]
    assert await site.driver.add_evidence(both) == [ACCEPTED, LATER]


@pytest.mark.parametrize(
    ("wrong", "code"),
    [
        (Evidence(AMY, " ", "Tea", "2026-06-01", ""), "reference-missing"),
        (Evidence(AMY, "E" * 97, "Tea", "2026-06-01", ""), "value-too-long"),
        (Evidence(AMY, "E1", "", "2026-06-01", ""), "name-blank"),
        (Evidence(AMY, "E1", "T" * 256, "2026-06-01", ""), "value-too-long"),
        (Evidence(AMY, "E1", "Tea", "2026-11-23", ""), "date-in-future"),
        (Evidence("999-7", "E1", "Tea", "2026-06-01", ""), "account-not-known"),
    ],
)
async def test_invalid_evidence_is_rejected(site: UploadSite, wrong: Evidence, code: str) -> None:
    assert await site.driver.add_evidence([wrong]) == [OperationResult("rejected", code)]
    assert site.files() == []


STEPS: Final = ("stage", "publish")


@pytest.mark.parametrize("taken", [True, False])
@pytest.mark.parametrize("step", STEPS)
@pytest.mark.parametrize("done", [True, False])
async def test_a_process_that_dies_as_it_places_a_file_neither_loses_nor_doubles_it(
    site: UploadSite, monkeypatch: pytest.MonkeyPatch, step: str, done: bool, taken: bool
) -> None:
    """``done``: crash just after the step rather than just before; ``taken``: the file is uploaded meanwhile."""
    evidence = Evidence(AMY, "E1", "Tea", "2026-06-01", "")

    async def die(*arguments: Any) -> None:
        if done:
            await getattr(LocalDropFolder, step)(site.drop_folder, *arguments)
        raise SystemExit

    with monkeypatch.context() as patch:
        patch.setattr(site.drop_folder, step, die)
        with pytest.raises(SystemExit):
            await site.driver.add_evidence([evidence])
    if taken and site.visible_files():
        site.upload_pending()
    site.driver = await site.start()
    for _ in range(2):
        assert await site.driver.add_evidence([evidence]) == [ACCEPTED]
        if site.visible_files():
            site.upload_pending()
    assert len(site.totara.evidence()) == 1


async def test_file_is_published_only_after_its_state_is_saved(
    site: UploadSite, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def fail(_: Any) -> None:
        raise ConnectionError

    evidence = Evidence(AMY, "E1", "Tea", "2026-06-01", "")
    with monkeypatch.context() as patch:
        patch.setattr(site.storage, "save", fail)
        for _ in range(2):
            with pytest.raises(ConnectionError):
                await site.driver.add_evidence([evidence])
    assert site.visible_files() == []
    assert await site.driver.add_evidence([evidence]) == [ACCEPTED]
    assert len(site.visible_files()) == 1


async def test_failed_delivery_is_sent_again(site: UploadSite) -> None:
    site.drop_folder.unavailable = True
    with pytest.raises(LmsUnavailableError):
        await site.driver.record_completion([fire(AMY, "2026-06-01")])
    site.drop_folder.unavailable = False
    site.advance_clock(2)
    assert await site.driver.record_completion([fire(AMY, "2026-06-01")]) == [ACCEPTED]
    assert len(site.rows()) == 1


async def test_a_file_of_another_trust_that_waits_is_not_taken_for_ours(site: UploadSite) -> None:
    site.drop_folder.unavailable = True
    with pytest.raises(LmsUnavailableError):
        await site.driver.record_completion([fire(AMY, "2026-06-01")])
    site.drop_folder.unavailable = False
    (site.folder / "ready" / "esrbridge-completions-998-20261122-120000-000001.csv").write_bytes(b"")
    assert await site.driver.record_completion([fire(AMY, "2026-06-01")]) == [ACCEPTED]
    assert len(site.files()) == 2


async def test_saved_state_has_no_personal_data(site: UploadSite) -> None:
    await site.driver.add_evidence([Evidence(AMY, "E1", "Tea", "2026-06-01", "")])
    text = str(site.storage.entries)
    assert not any(word in text for word in ("amy", AMY, "Tea", "2026-06-01"))


@pytest.mark.parametrize("content", ["", "[]", '{"number": 1}', '{"number": "x", "name": "", "pending": []}'])
async def test_invalid_state_file_is_reported(site: UploadSite, content: str) -> None:
    (site.folder / "memory.json").write_text(content)
    with pytest.raises(
        ConfigurationError, match=r"not a valid state file for the completion upload driver\. Remove it"
    ):
        await site.start()


async def test_a_folder_that_is_not_there_is_found_before_anything_is_sent(site: UploadSite) -> None:
    (site.folder / "ready").rmdir()
    with pytest.raises(LmsUnavailableError):
        await site.driver.check()


async def test_empty_batch_has_no_results(site: UploadSite) -> None:
    assert await site.driver.record_completion([]) == []
    assert await site.driver.add_evidence([]) == []


@pytest.mark.parametrize("remote", [False, True])
async def test_every_drop_folder_lists_pending_files_by_pattern(tmp_path: Path, remote: bool) -> None:
    drop_folder: DropFolder = LocalDropFolder(tmp_path / "In", tmp_path / "Out")
    (tmp_path / "In").mkdir()
    if remote:
        drop_folder = RemoteDropFolder(make_remote(Connection(path=tmp_path)), "In", "Out")
    assert not await drop_folder.list_pending(FILE_PATTERN)
    await drop_folder.deliver("other.csv", b"x")
    assert not await drop_folder.list_pending(FILE_PATTERN)
    await drop_folder.deliver("esrbridge-evidence-1.csv", b"x")
    assert await drop_folder.list_pending(FILE_PATTERN)


async def test_a_trust_may_name_it_for_learning_and_for_nothing_else(tmp_path: Path) -> None:
    lms = LmsSettings(routes=Routes(learning="totara-completion-upload"))
    records = FakeBridgeRecords(account(AMY, "user-999"))
    site = await create_drivers(build_trust_config(vpd="999", lms=lms), tmp_path, FixedClock(NOON), records)
    assert site.learning is not None
    assert await site.learning.record_completion([fire(AMY, "2026-06-01")]) == [ACCEPTED]
    (file,) = (tmp_path / "999" / "completion-upload" / "ready").iterdir()
    assert "user-999,,FIRE,2026-06-01," in file.read_text()
    with pytest.raises(ValueError, match="does not manage accounts"):
        LmsSettings(driver="totara-completion-upload")
    with pytest.raises(ValueError, match="does not support job assignments"):
        LmsSettings(routes=Routes(jobs="totara-completion-upload"))


DAYS = st.dates(datetime(2025, 1, 1).date(), datetime(2026, 11, 22).date()).map(lambda value: value.isoformat())  # noqa: DTZ001
BATCH = st.lists(st.tuples(st.sampled_from(["amy", "bob"]), st.sampled_from(["FIRE", "SGA"]), DAYS), max_size=12)


@given(batch=BATCH, limit=st.integers(1, 4))
def test_no_file_holds_two_rows_of_one_person_and_certification(
    batch: Sequence[tuple[str, str, str]], limit: int
) -> None:
    settings = CompletionUploadSettings()
    built = [
        completion_row(Certification("", certification, on, ""), username, NOON.date(), settings)
        for username, certification, on in batch
    ]
    rows = [row for row in built if not isinstance(row, str)]
    assert len(rows) == len(batch)
    files = []
    while rows:  # selected rows are sent; the rest wait for the next file
        chosen = select_rows(rows, limit)
        files.append(list(csv.reader(io.StringIO(render_csv(chosen, settings).decode(), newline=""))))
        rows = [row for row in rows if row.digest not in {selected.digest for selected in chosen}]
    sent = [(row[0], row[2], row[3]) for file in files for row in file[1:]]
    assert all(file[0] == list(COLUMNS) and 1 < len(file) <= limit + 1 for file in files)
    assert all(len({(row[0], row[2]) for row in file[1:]}) == len(file) - 1 for file in files)
    assert sorted(sent) == sorted(set(batch))
    for pair in {(username, certification) for username, certification, _ in batch}:
        days = [on for username, certification, on in sent if (username, certification) == pair]
        assert days == sorted(days)


RELEASED: Final = {
    "number": 2,
    "files": [
        {
            "name": "esrbridge-completions-999-20261122-120000-000002.csv",
            "rows": ["fe85fdf51ea885460f6cf0d2eb926a91"],
            "groups": ["70fa7f67450e6b7284db2dc2581363bf"],
        }
    ],
    "evidence": ["08917d3903851672867d8ccf74b1570b"],
}
"""The state file of release 0.1.0, with AMY's fire training pending and her evidence already uploaded."""
EARLIER: Final = {"name": RELEASED["files"][0]["name"], "pending": RELEASED["files"][0]["rows"]}  # type: ignore[index]


@pytest.mark.parametrize("former", [RELEASED, RELEASED | EARLIER], ids=["0.1.0", "of one file"])
async def test_state_file_of_an_earlier_release_is_migrated_once(site: UploadSite, former: dict[str, Any]) -> None:
    (site.folder / "memory.json").write_text(json.dumps(former))
    (site.folder / "ready" / EARLIER["name"]).write_text("lies there")
    driver = await site.start()
    (site.folder / "memory.json").write_text("no more")
    for instance in (driver, await site.start()):
        assert await instance.record_completion([fire(AMY, "2026-06-01")]) == [ACCEPTED]
        assert await instance.add_evidence([Evidence(AMY, "E1", "Tea", "2026-06-01", "")]) == [ACCEPTED]
    assert len(site.files()) == 1
    assert await driver.record_completion([fire(BOB, "2026-06-01")]) == [ACCEPTED]
    assert site.files()[1].name.endswith("-000003.csv")


async def test_pending_evidence_in_a_state_file_is_not_sent_again_once_it_is_collected(site: UploadSite) -> None:
    file = {"name": "esrbridge-evidence-999-20261122-120000-000002.csv", "rows": RELEASED["evidence"], "groups": []}
    (site.folder / "memory.json").write_text(json.dumps({"number": 2, "files": [file], "evidence": []}))
    driver = await site.start()
    assert await driver.add_evidence([Evidence(AMY, "E1", "Tea", "2026-06-01", "")]) == [ACCEPTED]
    assert site.files() == []
