"""Line outcomes: what can change them, and that every listener converges on the same ones."""

from collections import Counter

import pytest
from hypothesis import given
from hypothesis import strategies as st

from shared.accounting import (
    BLOCK,
    GROUPS,
    MAX_REVISION,
    REASONS,
    Block,
    Fate,
    LineFate,
    block_of,
    by_block,
    summary,
    to_ranges,
)

DECIDED = [fate for fate in Fate if fate is not Fate.PENDING]
UNSETTLED = [fate for fate in DECIDED if not fate.settled]

lines = st.integers(1, 6)
decisions = st.lists(st.tuples(lines, st.sampled_from(DECIDED)), max_size=30)


def decide_as_owner(decided: list[tuple[int, Fate]]) -> tuple[Block, list[LineFate]]:
    """Return the owner's block after these decisions, and every outcome it reported."""
    block = Block.empty(0)
    return block, [block.decide(line, fate) for line, fate in decided]


@pytest.mark.parametrize("fate", list(Fate))
def test_every_outcome_has_a_group_and_a_reason(fate: Fate) -> None:
    assert fate.group in GROUPS
    assert fate.reason == REASONS[fate]
    assert fate.reason


def test_outcome_name_starts_with_its_group() -> None:
    names = {fate: fate.group for fate in Fate}
    assert names[Fate.DEAD_LETTERED] == "dead_lettered"
    assert all(fate.name.lower().startswith(group) for fate, group in names.items())


def test_parked_dead_lettered_and_pending_lines_may_still_change() -> None:
    assert {fate.group for fate in Fate if not fate.settled} == {"pending", "parked", "dead_lettered"}


def test_a_block_fits_one_small_row() -> None:
    assert len(Block.empty(3).cells) == 1024


def test_empty_block_has_no_outcomes() -> None:
    assert list(Block.empty(0).lines()) == []


def test_first_and_last_line_of_a_block_are_independent() -> None:
    block = Block.empty(2)
    first, last = 2 * BLOCK + 1, 3 * BLOCK
    block.decide(first, Fate.APPLIED)
    block.decide(last, Fate.UNCHANGED)
    assert [(entry.line, entry.fate) for entry in block.lines()] == [(first, Fate.APPLIED), (last, Fate.UNCHANGED)]
    assert block_of(first) == block_of(last) == 2
    assert (block_of(first - 1), block_of(last + 1)) == (1, 3)


def test_first_outcome_has_revision_one() -> None:
    assert Block.empty(0).decide(1, Fate.APPLIED) == LineFate(1, Fate.APPLIED, 1)


def test_a_parked_line_that_is_applied_later_gets_a_higher_revision() -> None:
    block = Block.empty(0)
    block.decide(1, Fate.PARKED_PERSON_UNKNOWN)
    assert block.decide(1, Fate.APPLIED) == LineFate(1, Fate.APPLIED, 2)


def test_redelivery_does_not_park_an_applied_line() -> None:
    block = Block.empty(0)
    block.decide(1, Fate.APPLIED)
    assert block.decide(1, Fate.PARKED_PERSON_UNKNOWN) == LineFate(1, Fate.APPLIED, 1)


def test_a_replayed_dead_letter_can_be_applied() -> None:
    block = Block.empty(0)
    block.decide(1, Fate.DEAD_LETTERED)
    assert block.decide(1, Fate.APPLIED).fate is Fate.APPLIED


def test_owner_overrides_an_outcome_reported_on_its_behalf() -> None:
    block = Block.empty(0)
    assert block.adopt(LineFate(1, Fate.DEAD_LETTERED, 0)) == LineFate(1, Fate.PENDING, 0)
    assert block.adopt(LineFate(1, Fate.APPLIED, 1)) == LineFate(1, Fate.DEAD_LETTERED, 0)
    assert block.adopt(LineFate(1, Fate.DEAD_LETTERED, 0)) is None
    assert block.get(1) == LineFate(1, Fate.APPLIED, 1)


def test_owner_can_confirm_an_outcome_reported_on_its_behalf() -> None:
    block = Block.empty(0)
    block.adopt(LineFate(1, Fate.DEAD_LETTERED, 0))
    assert block.decide(1, Fate.DEAD_LETTERED) == LineFate(1, Fate.DEAD_LETTERED, 1)


def test_adopting_the_same_statement_twice_changes_nothing_the_second_time() -> None:
    block = Block.empty(0)
    block.adopt(LineFate(4, Fate.PARKED_COMPETENCE_UNKNOWN, 1))
    assert block.adopt(LineFate(4, Fate.PARKED_COMPETENCE_UNKNOWN, 1)) is None


def test_a_revision_never_overflows_its_byte() -> None:
    block = Block.empty(0)
    for number in range(MAX_REVISION + 10):
        block.decide(1, UNSETTLED[number % len(UNSETTLED)])
    assert block.get(1).revision == MAX_REVISION


def test_adjacent_equal_outcomes_form_one_range() -> None:
    outcomes = [LineFate(line, Fate.APPLIED, 1) for line in (3, 1, 2, 5)]
    assert to_ranges(outcomes) == [(1, 3, Fate.APPLIED, 1), (5, 5, Fate.APPLIED, 1)]


