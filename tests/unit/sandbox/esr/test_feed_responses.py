"""How the sandbox ESR handles confirmations of its own files, and requests for a full file."""

import shutil
from datetime import UTC, date, datetime, timedelta
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from sandbox.esr.confirmations import FileConfirmation, InvalidInboundFileError, read_confirmation
from sandbox.esr.format import FileName, build_file, format_midnight, format_record, split_lines, split_record
from sandbox.esr.system import SandboxEsr
from sandbox.esr.watch import import_feed_files, watch_folders
from shared.common.clock import FixedClock
from shared.errors import ConfigurationError

PUBLISHED = Path(__file__).parent / "published"
FULL = "CS_999_CST_CSF_20260302_00000001.DAT"
CHANGES = "CS_999_CST_CSC_20260303_00000002.DAT"
CONFIRMATION = "CS_999_CST_CTC_20260303_00000002.DAT"
DAY = date(2026, 3, 2)
NOON = datetime(2026, 3, 3, 12)  # noqa: DTZ001 - UK local time, as the files have it


class EsrRig:
    """An ESR that sent the published files, and its two folders."""

    def __init__(self, folder: Path) -> None:
        self.esr = SandboxEsr(folder / "esr.sqlite", "999")
        self.to_esr, self.from_esr = folder / "to-esr", folder / "from-esr"
        self.to_esr.mkdir(exist_ok=True)
        self.from_esr.mkdir(exist_ok=True)
        for name in (FULL, CHANGES):
            shutil.copy(PUBLISHED / name, self.from_esr / name)
        import_feed_files(folder / "esr.sqlite", "999", self.from_esr)

    def submit(self, name: str, content: bytes, now: datetime = NOON) -> list[str]:
        """Put a file in ESR's inbox, process it, and return all violations."""
        (self.to_esr / name).write_bytes(content)
        assert self.esr.confirm_completions(self.to_esr, self.from_esr, now) == []
        return self.esr.inspect().violations()

    def confirm(self, number: int = 2, **changes: str) -> list[str]:
        """Send the published confirmation with this number and these column changes; return all violations."""
        summary, detail = CFH | pick(changes, CFH), CFD | pick(changes, CFD)
        return self.submit(*ctc(number, format_record("CFH", summary), format_record("CFD", detail)))


CFH = {
    "confirmed_file": CHANGES,
    "file_status": "PARTIAL",
    "records_read": "9",
    "records_success": "8",
    "records_warning": "0",
    "records_failed": "1",
    "message_type": "WARNING",
    "message_code": "F000",
    "message_text": "1 of 9 records was not loaded",
}
CFD = {
    "record_position": "8",
    "confirmed_record_type": "CMA",
    "echoed_reference": "12000032",
    "load_status": "FAIL",
    "message_type": "ERROR",
    "message_code": "B201",
    "message_text": "Person ID 9000099 is not known to the receiver",
    "person_id": "9000099",
}


def pick(changes: dict[str, str], columns: dict[str, str]) -> dict[str, str]:
    return {name: value for name, value in changes.items() if name in columns}


def ctc(number: int, *records: str) -> tuple[str, bytes]:
    name = FileName("999", "CTC", date(2026, 3, 3), number)
    created, previous = "20260303 041000", "20260302 040000"
    return str(name), build_file(name, created=created, previous=previous, current="20260303 040000", records=records)


@pytest.fixture
def trust(tmp_path: Path) -> EsrRig:
    return EsrRig(tmp_path)


# --- confirmations ----------------------------------------------------------------------------------------------


def test_the_published_confirmation_is_understood(trust: EsrRig) -> None:
    assert trust.esr.inspect().confirmation(CHANGES) is None
    assert trust.submit(CONFIRMATION, (PUBLISHED / CONFIRMATION).read_bytes()) == []
    assert trust.esr.inspect().confirmation(CHANGES) == FileConfirmation(CONFIRMATION, CHANGES, "PARTIAL", 9, 8, 0, 1)
    assert trust.esr.inspect().refused_records(CHANGES) == [(8, "B201")]
    assert trust.esr.inspect().confirmation(FULL) is None
    assert trust.esr.inspect().refused_records(FULL) == []


