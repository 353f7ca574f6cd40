"""Encoding and decoding line outcomes between services."""

import msgspec
import pytest

from shared.accounting import Fate, LineFate, to_ranges
from shared.contracts.feeds import outcomes
from shared.contracts.feeds.outcomes import Outcomes

LINE_OUTCOMES = [
    LineFate(1, Fate.APPLIED, 1),
    LineFate(2, Fate.APPLIED, 1),
    LineFate(3, Fate.PARKED_PERSON_UNKNOWN, 4),
    LineFate(700, Fate.DEAD_LETTERED, 0),
]


def test_outcomes_round_trip() -> None:
    decoded = outcomes.decode_outcomes(outcomes.encode_outcomes(Outcomes.of("999", "A.DAT", LINE_OUTCOMES)))
    assert (decoded.vpd, decoded.file) == ("999", "A.DAT")
    assert decoded.ranges == to_ranges(LINE_OUTCOMES)


def test_a_whole_file_that_was_applied_is_one_range() -> None:
    report = Outcomes.of("999", "A.DAT", [LineFate(line, Fate.APPLIED, 1) for line in range(1, 5001)])
    assert report.ranges == [(1, 5000, Fate.APPLIED, 1)]


def test_unknown_outcome_is_refused() -> None:
    with pytest.raises(msgspec.ValidationError, match="239"):
        outcomes.decode_outcomes(b'{"vpd":"999","file":"A.DAT","ranges":[[1,2,239,1]]}')


def test_field_added_by_a_newer_release_is_ignored() -> None:
    decoded = outcomes.decode_outcomes(b'{"vpd":"999","file":"A.DAT","ranges":[[1,1,16,1]],"new":true}')
    assert decoded.ranges == [(1, 1, Fate.APPLIED, 1)]


@pytest.mark.parametrize("body", [b"", b"[]", b'{"vpd":"999"}', b'{"vpd":"9","file":"A","ranges":[[1,1]]}'])
def test_a_body_of_another_shape_is_refused(body: bytes) -> None:
    with pytest.raises(msgspec.DecodeError):
        outcomes.decode_outcomes(body)
