"""Publisher confirms: tracked by delivery tag, singly or in bulk, in any order."""

from collections.abc import Sequence

import pytest
from hypothesis import given
from hypothesis import strategies as st

from shared.messaging.confirms import ConfirmTracker, PublishWindow
from shared.messaging.message import Message


def message(number: int) -> Message:
    return Message(exchange="x", type="person.upsert", message_id=f"id-{number}", vpd="999", body=b"")


def record_windows(confirms: ConfirmTracker, *sizes: int, done: list[int] | None = None) -> list[PublishWindow]:
    """Record windows of these sizes as sent; ``done`` collects the indexes of those that finish."""
    ended = done if done is not None else []
    number = 0
    windows = []
    for index, size in enumerate(sizes):
        window = [message(number + offset) for offset in range(size)]
        windows.append(confirms.record_sent(window, lambda index=index: ended.append(index)))  # type: ignore[misc]
        number += size
    return windows


def states(windows: Sequence[PublishWindow]) -> list[str]:
    """Describe each window as ``open``, ``taken`` or by what went wrong."""
    labels = []
    for window in windows:
        problems = [name for name in ("refused", "unroutable", "lost") if getattr(window, name)]
        labels.append("+".join(problems) or ("taken" if window.done.is_set() else "open"))
    return labels


@given(st.lists(st.integers(1, 5), min_size=1, max_size=5), st.data())
def test_window_finishes_exactly_with_its_last_confirm_in_any_order(sizes: list[int], data: st.DataObject) -> None:
    confirms, done = ConfirmTracker(), list[int]()
    windows = record_windows(confirms, *sizes, done=done)
    pending = set(range(1, sum(sizes) + 1))
    refused: set[int] = set()
    firsts = [1 + sum(sizes[:index]) for index in range(len(sizes))]
    while pending:
        tag = data.draw(st.sampled_from(sorted(pending)))
        multiple, acked = data.draw(st.booleans()), data.draw(st.booleans())
        confirmed = {candidate for candidate in pending if candidate <= tag} if multiple else {tag}
        pending -= confirmed
        refused |= set() if acked else confirmed
        confirms.record_confirm(tag, multiple=multiple, acked=acked)
        for window, first, size in zip(windows, firsts, sizes, strict=True):
            tags = set(range(first, first + size))
            assert window.done.is_set() == (not tags & pending)
            assert window.refused == bool(tags & refused)
    assert sorted(done) == list(range(len(sizes)))


def test_one_confirm_may_cover_several_windows() -> None:
    confirms = ConfirmTracker()
    windows = record_windows(confirms, 2, 2, 2)
    confirms.record_confirm(4, multiple=True, acked=True)
    assert states(windows) == ["taken", "taken", "open"]


def test_tag_zero_confirms_everything_sent_so_far() -> None:
    confirms = ConfirmTracker()
    windows = record_windows(confirms, 2, 3)
    confirms.record_confirm(0, multiple=True, acked=True)
    assert states(windows) == ["taken", "taken"]
    (later,) = record_windows(confirms, 1)
    assert states([later]) == ["open"]


def test_nack_affects_only_its_window_which_waits_for_its_other_confirms() -> None:
    confirms = ConfirmTracker()
    windows = record_windows(confirms, 3, 3, 3)
    confirms.record_confirm(5, multiple=False, acked=False)
    assert not windows[1].done.is_set()
    confirms.record_confirm(9, multiple=True, acked=True)
    assert states(windows) == ["taken", "refused", "taken"]


def test_multiple_nack_affects_every_window_it_covers() -> None:
    confirms = ConfirmTracker()
    windows = record_windows(confirms, 2, 2, 2)
    confirms.record_confirm(1, multiple=False, acked=True)
    confirms.record_confirm(3, multiple=True, acked=False)
    confirms.record_confirm(6, multiple=True, acked=True)
    assert states(windows) == ["refused", "refused", "taken"]


def test_returned_message_makes_its_window_unroutable_despite_the_ack() -> None:
    confirms = ConfirmTracker()
    windows = record_windows(confirms, 2, 2)
    confirms.record_return("x", "person.upsert", "id-3")
    confirms.record_confirm(4, multiple=True, acked=True)
    assert states(windows) == ["taken", "unroutable"]


@pytest.mark.parametrize(
    "stranger", [("y", "person.upsert", "id-0"), ("x", "person", "id-0"), ("x", "person.upsert", "")]
)
def test_unknown_returned_message_is_ignored(stranger: tuple[str, str, str]) -> None:
    confirms = ConfirmTracker()
    windows = record_windows(confirms, 2)
    confirms.record_return(*stranger)
    confirms.record_confirm(2, multiple=True, acked=True)
    assert states(windows) == ["taken"]


def test_closing_the_channel_loses_only_unconfirmed_windows() -> None:
    confirms, done = ConfirmTracker(), list[int]()
    windows = record_windows(confirms, 2, 2, 2, done=done)
    confirms.record_confirm(4, multiple=False, acked=True)
    confirms.record_confirm(2, multiple=True, acked=True)
    confirms.fail_all()
    assert states(windows) == ["taken", "lost", "lost"]
    assert done == [0, 1, 2]


def test_duplicate_or_late_confirm_changes_nothing() -> None:
    confirms, done = ConfirmTracker(), list[int]()
    windows = record_windows(confirms, 2, 2, done=done)
    for _ in range(2):
        confirms.record_confirm(2, multiple=True, acked=True)
        confirms.record_confirm(1, multiple=False, acked=False)
    confirms.fail_all()
    confirms.record_confirm(4, multiple=True, acked=True)
    assert states(windows) == ["taken", "lost"]
    assert done == [0, 1]
