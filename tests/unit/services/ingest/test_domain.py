"""File admission: strictly by number, one file at a time, and a code for each hold or refusal."""

import random
from collections.abc import Sequence
from dataclasses import replace
from datetime import date, datetime, timedelta

import pytest
from hypothesis import given
from hypothesis import strategies as st

from services.ingest.domain import (
    FEED_STREAM,
    LMS_STREAM,
    AbsenceCount,
    AdmissionDecision,
    AdmissionPolicy,
    StreamFile,
    decide_admissions,
    is_repeat_full_file,
    next_snapshot_time,
)
from shared.contracts.choices import FileStatus

CMC = "cmc"
FIRST = date(2026, 3, 2)


def window(seq: int) -> datetime:
    """Return the end of the window of file ``seq``: midnight of its day."""
    return datetime(2026, 3, 1) + timedelta(days=seq)  # noqa: DTZ001 - ESR writes UK local times


def file(
    seq: int,
    status: FileStatus = "checked",
    *,
    mode: str = "changes",
    code: str = "",
    day: date | None = None,
    sha: str = "a",
) -> StreamFile:
    """Return file ``seq`` of a feed in which a file comes each day and each window begins where the last ended."""
    file_date = day or FIRST + timedelta(days=seq - 1)
    return StreamFile(
        name=f"CS_999_CST_CSC_{file_date:%Y%m%d}_{seq:08d}.DAT",
        sha256=sha,
        number=int(f"{file_date:%Y%m%d}{seq:08d}"),
        seq=seq,
        mode=mode,
        status=status,
        code=code,
        previous_run=window(seq - 1) if mode == "changes" else None,
        current_run=window(seq),
    )


def full(seq: int = 1, status: FileStatus = "complete") -> StreamFile:
    return file(seq, status, mode="full")


def admit(
    *files: StreamFile, stream: str = FEED_STREAM, policy: AdmissionPolicy | None = None
) -> list[tuple[int, str, str]]:
    return [
        (decision.file.seq, decision.status, decision.code)
        for decision in decide_admissions(stream, files, policy or AdmissionPolicy())
    ]


def apply_decisions(files: Sequence[StreamFile], decisions: Sequence[AdmissionDecision]) -> list[StreamFile]:
    """Return the files with the admission decisions applied."""
    changes = {(decision.file.name, decision.file.sha256): decision for decision in decisions}
    return [
        replace(entry, status=changes[key].status, code=changes[key].code)
        if (key := (entry.name, entry.sha256)) in changes
        else entry
        for entry in files
    ]


def test_no_decisions_without_waiting_files() -> None:
    assert admit() == []
    assert admit(full(), file(2, "splitting"), file(3, "quarantined"), file(4, "refused")) == []


def test_first_full_file_is_admitted() -> None:
    assert admit(full(status="checked")) == [(1, "ready", "")]


def test_the_first_full_file_may_have_any_number() -> None:
    assert admit(full(7, "checked")) == [(7, "ready", "")]


def test_changes_before_any_full_file_wait_with_f016() -> None:
    assert admit(file(2)) == [(2, "held", "F016")]


def test_held_changes_are_admitted_after_the_full_file() -> None:
    assert admit(full(), file(2, "held", code="F016")) == [(2, "ready", "")]


def test_next_file_is_admitted_when_the_previous_is_complete() -> None:
    assert admit(full(), file(2)) == [(2, "ready", "")]


@pytest.mark.parametrize("status", ["ready", "splitting", "split"])
def test_only_one_file_is_admitted_at_a_time(status: FileStatus) -> None:
    assert admit(full(status=status), file(2)) == []


def test_only_the_first_of_two_waiting_files_is_admitted() -> None:
    assert admit(full(), file(3), file(2)) == [(2, "ready", "")]


def test_a_gap_holds_with_f006_and_says_which_number_is_missing() -> None:
    decisions = decide_admissions(FEED_STREAM, [full(), file(3)])
    assert [(decision.status, decision.code) for decision in decisions] == [("held", "F006")]
    assert "00000002" in decisions[0].reason
    assert "00000003" in decisions[0].reason


def test_already_held_file_gets_no_new_decision() -> None:
    assert admit(full(), file(3, "held", code="F006")) == []


def test_a_gap_that_fills_releases_those_behind_it_one_after_the_other() -> None:
    files = [full(), file(4, "held", code="F006"), file(3, "held", code="F006"), file(2)]
    order = []
    for _ in range(3):
        files = apply_decisions(files, decide_admissions(FEED_STREAM, files))
        ready = [entry for entry in files if entry.status == "ready"]
        order += [entry.seq for entry in ready]
        files = [replace(entry, status="complete") if entry in ready else entry for entry in files]
    assert order == [2, 3, 4]