def test_reading_a_confirmation_again_changes_nothing(trust: EsrRig) -> None:
    content = (PUBLISHED / CONFIRMATION).read_bytes()
    for _ in range(2):
        assert trust.submit(CONFIRMATION, content) == []
    (trust.to_esr / CONFIRMATION).unlink()
    assert trust.submit(CONFIRMATION, content) == []
    assert trust.esr.inspect().refused_records(CHANGES) == [(8, "B201")]


def test_esr_with_a_generated_trust_remembers_what_it_sent(tmp_path: Path) -> None:
    esr = SandboxEsr(tmp_path / "esr.sqlite", "999")
    esr.populate(30, DAY)
    files = [esr.write_full(tmp_path / "out", DAY), esr.write_changes(tmp_path / "out", DAY + timedelta(1))]
    for number, path in enumerate(files, start=1):
        sent = [split_record(line) for line in split_lines(path.read_bytes())[1:-1]]
        person = next(index for index, fields in enumerate(sent, start=1) if fields[0] == "ASA")
        count = {"records_read": str(len(sent)), "records_success": str(len(sent) - 1)}
        summary = CFH | {"confirmed_file": path.name} | count
        detail = {"record_position": str(person), "confirmed_record_type": "ASA", "person_id": ""}
        name, content = ctc(
            number,
            format_record("CFH", summary),
            format_record("CFD", CFD | detail | {"echoed_reference": sent[person - 1][2]}),
        )
        (tmp_path / name).write_bytes(content)
        esr.confirm_completions(tmp_path, tmp_path / "out", NOON)
        assert esr.inspect().violations() == []
        assert esr.inspect().refused_records(path.name) == [(person, "B201")]


@pytest.mark.parametrize(
    "changes",
    [
        {"file_status": "SUCCESS", "message_type": "", "message_code": "", "message_text": ""},
        {"file_status": "FAIL", "message_type": "ERROR", "message_code": "F005"},
        {"file_status": "DUPLICATE", "message_code": "F007"},
    ],
)
def test_file_can_be_confirmed_as_success_fail_or_duplicate(trust: EsrRig, changes: dict[str, str]) -> None:
    accepted = changes["file_status"] == "SUCCESS"
    counts = {
        "records_read": "9" if accepted else "0",
        "records_success": "9" if accepted else "0",
        "records_failed": "0",
    }
    assert trust.submit(*ctc(1, format_record("CFH", CFH | counts | changes))) == []
    confirmation = trust.esr.inspect().confirmation(CHANGES)
    assert confirmation is not None
    assert (confirmation.status, confirmation.records_read, confirmation.records_failed) == (
        changes["file_status"],
        9 if accepted else 0,
        0,
    )


def test_duplicate_does_not_replace_the_earlier_confirmation(trust: EsrRig) -> None:
    zero_counts = {"records_read": "0", "records_success": "0", "records_failed": "0"}
    duplicate = CFH | zero_counts | {"file_status": "DUPLICATE", "message_code": "F007"}
    assert trust.confirm(1) == []
    assert trust.submit(*ctc(2, format_record("CFH", duplicate))) == []
    confirmation = trust.esr.inspect().confirmation(CHANGES)
    assert confirmation is not None
    assert confirmation.status == "PARTIAL"


def test_refused_file_can_be_accepted_later(trust: EsrRig) -> None:
    zero_counts = {"records_read": "0", "records_success": "0", "records_failed": "0"}
    refused = CFH | zero_counts | {"file_status": "FAIL", "message_type": "ERROR", "message_code": "F005"}
    assert trust.submit(*ctc(1, format_record("CFH", refused))) == []
    assert trust.confirm(2) == []
    confirmation = trust.esr.inspect().confirmation(CHANGES)
    assert confirmation is not None
    assert confirmation.status == "PARTIAL"


def test_a_record_that_was_loaded_with_a_warning_is_not_refused(trust: EsrRig) -> None:
    warned = CFD | {"record_position": "9", "confirmed_record_type": "CMD", "echoed_reference": "12000002"}
    warned |= {"load_status": "SUCCESS", "message_type": "WARNING", "message_code": "R109", "person_id": ""}
    name, content = ctc(
        1, format_record("CFH", CFH | {"records_warning": "1"}), format_record("CFD", CFD), format_record("CFD", warned)
    )
    assert trust.submit(name, content) == []
    assert trust.esr.inspect().refused_records(CHANGES) == [(8, "B201")]


