"""Spells the receipt that tells ESR what became of one of its files."""

from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from datetime import datetime, timedelta
from functools import partial

from shared.errors import FileRefusedError
from shared.esr.faults import Fault
from shared.esr.profile import Profile
from shared.esr.specification.layout import Kind
from shared.esr.translation.needs import has_unique_name
from shared.esr.translation.outgoing import OutgoingLine, spell_record
from shared.esr.translation.vocabulary import ANSWER, SUMMARY


class Receipt:
    """The receipt for one file. ``summary`` has the facts of its ``confirmation_file`` record."""

    def __init__(self, profile: Profile, kind: Kind, summary: Mapping[str, str]) -> None:
        self._profile = profile
        self._kind = kind
        self._is_loaded = summary["file_status"] in ("SUCCESS", "PARTIAL")
        self._about = {"confirmed_file": summary["confirmed_file"]}
        self.envelope: dict[str, str] = {}
        """The values that the receipt's name and header may repeat."""
        with suppress(FileRefusedError):
            name = profile.parse_file_name(summary["confirmed_file"])
            self._about["confirmed_number"] = str(name.seq)
            self.envelope = {"confirmed_date": name.date.isoformat(), "confirmed_seq": str(name.seq)}
        self._summary = spell_record(profile, kind, SUMMARY, {**summary, **self._about})
        if self._summary.layout == kind.header:
            self.envelope |= self._summary.columns

    @property
    def can_be_written(self) -> bool:
        """Whether the profile has words for what happened.

        Without them, the receipt for a file that was not loaded would read as a success. If it is named after that
        file, it would also take the name that the file's real receipt needs.
        """
        parts = self._profile.for_kind(self._kind.code).names.part_names
        has_own_name = has_unique_name(parts) and (
            "confirmed_seq" in self.envelope or parts.isdisjoint({"confirmed_date", "confirmed_seq"})
        )
        return self._is_loaded or (has_own_name and not self._summary.faults)

    def choose_time(self, vpd: str, now: datetime, last: datetime | None) -> datetime:
        """Return the time of the receipt. If only that tells it from the last one, it may be a little after ``now``."""
        parts = self._profile.for_kind(self._kind.code).names.part_names
        if last is None or "seq" in parts or "time" not in parts:
            return now
        spell_name = partial(self._profile.file_name, vpd, self._kind.code, seq=0, parts=self.envelope)
        chosen = max(now, last)  # an hour repeats in October
        while spell_name(chosen) == spell_name(last):
            chosen += timedelta(seconds=1)
        return chosen

    def list_faults(self, details: Iterable[Mapping[str, str]]) -> list[Fault]:
        """Return the errors of the lines that the profile has a layout for."""
        lines = [self._summary, *map(self._spell_detail, details)]
        return [fault for line in lines if line.layout for fault in line.faults]

    def _spell_detail(self, facts: Mapping[str, str]) -> OutgoingLine:
        return spell_record(self._profile, self._kind, ANSWER, {**facts, **self._about})

    def list_lines(self, details: Iterable[Mapping[str, str]]) -> Iterator[tuple[str, Mapping[str, str]]]:
        """Yield the lines for ``write_records``. A record that the profile cannot name is only counted."""
        if self._summary.layout in self._kind.records:
            yield self._summary.layout, self._summary.columns
        for line in map(self._spell_detail, details):
            if not line.faults:
                yield line.layout, line.columns
