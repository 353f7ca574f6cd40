"""How ESR's confirmations are matched to sent items, in whatever order they arrive."""

from itertools import permutations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from services.confirmations.domain import (
    NO_VERSION,
    FileConfirmation,
    ImpliedOutcome,
    ItemOutcome,
    MatchResult,
    RecordConfirmation,
    RecordCounts,
    SentItem,
    match_confirmations,
    parse_outcome,
)
from services.confirmations.matching.file_confirmations import header_anomalies, implied_outcome
from shared.accounting import Fate
from shared.esr.abilities import AnswerDetail
from shared.facts import Version

CONFIRMED, REJECTED = ItemOutcome("confirmed", esr_record_id="12000001"), ItemOutcome("rejected", "B204")


def at(file_no: int = 1, line: int = 3) -> Version:
    return Version(f"CMC{file_no}.DAT", file_no, line)


def confirmation(
    outcome: ItemOutcome = CONFIRMED, file_no: int = 1, line: int = 3, *, position: int = 1, kind: str = "TCA"
) -> RecordConfirmation:
    return RecordConfirmation(at(file_no, line), outcome, position, kind)


def only_item(result: MatchResult) -> SentItem:
    (item,) = result.items
    return item


@pytest.mark.parametrize(
    ("said", "expected"),
    [
        (("SUCCESS", "", "", "7"), ItemOutcome("confirmed", "", False, "7")),
        (("SUCCESS", "WARNING", "B209", ""), ItemOutcome("confirmed", "B209", True)),
        (("SUCCESS", "INFO", "R109", ""), ItemOutcome("confirmed", "R109", False)),
        (("FAIL", "ERROR", "B204", "7"), ItemOutcome("rejected", "B204")),
    ],
)
def test_only_a_success_has_an_esr_id(said: tuple[str, str, str, str], expected: ItemOutcome) -> None:
    assert parse_outcome(*said) == expected


def test_unconfirmed_item_is_open_and_unmatched_confirmation_is_parked() -> None:
    assert only_item(match_confirmations([SentItem(1)], [], None)) == SentItem(1)
    assert match_confirmations([], [confirmation()], None).fates == {at(): Fate.PARKED_NOTHING_SENT}


def test_record_confirmation_overrides_even_a_newer_file_confirmation() -> None:
    file_outcome = ImpliedOutcome(ItemOutcome("rejected", "F005"), at(9, 2))
    assert only_item(match_confirmations([SentItem(1)], [confirmation()], file_outcome)).outcome == CONFIRMED
    assert only_item(match_confirmations([SentItem(1)], [], file_outcome)).outcome == file_outcome.outcome


def test_first_of_repeated_confirmations_applies_and_the_rest_are_unchanged() -> None:
    for received in permutations(
        [confirmation(REJECTED, 1), confirmation(CONFIRMED, 2), confirmation(CONFIRMED, 3), confirmation(CONFIRMED, 4)]
    ):
        result = match_confirmations([SentItem(1)], received, None)
        assert (only_item(result).outcome, only_item(result).version) == (CONFIRMED, at(2))
        assert result.fates == {
            at(1): Fate.SUPERSEDED, at(2): Fate.APPLIED, at(3): Fate.UNCHANGED, at(4): Fate.UNCHANGED
        }  # fmt: skip
        assert result.findings == set()


def test_each_change_from_success_to_rejection_is_an_anomaly() -> None:
    received = [
        confirmation(CONFIRMED, 1),
        confirmation(REJECTED, 2),
        confirmation(CONFIRMED, 3),
        confirmation(REJECTED, 4),
    ]
    assert match_confirmations([SentItem(1)], received, None).findings == {(at(2), "C106"), (at(4), "C106")}


def test_items_of_one_reference_are_matched_by_position_or_else_by_type() -> None:
    items = [SentItem(1), SentItem(2, "withdrawal")]
    result = match_confirmations(
        items,
        [confirmation(REJECTED, line=3, position=1), confirmation(CONFIRMED, line=4, position=2, kind="TCD")],
        None,
    )
    assert ([item.outcome for item in result.items], result.findings) == ([REJECTED, CONFIRMED], set())
    by_type = match_confirmations(items, [confirmation(CONFIRMED, position=1, kind="TCD")], None)
    assert ([item.outcome.state for item in by_type.items], by_type.findings) == (
        ["open", "confirmed"], {(at(), "C104")}
    )  # fmt: skip


def test_matched_item_never_reopens() -> None:
    assert (
        only_item(match_confirmations([SentItem(1, "new", CONFIRMED, at(), own=True)], [], None)).outcome == CONFIRMED
    )


outcomes = st.sampled_from([CONFIRMED, REJECTED, ItemOutcome("confirmed", "B208", True)])
confirmations = st.builds(
    confirmation,
    outcomes,
    st.integers(1, 4),
    st.integers(3, 9),
    position=st.integers(1, 3),
    kind=st.sampled_from(["TCA", "TCD"]),
)