@pytest.mark.parametrize(
    ("changes", "complaint"),
    [
        ({"confirmed_file": FULL.replace("CSF", "CSC")}, "was never sent"),
        ({"confirmed_file": FULL}, "reports 9 records read, but 19 were sent"),
        ({"records_read": "10", "records_success": "9"}, "reports 10 records read, but 9 were sent"),
        ({"records_success": "9"}, "CFH: 9 read, 9 loaded"),
        ({"records_warning": "9"}, "CFH: 9 read, 8 loaded (9 with a warning)"),
        ({"records_read": "nine"}, "a count is not a number"),
        ({"records_read": "9.0"}, "a count is not a number"),
        ({"records_read": "\xb2"}, "a count is not a number"),
        ({"record_position": "\xb2"}, "is out of order or was never sent"),
        ({"file_status": "SUCCESS"}, "status SUCCESS is inconsistent"),
        ({"file_status": "FAIL"}, "status FAIL is inconsistent"),
        ({"file_status": "DUPLICATE"}, "status DUPLICATE is inconsistent"),
        ({"file_status": "GOOD"}, "status GOOD is inconsistent"),
        ({"file_status": ""}, "status blank is inconsistent"),
        ({"records_success": "9", "records_failed": "0"}, "status PARTIAL is inconsistent"),
        ({"records_success": "7", "records_failed": "2"}, "CFH reports 2 failed, but the CFD records list 1"),
        ({"record_position": "10"}, "record 10 is out of order or was never sent"),
        ({"record_position": "0"}, "record 0 is out of order or was never sent"),
        ({"record_position": "x"}, "record x is out of order or was never sent"),
        ({"record_position": "7"}, "does not match the record sent at position 7"),
        ({"confirmed_record_type": "CMD"}, "does not match the record sent at position 8"),
        ({"echoed_reference": "9000099"}, "does not match the record sent at position 8"),
        ({"load_status": "SUCCESS"}, "record 8 is neither"),
        ({"message_type": "", "message_code": ""}, "is inconsistent with the counts or message"),
        ({"message_code": "F" * 11}, "message code or text is too long"),
        ({"message_text": "x" * 201}, "message code or text is too long"),
        ({"message_code": ""}, "invalid combination of message type and code"),
    ],
)
def test_incorrect_or_inconsistent_confirmation_is_a_violation(
    trust: EsrRig, changes: dict[str, str], complaint: str
) -> None:
    [violation] = trust.confirm(2, **changes)
    assert violation.startswith(f"{CONFIRMATION}: ")
    assert complaint in violation
    assert trust.esr.inspect().confirmation(CHANGES) is None


def test_repeated_or_out_of_order_record_is_a_violation(trust: EsrRig) -> None:
    two = CFH | {"records_success": "7", "records_failed": "2"}
    [violation] = trust.submit(*ctc(1, format_record("CFH", two), format_record("CFD", CFD), format_record("CFD", CFD)))
    assert "record 8 is out of order" in violation


def test_failed_record_with_an_esr_id_is_a_violation(trust: EsrRig) -> None:
    with_id = format_record("CFD", CFD | {"esr_record_id": "12000032"})
    [violation] = trust.submit(*ctc(1, format_record("CFH", CFH), with_id))
    assert "record 8 is neither" in violation