def test_adjacent_outcomes_of_different_revisions_form_two_ranges() -> None:
    assert len(to_ranges([LineFate(1, Fate.APPLIED, 1), LineFate(2, Fate.APPLIED, 2)])) == 2


def test_a_summary_names_every_group_and_leaves_out_what_is_pending() -> None:
    assert summary(Counter({Fate.PENDING: 3, Fate.PARKED_PERSON_UNKNOWN: 1, Fate.PARKED_COMPETENCE_UNKNOWN: 2})) == {
        "applied": 0,
        "unchanged": 0,
        "superseded": 0,
        "parked": 3,
        "ignored": 0,
        "dead_lettered": 0,
    }


@given(decisions)
def test_deciding_the_current_outcome_again_changes_nothing(decided: list[tuple[int, Fate]]) -> None:
    block, _ = decide_as_owner(decided)
    before = bytes(block.cells)
    for current in list(block.lines()):
        assert block.decide(current.line, current.fate) == current
    assert bytes(block.cells) == before


@given(decisions, lines, st.sampled_from(DECIDED))
def test_final_outcome_never_changes(decided: list[tuple[int, Fate]], line: int, fate: Fate) -> None:
    block, _ = decide_as_owner(decided)
    current = block.get(line)
    result = block.decide(line, fate)
    assert result == block.get(line)
    assert (result == current) if current.fate.settled else (result.fate is fate)


@given(decisions, st.randoms(use_true_random=False), st.sets(lines))
def test_listeners_converge_despite_reordering_and_duplicates(
    decided: list[tuple[int, Fate]], dice: object, refused: set[int]
) -> None:
    owner, reports = decide_as_owner(decided)
    reported_lines = {entry.line for entry in reports}
    # Outcomes reported on behalf of a silent owner have revision 0, below anything the owner reports.
    reports += [LineFate(line, Fate.DEAD_LETTERED, 0) for line in refused]
    for line in refused - reported_lines:
        owner.adopt(LineFate(line, Fate.DEAD_LETTERED, 0))
    received = reports + reports[::2]
    dice.shuffle(received)  # type: ignore[attr-defined]
    listener = Block.empty(0)
    for report in received:
        listener.adopt(report)
    assert listener.cells == owner.cells


@given(decisions, st.randoms(use_true_random=False))
def test_counts_maintained_from_adopt_match_the_block(decided: list[tuple[int, Fate]], dice: object) -> None:
    _, reports = decide_as_owner(decided)
    dice.shuffle(reports)  # type: ignore[attr-defined]
    listener = Block.empty(0)
    counts: Counter[Fate] = Counter({Fate.PENDING: BLOCK})
    for report in reports:
        replaced = listener.adopt(report)
        if replaced is not None:
            counts[replaced.fate] -= 1
            counts[report.fate] += 1
    assert counts.total() == BLOCK
    assert +counts - Counter({Fate.PENDING: BLOCK}) == Counter(entry.fate for entry in listener.lines())


@given(st.dictionaries(st.integers(1, 2000), st.tuples(st.sampled_from(DECIDED), st.integers(0, MAX_REVISION))))
def test_ranges_preserve_the_outcome_of_each_line(held: dict[int, tuple[Fate, int]]) -> None:
    outcomes = [LineFate(line, fate, revision) for line, (fate, revision) in held.items()]
    ranges = to_ranges(outcomes)
    unfolded = [LineFate(n, Fate(fate), revision) for a, z, fate, revision in ranges for n in range(a, z + 1)]
    assert unfolded == sorted(outcomes, key=lambda entry: entry.line)
    assert len(ranges) <= len(outcomes)


@given(st.dictionaries(st.sampled_from(list(Fate)), st.integers(0, 10_000)))
def test_summary_adds_up_to_the_lines_with_an_outcome(held: dict[Fate, int]) -> None:
    counts = Counter(held)
    assert sum(summary(counts).values()) == counts.total() - counts[Fate.PENDING]


@given(st.lists(st.tuples(lines, lines, st.sampled_from(DECIDED), st.integers(0, 3)), max_size=12))
def test_adopting_a_range_equals_adopting_its_lines_one_by_one(said: list[tuple[int, int, Fate, int]]) -> None:
    together, one_by_one = Block.empty(0), Block.empty(0)
    for start, end, fate, revision in said:
        first, last = min(start, end), max(start, end)
        replaced = together.adopt_range((first, last, fate, revision))
        each = [one_by_one.adopt(LineFate(line, fate, revision)) for line in range(first, last + 1)]
        assert +replaced == Counter(previous.fate for previous in each if previous is not None)
        assert together == one_by_one


@given(st.integers(1, 5 * BLOCK), st.integers(0, 3 * BLOCK))
def test_a_span_is_cut_at_the_borders_of_blocks(first: int, more: int) -> None:
    parts = list(by_block((first, first + more, Fate.APPLIED, 1)))
    assert [line for _, part in parts for line in range(part[0], part[1] + 1)] == list(range(first, first + more + 1))
    assert all(block_of(part[0]) == block_of(part[1]) == index for index, part in parts)