def test_files_that_come_together_and_merely_wait_their_turn_are_no_gap() -> None:
    """An operator who saw F006 would ask the sender for a file that has already arrived."""
    assert admit(full(status="splitting"), file(2), file(3), file(4)) == []
    assert admit(full(), file(2), file(3), file(4)) == [(2, "ready", "")]


def test_a_gap_behind_files_that_wait_their_turn_is_still_a_gap() -> None:
    assert admit(full(status="splitting"), file(2), file(4)) == [(4, "held", "F006")]


def test_a_window_that_does_not_begin_where_the_last_ended_is_held_with_f008() -> None:
    assert admit(full(), replace(file(2), previous_run=window(0))) == [(2, "held", "F008")]


def test_a_window_gap_names_its_remedy() -> None:
    (decision,) = decide_admissions(FEED_STREAM, [full(), replace(file(2), previous_run=window(0))])
    assert "Request a full file" in decision.reason


def test_window_is_not_checked_for_a_full_file() -> None:
    assert admit(full(), full(2, "checked")) == [(2, "ready", "")]


def test_window_is_checked_only_for_the_feed() -> None:
    assert admit(file(1, "complete"), replace(file(2), previous_run=window(0)), stream=CMC) == [(2, "ready", "")]


def test_a_file_older_than_the_last_one_is_refused_with_f015() -> None:
    assert admit(full(5), file(3)) == [(3, "refused", "F015")]


def test_another_file_under_the_name_of_an_applied_one_is_refused_with_f014() -> None:
    assert admit(full(), file(2, "complete"), file(2, sha="b")) == [(2, "refused", "F014")]


def test_one_of_two_files_with_the_same_name_is_admitted_deterministically() -> None:
    for files in ((file(2, sha="a"), file(2, sha="b")), (file(2, sha="b"), file(2, sha="a"))):
        decisions = decide_admissions(FEED_STREAM, [full(), *files])
        assert [(decision.file.sha256, decision.status, decision.code) for decision in decisions] == [
            ("a", "ready", ""),
            ("b", "refused", "F014"),
        ]


def test_files_are_ordered_by_date_then_number_and_not_by_name() -> None:
    later = replace(file(2, day=date(2026, 3, 9)), name="A.DAT")
    earlier = replace(file(9, day=date(2026, 3, 3)), name="Z.DAT")
    assert admit(full(), later, earlier) == [(9, "held", "F006"), (2, "ready", "")]


def test_a_higher_number_with_an_older_date_is_too_old() -> None:
    assert admit(full(3), file(4, day=date(2026, 3, 1))) == [(4, "refused", "F015")]


def test_another_counter_needs_no_full_file_first() -> None:
    assert admit(file(5), stream=CMC) == [(5, "ready", "")]


def test_another_counter_is_still_applied_in_order() -> None:
    assert admit(file(5, "complete"), file(7), stream=CMC) == [(7, "held", "F006")]
    assert admit(file(5, "complete"), file(4), stream=CMC) == [(4, "refused", "F015")]


def test_confirmations_are_admitted_in_any_order_despite_gaps() -> None:
    def confirmation(seq: int, status: FileStatus = "checked") -> StreamFile:
        return file(seq, status, mode="confirm")

    assert admit(confirmation(5, "complete"), confirmation(7), stream=CMC) == [(7, "ready", "")]
    assert admit(confirmation(5, "complete"), confirmation(4), stream=CMC) == [(4, "ready", "")]
    assert admit(confirmation(5, "splitting"), confirmation(7), stream=CMC) == []
    assert admit(confirmation(5, "complete"), replace(confirmation(5), sha256="b"), stream=CMC) == [
        (5, "refused", "F014")
    ]


def lms(name: str, number: int, status: FileStatus = "checked", sha: str = "a") -> StreamFile:
    return StreamFile(name, sha, number, 0, "changes", status)


def test_completion_files_are_taken_in_any_order_one_at_a_time() -> None:
    assert decide_admissions(LMS_STREAM, [lms("b.csv", 2, "complete"), lms("a.csv", 1)])[0].status == "ready"
    assert [decision.file.name for decision in decide_admissions(LMS_STREAM, [lms("b.csv", 2), lms("a.csv", 1)])] == [
        "a.csv"
    ]
    assert decide_admissions(LMS_STREAM, [lms("a.csv", 1, "splitting"), lms("b.csv", 2)]) == []