@pytest.mark.parametrize(
    ("old", "new", "complaint"),
    [
        (b"HDR~CS_999", b"HDR~CS_998", "the header has the wrong file name or VPD"),
        (b"041000~999~", b"041000~998~", "the header has the wrong file name or VPD"),
        (b"~20260303 041000", b"~20260303 246000", "the header contains an invalid timestamp"),
        (b"~20260302 040000", b"~20260230 040000", "the header contains an invalid timestamp"),
        (b"~20260302 040000", b"~20260304 040000", "run times are out of order"),
        (b"~20260303 040000", b"~20260304 040000", "the end date does not match the file name"),
        (b"~01\r\n", b"~02\r\n", "version 01"),
        (b"~01\r\n", b"~01~\r\n", "with 7 columns"),
        (b"HDR~", b"HDX~", "the header must be an HDR record"),
        (b"TRL~2", b"TRL~3", "its record count is not 2"),
        (b"TRL~2\r\n", b"", "the trailer is missing or its record count is not 1"),
        (b"TRL~2\r\n", b"TRL~2", "does not end with CR LF"),
        (b"\r\nCFD", b"\nCFD", "does not end with CR LF"),
        (b"\r\nCFD", b"\r\n\r\nCFD", "a line is blank"),
        (b"~9000099~~", b"~9000099~", "CFD has 10 columns, not 11"),
        (b"CFD~8", b"CFX~8", "one CFH record followed only by CFD records"),
        (b"CFH~", b"CFD~", "one CFH record followed only by CFD records"),
    ],
)
def test_malformed_confirmation_is_a_violation(trust: EsrRig, old: bytes, new: bytes, complaint: str) -> None:
    content = (PUBLISHED / CONFIRMATION).read_bytes()
    assert content.count(old) == 1
    [violation] = trust.submit(CONFIRMATION, content.replace(old, new))
    assert complaint in violation
    assert trust.esr.inspect().confirmation(CHANGES) is None


@pytest.mark.parametrize(
    ("name", "complaint"),
    [
        (CONFIRMATION.lower(), "name does not match the required format"),
        (CONFIRMATION.replace("_00000002", "_2"), "name does not match the required format"),
        (CONFIRMATION.replace("999", "998"), "VPD 998 does not match this trust"),
    ],
)
def test_wrongly_named_confirmation_is_a_violation(trust: EsrRig, name: str, complaint: str) -> None:
    [violation] = trust.submit(name, (PUBLISHED / CONFIRMATION).read_bytes())
    assert complaint in violation


def test_changed_or_second_confirmation_is_a_violation(trust: EsrRig) -> None:
    assert trust.confirm(2) == []
    [violation] = trust.confirm(2, message_text="other")
    assert violation == f"{CONFIRMATION}: received again with different content"
    [_, violation] = trust.confirm(3)
    assert violation.endswith(f"{CHANGES} was already confirmed by {CONFIRMATION}")
    assert trust.esr.inspect().refused_records(CHANGES) == [(8, "B201")]


def test_confirmations_are_numbered_without_a_gap(trust: EsrRig) -> None:
    summary = CFH | {"confirmed_file": FULL, "file_status": "SUCCESS", "records_read": "19", "records_success": "19"}
    summary |= {"records_failed": "0", "message_type": "", "message_code": "", "message_text": ""}
    assert trust.submit(*ctc(7, format_record("CFH", summary))) == []
    [violation] = trust.confirm(9)
    assert violation.endswith("expected sequence number 00000008")
    assert trust.esr.inspect().confirmation(CHANGES) is not None


def test_confirmations_are_read_in_sequence_order(trust: EsrRig) -> None:
    summary = CFH | {"confirmed_file": FULL, "file_status": "SUCCESS", "records_read": "19", "records_success": "19"}
    summary |= {"records_failed": "0", "message_type": "", "message_code": "", "message_text": ""}
    name, content = ctc(9, format_record("CFH", summary))
    (trust.to_esr / name).write_bytes(content)
    assert trust.confirm(10) == []


@given(data=st.data())
def test_damaged_confirmation_is_rejected_or_means_the_same(data: st.DataObject) -> None:
    original = (PUBLISHED / CONFIRMATION).read_bytes()
    sent = [("", "")] * 7 + [("CMA", "12000032"), ("CMD", "12000002")]
    offset = data.draw(st.integers(0, len(original) - 1))
    inserted = data.draw(st.binary(max_size=3) | st.sampled_from([b"~", b"\r\n", b"0"]))
    damaged = original[:offset] + inserted + original[offset + data.draw(st.integers(0, 5)) :]
    try:
        confirmed, refused = read_confirmation(CONFIRMATION, damaged, "999", {CHANGES: sent}.get)
    except InvalidInboundFileError:
        return
    # Only damage to a code, a free text or a still-consistent warning count can get this far.
    assert (confirmed.file, confirmed.records_read, confirmed.records_failed) == (CHANGES, 9, 1)
    assert [record.position for record in refused] == [8]


