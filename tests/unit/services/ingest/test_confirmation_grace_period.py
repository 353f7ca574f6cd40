"""A file's confirmation to ESR is delayed while its last lines wait for people from the same file."""

from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from services.ingest.to_esr import confirmation_writer
from services.ingest.to_esr.confirmation_writer import ConfirmationWriter
from shared.accounting import Fate


def in_grace_period(writer: ConfirmationWriter, **fates: int) -> bool:
    counts: dict[str, int] = {str(int(Fate[name])): number for name, number in fates.items()}
    row: Any = SimpleNamespace(vpd="991", name="A.DAT", fates=counts)
    return writer._is_in_grace_period(row)


def test_file_with_parked_lines_is_confirmed_after_a_grace_period(monkeypatch: pytest.MonkeyPatch) -> None:
    now = 100.0
    monkeypatch.setattr(confirmation_writer, "monotonic", lambda: now)
    with_grace = ConfirmationWriter(None, {}, Path(), lambda *_: Path(), 30.0)  # type: ignore[arg-type]
    assert not in_grace_period(with_grace, APPLIED=3)
    assert in_grace_period(with_grace, APPLIED=3, PARKED_PERSON_UNKNOWN=1)
    now += 30
    assert not in_grace_period(with_grace, APPLIED=3, PARKED_PERSON_UNKNOWN=1)
    without_grace = ConfirmationWriter(None, {}, Path(), lambda *_: Path())  # type: ignore[arg-type]
    assert not in_grace_period(without_grace, PARKED_PERSON_UNKNOWN=1)