def test_a_completion_file_of_a_known_name_with_other_content_is_refused() -> None:
    decisions = decide_admissions(LMS_STREAM, [lms("a.csv", 1, "complete"), lms("a.csv", 2, sha="b")])
    assert [(decision.status, decision.code) for decision in decisions] == [("refused", "F014")]


@given(st.integers(2, 8).flatmap(lambda last: st.permutations(range(1, last + 1))), st.randoms(use_true_random=False))
def test_in_whatever_order_files_arrive_they_are_accepted_by_number_without_gaps(
    arrivals: list[int], dice: random.Random
) -> None:
    files: list[StreamFile] = []
    accepted: list[int] = []

    def step() -> None:
        nonlocal files
        files = apply_decisions(files, decide_admissions(FEED_STREAM, files))
        assert sum(entry.status in ("ready", "splitting", "split") for entry in files) <= 1
        assert decide_admissions(FEED_STREAM, files) == []  # deciding again changes nothing
        accepted.extend(entry.seq for entry in files if entry.status == "ready" and entry.seq not in accepted)

    def finish() -> None:
        nonlocal files
        files = [replace(entry, status="complete") if entry.status == "ready" else entry for entry in files]

    for seq in arrivals:
        files.append(full(seq, "checked") if seq == 1 else file(seq))
        step()
        if dice.random() < 0.5:
            finish()
    for _ in arrivals:
        finish()
        step()
    assert accepted == sorted(arrivals)
    assert not [entry for entry in files if entry.status in ("checked", "held", "refused")]


@given(st.lists(st.integers(1, 6), min_size=1, max_size=10), st.sampled_from([FEED_STREAM, CMC]))
def test_accepted_numbers_have_no_gaps_when_files_are_missing_or_come_again(arrivals: list[int], stream: str) -> None:
    files: list[StreamFile] = []
    for time, seq in enumerate(arrivals):
        files.append(replace(full(seq, "checked") if seq == 1 else file(seq), sha256=str(time)))
        files = apply_decisions(files, decide_admissions(stream, files))
        files = [replace(entry, status="complete") if entry.status == "ready" else entry for entry in files]
    accepted = [entry.seq for entry in files if entry.status == "complete"]
    assert sorted(accepted) == list(range(min(accepted, default=0), min(accepted, default=0) + len(accepted)))


# --- what an operator can and cannot override ---


def released(file: StreamFile) -> StreamFile:
    return replace(file, status="held", code="", released=True)


def test_released_gap_is_skipped_and_later_files_follow() -> None:
    assert admit(full(), released(file(3)), file(4)) == [(3, "ready", "")]
    assert admit(full(), replace(file(3), status="complete"), file(4)) == [(4, "ready", "")]


def test_a_window_that_does_not_meet_can_be_released() -> None:
    assert admit(full(), released(replace(file(2), previous_run=window(0)))) == [(2, "ready", "")]


def test_changes_without_a_full_file_can_be_released() -> None:
    assert admit(released(file(2))) == [(2, "ready", "")]


def test_a_released_file_still_waits_for_the_one_before_it() -> None:
    assert admit(full(status="splitting"), released(file(3))) == [(3, "checked", "")]


def test_refused_file_cannot_be_released() -> None:
    assert admit(full(5), released(file(3))) == [(3, "refused", "F015")]
    assert admit(full(), file(2, "complete"), replace(released(file(2)), sha256="b")) == [(2, "refused", "F014")]


def test_discarded_number_is_not_a_gap() -> None:
    follows = replace(file(3), previous_run=window(1))
    assert admit(full(), file(2, "discarded"), follows) == [(3, "ready", "")]


def test_a_corrected_file_may_come_under_a_number_that_was_discarded() -> None:
    wrong, right = file(2, "discarded"), replace(file(2), sha256="b")
    assert admit(full(), wrong, right) == [(2, "ready", "")]


def test_a_file_whose_name_another_kind_of_file_has_is_refused_for_good() -> None:
    assert admit(replace(full(), status="checked", name_taken=True)) == [(1, "refused", "F014")]


def test_a_discarded_number_hides_no_other_gap() -> None:
    assert admit(full(), file(2, "discarded"), file(4)) == [(4, "held", "F006")]


# --- profile options ---


def test_a_profile_may_say_that_numbers_have_gaps() -> None:
    follows = replace(file(5), previous_run=window(1))
    assert admit(full(), follows, policy=AdmissionPolicy(hold_gaps=False)) == [(5, "ready", "")]