# --- requests ---------------------------------------------------------------------------------------------------


def csr(day: str, timestamp: str = "", number: int = 1) -> tuple[str, bytes]:
    name = f"CS_999_CST_CSR_{day}_{number:08d}.DAT"
    return name, f"HDR~{name}~{timestamp or day + ' 000000'}\r\n".encode()


@pytest.fixture
def living(tmp_path: Path) -> EsrRig:
    """An ESR with a generated trust that has sent a full file up to 2 March and changes up to 3 March."""
    (tmp_path / "own").mkdir()
    trust = EsrRig(tmp_path)
    trust.esr = SandboxEsr(tmp_path / "own" / "esr.sqlite", "999")
    trust.esr.populate(40, DAY)
    trust.esr.write_full(trust.from_esr, DAY)
    trust.esr.write_changes(trust.from_esr, DAY + timedelta(1))
    return trust


def header(path: Path) -> list[str]:
    return split_record(split_lines(path.read_bytes())[0])


def test_requested_full_file_is_written_when_due_and_changes_follow(living: EsrRig) -> None:
    assert living.submit(*csr("20260304")) == []
    assert living.esr.write_requested(living.from_esr, datetime(2026, 3, 3, 23, 59)) == []  # noqa: DTZ001
    [full] = living.esr.write_requested(living.from_esr, datetime(2026, 3, 4, 3, 15))  # noqa: DTZ001
    assert full.name == "CS_999_CST_CSF_20260304_00000003.DAT"
    assert header(full)[4:6] == ["00000000 000000", "20260304 000000"]
    changes = living.esr.write_changes(living.from_esr, date(2026, 3, 5))
    assert changes.name == "CS_999_CST_CSC_20260305_00000004.DAT"
    assert header(changes)[4:6] == ["20260304 000000", "20260305 000000"]
    assert living.esr.write_requested(living.from_esr, datetime(2026, 3, 5, 3, 15)) == []  # noqa: DTZ001


def test_full_file_is_the_same_with_or_without_prior_changes(tmp_path: Path) -> None:
    bodies = []
    for changes_first in (False, True):
        folder = tmp_path / str(changes_first)
        folder.mkdir()
        esr = SandboxEsr(folder / "esr.sqlite", "999")
        esr.populate(40, DAY)
        esr.write_full(folder, DAY)
        name, content = csr("20260303")
        (folder / name).write_bytes(content)
        esr.confirm_completions(folder, folder, datetime(2026, 3, 2, 18))  # noqa: DTZ001
        if changes_first:
            esr.write_changes(folder, date(2026, 3, 3), with_faults=False)
        [full] = esr.write_requested(folder, datetime(2026, 3, 3, 6))  # noqa: DTZ001
        assert header(full)[5] == format_midnight(date(2026, 3, 3))
        assert full.name.endswith("3.DAT" if changes_first else "2.DAT")
        bodies.append(split_lines(full.read_bytes())[1:])
        assert header(esr.write_changes(folder, date(2026, 3, 4)))[4] == "20260303 000000"
    assert bodies[0] == bodies[1]


def test_changes_file_cannot_skip_a_requested_full_file(living: EsrRig) -> None:
    assert living.submit(*csr("20260304")) == []
    with pytest.raises(ConfigurationError, match="as at 2026-03-04 was requested"):
        living.esr.write_changes(living.from_esr, date(2026, 3, 5))
    living.esr.write_changes(living.from_esr, date(2026, 3, 4))
    living.esr.write_requested(living.from_esr, datetime(2026, 3, 4, 6))  # noqa: DTZ001
    living.esr.write_changes(living.from_esr, date(2026, 3, 5))


def test_request_is_fulfilled_only_once(living: EsrRig) -> None:
    for _ in range(2):
        assert living.submit(*csr("20260304")) == []
    now = datetime(2026, 3, 4, 6, tzinfo=UTC)
    assert len(living.esr.write_requested(living.from_esr, now)) == 1
    assert living.esr.confirm_completions(living.to_esr, living.from_esr, now) == []
    assert living.esr.write_requested(living.from_esr, now) == []
    assert living.esr.inspect().violations() == []


