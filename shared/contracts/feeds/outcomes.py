"""The message in which a service publishes the outcomes of the lines that it owns."""

from collections.abc import Mapping, Sequence
from typing import Final

import msgspec

from shared.accounting import Fate, LineFate, Range, to_ranges


class Outcomes(msgspec.Struct, frozen=True, omit_defaults=True):
    """Outcomes of lines of one file, as ``(first line, last line, outcome, revision)``.

    ``codes`` has ``(line, code)`` for dead-lettered lines. ``told`` has the sender's watermarks for the file: ``(shard,
    events published, events republished)``; see ``shared.db.sequencing.sequencer``. They only increase.
    """

    vpd: str
    file: str
    ranges: list[Range]
    codes: list[tuple[int, str]] = []
    told: list[tuple[int, int, int]] = []

    @classmethod
    def of(
        cls,
        vpd: str,
        file: str,
        fates: Sequence[LineFate],
        codes: Mapping[int, str] | None = None,
        told: Sequence[tuple[int, int, int]] = (),
    ) -> "Outcomes":
        """Build a message body from line outcomes and their error codes."""
        return cls(vpd, file, to_ranges(fates), sorted((codes or {}).items()), list(told))

    def __post_init__(self) -> None:
        for _, _, fate, _ in self.ranges:
            Fate(fate)  # the decoder reports its ValueError as an invalid message


_DECODER: Final = msgspec.json.Decoder(Outcomes)


def encode_outcomes(outcomes: Outcomes) -> bytes:
    """Encode outcomes as a message body."""
    return msgspec.json.encode(outcomes)


def decode_outcomes(body: bytes) -> Outcomes:
    """Decode a message body. Raises msgspec.ValidationError if it is invalid."""
    return _DECODER.decode(body)
