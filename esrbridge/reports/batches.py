"""Sums up the files that the bridge makes of each poll of the LMS and each request, whose names mean nothing."""

import re
from collections import Counter
from collections.abc import Sequence
from typing import Any, Final

from shared.common.counts import format_count

BATCH_NAME: Final = re.compile(r".+-[0-9a-f]{32}\.csv")
_LABELS: Final = {"completions": "LMS completions", "certifications": "LMS certifications", "non_staff": "Non-staff"}


def merge_batches(files: Sequence[dict[str, Any]]) -> list[dict[str, Any]]:
    """Return the files, then one entry for each kind's finished batches. Others keep the name that commands need."""
    named: list[dict[str, Any]] = []
    by_kind: dict[str, list[dict[str, Any]]] = {}
    for file in files:
        is_batch = file["status"] == "complete" and BATCH_NAME.fullmatch(file["name"])
        (by_kind.setdefault(file["kind"], []) if is_batch else named).append(file)
    return named + [_merge(_LABELS.get(kind, kind), batches) for kind, batches in by_kind.items()]


def _merge(label: str, batches: Sequence[dict[str, Any]]) -> dict[str, Any]:
    return batches[0] | {
        "name": f"{label} ({format_count(len(batches), 'batch', 'batches')})",
        "adds_up": all(batch["adds_up"] for batch in batches),
        **{key: sum(batch[key] for batch in batches) for key in ("records", "warned_records")},
        **{key: sum((Counter(batch[key]) for batch in batches), Counter()) for key in ("accounted", "reasons")},
        "faults": [fault for batch in batches for fault in batch["faults"]],
    }