def test_several_requests_are_fulfilled_in_their_order(living: EsrRig) -> None:
    for day in ("20260305", "20260304"):
        assert living.submit(*csr(day)) == []
    paths = living.esr.write_requested(living.from_esr, datetime(2026, 3, 5, 6))  # noqa: DTZ001
    assert [path.name[-21:-4] for path in paths] == ["20260304_00000003", "20260305_00000004"]


@pytest.mark.parametrize(
    ("request_", "complaint"),
    [
        (csr("20260303"), "arrived after the requested time"),
        (csr("20260302"), "arrived after the requested time"),
        (csr("20260304", "20260304 120000"), "must be midnight"),
        (csr("20260304", "20260304 000001"), "must be midnight"),
        (csr("20260304", "20260305 000000"), "file name does not match the requested time"),
        (csr("20260304", "20260231 000000"), "the requested time is not a valid timestamp"),
        (csr("20260304", "20260304"), "the requested time is not a valid timestamp"),
        (csr("20260304", number=2), "must have sequence number 00000001"),
        ((csr("20260304")[0].replace("999", "998"), csr("20260304")[1]), "VPD 998"),
        ((csr("20260304")[0], csr("20260305")[1]), "HDR, the file name and a timestamp"),
        ((csr("20260304")[0], csr("20260304")[1] + b"TRL~0\r\n"), "must be a single line"),
        ((csr("20260304")[0], csr("20260304")[1].replace(b" 000000", b" 000000~01")), "must be a single line"),
        ((csr("20260304")[0], csr("20260304")[1].strip()), "CR LF"),
        ((csr("20260304")[0], b""), "must be a single line"),
        ((csr("20260304")[0].lower(), csr("20260304")[1]), "name does not match the required format"),
    ],
)
def test_late_or_malformed_request_is_an_unfulfilled_violation(
    living: EsrRig, request_: tuple[str, bytes], complaint: str
) -> None:
    [violation] = living.submit(*request_)
    assert complaint in violation
    assert living.esr.write_requested(living.from_esr, datetime(2026, 3, 9)) == []  # noqa: DTZ001


def test_a_request_is_in_time_until_its_midnight_in_the_uk(living: EsrRig) -> None:
    last = datetime(2026, 6, 3, 22, 59, 59, tzinfo=UTC)  # 23:59:59 in the UK's summer
    name, content = csr("20260604")
    assert living.submit(name, content, last) == []
    [violation] = living.submit(*csr("20260605"), last + timedelta(days=1, seconds=1))
    assert "arrived after the requested time" in violation


def test_request_for_a_closed_window_is_a_violation(living: EsrRig) -> None:
    living.esr.write_changes(living.from_esr, date(2026, 3, 6))
    [violation] = living.submit(*csr("20260305"))
    assert "that window is closed" in violation


def test_watch_reads_confirmations_and_fulfils_requests(trust: EsrRig, tmp_path: Path) -> None:
    state = tmp_path / "esr.sqlite"
    (trust.to_esr / CONFIRMATION).write_bytes((PUBLISHED / CONFIRMATION).read_bytes())
    name, content = csr("20260304")
    (trust.to_esr / name).write_bytes(content)
    clock = FixedClock(NOON)
    assert list(watch_folders(state, "999", tmp_path, max_polls=1, clock=clock)) == []
    assert trust.esr.inspect().violations() == []
    assert trust.esr.inspect().refused_records(CHANGES) == [(8, "B201")]
    clock.set(NOON + timedelta(days=1))
    expected = "CS_999_CST_CSF_20260304_00000003.DAT"
    assert list(watch_folders(state, "999", tmp_path, max_polls=2, clock=clock)) == [
        f"wrote {expected}"
    ]  # and it is not imported
    assert people(tmp_path / "from-esr" / expected) == people(PUBLISHED / FULL)  # no people were generated


def people(path: Path) -> set[str]:
    return {fields[6] for line in split_lines(path.read_bytes()) if (fields := split_record(line))[0] == "PRA"}