@given(st.lists(confirmations, unique_by=lambda said: said.version, max_size=7), st.randoms(use_true_random=False))
def test_order_of_confirmations_does_not_matter(said: list[RecordConfirmation], dice: object) -> None:
    items = [SentItem(1), SentItem(2, "resend"), SentItem(3, "withdrawal")]
    expected = match_confirmations(items, said, None)
    dice.shuffle(said)  # type: ignore[attr-defined]
    result = match_confirmations(items, said, None)
    assert (result.items, result.fates, result.findings) == (expected.items, expected.fates, expected.findings)
    # matching already matched items again changes nothing
    assert match_confirmations(expected.items, said, None).items == expected.items


# --- file-level confirmations ---


def file_confirmation(
    status: str, file_no: int = 1, *, complete: bool = True, counts: int = 0, seen: int = 0, code: str = ""
) -> FileConfirmation:
    return FileConfirmation(
        at(file_no, 2), status, code, RecordCounts(0, 0, counts), RecordCounts(0, 0, seen), complete
    )


@pytest.mark.parametrize(
    ("detail", "status", "state"),
    [
        ("every_record", "SUCCESS", None), ("every_record", "PARTIAL", None), ("every_record", "FAIL", "rejected"),
        ("exceptions_only", "SUCCESS", "confirmed"), ("exceptions_only", "PARTIAL", "confirmed"),
        ("exceptions_only", "FAIL", "rejected"), ("file_only", "SUCCESS", "confirmed"),
        ("file_only", "PARTIAL", None), ("file_only", "FAIL", "rejected"), ("file_only", "DUPLICATE", None),
        ("exceptions_only", "DUPLICATE", None), ("every_record", "DUPLICATE", None),
    ],
)  # fmt: skip
def test_implied_record_outcome_depends_on_the_detail_level(
    detail: AnswerDetail, status: str, state: str | None
) -> None:
    result = implied_outcome([file_confirmation(status)], detail)
    assert (result.outcome.state if result else None) == state


def test_exceptions_only_implies_nothing_until_the_file_is_complete() -> None:
    assert implied_outcome([file_confirmation("SUCCESS", complete=False)], "exceptions_only") is None
    assert implied_outcome([file_confirmation("PARTIAL", counts=2, seen=1)], "exceptions_only") is None


def test_newest_conclusive_file_confirmation_counts() -> None:
    for headers in permutations(
        [
            file_confirmation("FAIL", 1, code="F005"),
            file_confirmation("DUPLICATE", 2),
            file_confirmation("FAIL", 3, code="F006"),
        ]
    ):
        assert implied_outcome(headers, "every_record") == ImpliedOutcome(ItemOutcome("rejected", "F006"), at(3, 2))
    assert implied_outcome(
        [file_confirmation("FAIL", 2, code="F005"), file_confirmation("FAIL", 1, code="F005")], "file_only"
    ) == ImpliedOutcome(ItemOutcome("rejected", "F005"), at(1, 2))
    assert implied_outcome([], "every_record") is None


@pytest.mark.parametrize(
    ("head", "detail", "found"),
    [
        (
            FileConfirmation(NO_VERSION, "SUCCESS", "", RecordCounts(2, 0, 0), RecordCounts(1, 0, 0), True),
            "every_record",
            {"C107"},
        ),
        (
            FileConfirmation(NO_VERSION, "SUCCESS", "", RecordCounts(2, 0, 0), RecordCounts(1, 0, 0), False),
            "every_record",
            set(),
        ),
        (
            FileConfirmation(NO_VERSION, "SUCCESS", "", RecordCounts(2, 0, 0), RecordCounts(0, 0, 0), True),
            "exceptions_only",
            set(),
        ),
        (
            FileConfirmation(NO_VERSION, "PARTIAL", "", RecordCounts(2, 1, 1), RecordCounts(1, 0, 1), True),
            "exceptions_only",
            {"C107"},
        ),
        (
            FileConfirmation(NO_VERSION, "PARTIAL", "", RecordCounts(2, 1, 1), RecordCounts(1, 1, 1), True),
            "exceptions_only",
            set(),
        ),
        (
            FileConfirmation(NO_VERSION, "PARTIAL", "", RecordCounts(2, 1, 1), RecordCounts(0, 0, 0), True),
            "file_only",
            {"C109"},
        ),
        (
            FileConfirmation(NO_VERSION, "PARTIAL", "", RecordCounts(2, 1, 2), RecordCounts(0, 0, 1), True),
            "file_only",
            {"C107"},
        ),
        (
            FileConfirmation(NO_VERSION, "DUPLICATE", "", RecordCounts(2, 1, 2), RecordCounts(0, 0, 1), True),
            "every_record",
            set(),
        ),
        (
            FileConfirmation(NO_VERSION, "FAIL", "", RecordCounts(0, 0, 0), RecordCounts(0, 0, 1), True),
            "every_record",
            set(),
        ),
    ],
)
def test_file_confirmation_anomalies(head: FileConfirmation, detail: AnswerDetail, found: set[str]) -> None:
    assert header_anomalies(head, detail, confirmed=False) == found


def test_rejection_of_a_file_with_confirmed_records_is_an_anomaly() -> None:
    assert header_anomalies(file_confirmation("FAIL"), "every_record", confirmed=True) == {"C110"}
    assert header_anomalies(file_confirmation("SUCCESS"), "every_record", confirmed=True) == set()
