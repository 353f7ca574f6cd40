"""A file's confirmation to ESR is delayed while its last lines wait for people from the same file."""

from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from services.ingest.to_esr import confirmation_writer
from services.ingest.to_esr.confirmation_writer import ConfirmationWriter
from shared.accounting import Fate


def waits(of: ConfirmationWriter, **fates: int) -> bool:
    counted: dict[str, int] = {str(int(Fate[name])): number for name, number in fates.items()}
    row: Any = SimpleNamespace(vpd="991", name="A.DAT", fates=counted)
    return of._is_in_grace_period(row)


def test_a_file_with_lines_that_wait_is_answered_a_little_later(monkeypatch: pytest.MonkeyPatch) -> None:
    now = 100.0
    monkeypatch.setattr(confirmation_writer, "monotonic", lambda: now)
    patient = ConfirmationWriter(None, {}, Path(), lambda *_: Path(), 30.0)  # type: ignore[arg-type]
    assert not waits(patient, APPLIED=3)
    assert waits(patient, APPLIED=3, PARKED_PERSON_UNKNOWN=1)
    now += 30
    assert not waits(patient, APPLIED=3, PARKED_PERSON_UNKNOWN=1)
    at_once = ConfirmationWriter(None, {}, Path(), lambda *_: Path())  # type: ignore[arg-type]
    assert not waits(at_once, PARKED_PERSON_UNKNOWN=1)