def test_a_profile_may_say_that_windows_need_not_meet() -> None:
    follows = replace(file(2), previous_run=window(0))
    assert admit(full(), follows, policy=AdmissionPolicy(check_windows=False)) == [(2, "ready", "")]


def test_full_file_number_may_decrease_only_if_the_profile_allows() -> None:
    restarted = replace(full(1, "checked"), number=file(1, day=date(2026, 4, 1)).number)
    assert admit(full(7), restarted) == [(1, "held", "F006")]
    assert admit(full(7), restarted, policy=AdmissionPolicy(number_may_fall=True)) == [(1, "ready", "")]


# --- too many full files, and full files with too few people -----------------------------------------------------

THREE_A_WEEK = AdmissionPolicy(full_files_a_week=3)


def test_full_files_beyond_the_number_agreed_wait_for_an_operator_with_f017() -> None:
    fulls = [full(seq) for seq in (1, 2, 3)]
    assert admit(*fulls, full(4, "checked"), policy=THREE_A_WEEK) == [(4, "held", "F017")]
    assert admit(*fulls, released(full(4)), policy=THREE_A_WEEK) == [(4, "ready", "")]


def test_full_files_of_the_week_before_do_not_count() -> None:
    assert admit(full(1), full(2), full(3), full(8, "checked"), policy=THREE_A_WEEK) == [(8, "ready", "")]


def test_one_full_file_too_many_does_not_keep_the_changes_after_it_waiting() -> None:
    surplus = full(4, "checked")
    changes = replace(file(5), previous_run=window(3))
    assert admit(full(1), full(2), full(3), surplus, changes, policy=THREE_A_WEEK) == [
        (4, "held", "F017"),
        (5, "ready", ""),
    ]


def test_a_full_file_that_leaves_out_too_many_people_waits_with_f018_and_says_how_many() -> None:
    guard = AdmissionPolicy(absent_percent=5)
    short = replace(full(2, "checked"), absence=AbsenceCount(absent=6, total=100))
    (decision,) = decide_admissions(FEED_STREAM, [full(), short], guard)
    assert (decision.status, decision.code) == ("held", "F018")
    assert "6 of 100" in decision.reason
    assert admit(full(), replace(released(short), absence=short.absence), policy=guard) == [(2, "ready", "")]


def test_full_file_exactly_at_the_absence_limit_is_admitted() -> None:
    at_limit = replace(full(2, "checked"), absence=AbsenceCount(absent=5, total=100))
    assert admit(full(), at_limit, policy=AdmissionPolicy(absent_percent=5)) == [(2, "ready", "")]


def test_the_people_of_a_file_that_still_waits_its_turn_are_not_counted_yet() -> None:
    short = replace(full(2, "checked"), absence=AbsenceCount(absent=60, total=100))
    assert admit(full(status="splitting"), short, policy=AdmissionPolicy(absent_percent=5)) == []


def test_absence_is_zero_percent_for_an_empty_roster() -> None:
    assert AbsenceCount(0, 0).percent == 0


# --- the snapshot time of a requested full file ---


def at(day: int, hour: int = 0, minute: int = 0) -> datetime:
    return datetime(2026, 3, day, hour, minute)  # noqa: DTZ001 - ESR writes UK local times


def test_a_request_names_the_coming_midnight_where_windows_end_at_midnight() -> None:
    assert next_snapshot_time(at(9, 14, 30), at(9)) == at(10)


def test_a_request_before_any_file_names_the_coming_midnight() -> None:
    assert next_snapshot_time(at(9, 14, 30), None) == at(10)


def test_a_request_follows_the_hour_at_which_the_windows_of_this_feed_end() -> None:
    assert next_snapshot_time(at(9, 1), at(9, 2)) == at(10, 2)
    assert next_snapshot_time(at(9, 14), at(9, 2)) == at(10, 2)


@given(st.datetimes(at(1), at(28)), st.datetimes(at(1), at(28)))
def test_a_request_is_never_for_the_past_and_always_for_the_end_of_a_window(now: datetime, end: datetime) -> None:
    snapshot_time = next_snapshot_time(now, end)
    assert snapshot_time > max(now, end)
    assert snapshot_time - max(now, end) <= timedelta(days=1)
    assert snapshot_time.time() == end.time()


def test_only_a_full_file_after_an_applied_file_is_a_repeat() -> None:
    assert is_repeat_full_file(full(2, "ready"), [full()])
    assert not is_repeat_full_file(full(1, "ready"), [])
    assert not is_repeat_full_file(full(2, "ready"), [full(1, "discarded")])
    assert not is_repeat_full_file(file(2, "ready"), [full()])
