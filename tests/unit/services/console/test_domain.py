"""What an operator may do with a dead letter."""

from collections.abc import Callable

import pytest

from services.console.domain import DeadLetter, DeadLetterError, check_discard, check_edit, check_replay

ACTIONS = [(check_replay, "replayed"), (check_discard, "discarded"), (check_edit, "edited")]


@pytest.mark.parametrize(("check", "verb"), ACTIONS)
def test_an_open_letter_may_be_replayed_discarded_and_edited(check: Callable[[DeadLetter], None], verb: str) -> None:
    assert verb
    check(DeadLetter("abc", "open", 3))


@pytest.mark.parametrize(
    "letter", [DeadLetter("abc", "replayed", 1), DeadLetter("abc", "resolved", 1), DeadLetter("abc", "discarded", 0)]
)
@pytest.mark.parametrize(("check", "verb"), ACTIONS)
def test_actions_on_a_dead_letter_that_is_not_open_fail_with_a_reason(
    check: Callable[[DeadLetter], None], verb: str, letter: DeadLetter
) -> None:
    with pytest.raises(DeadLetterError) as refused:
        check(letter)
    assert str(refused.value) == f"DEAD_LETTER: dead letter abc is {letter.state}. Only open dead letters can be {verb}"


def test_dead_letter_error_is_not_retryable() -> None:
    assert not DeadLetterError.retryable
