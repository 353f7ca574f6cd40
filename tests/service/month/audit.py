"""Consistency checks between the files sent, the bridge's own tables and the records ESR actually has."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from typing import Any, Final

from sqlalchemy import text

from esrbridge.embedded import Bridge
from sandbox.esr.format import NEVER, parse_fields, parse_name, split_lines, split_record
from services.outbound.model.esr_state import (
    CompletionItem,
    has_own_record,
    loaded_references,
    possibly_loaded,
    possibly_removed,
)
from services.outbound.store.to_esr import completion_store
from tests.service.month.world import SimulatedTrust

FINAL_STATES: Final = {"confirmed", "withdrawn", "held_by_esr", "withheld", "settled", "rejected", "unsendable"}
"""Completion states that will not change again, unless the completion is waiting for something."""

KNOWN_CAUSES: Final = {"", "person", "content", "day"}
"""What a final completion may wait for: a known cause that must be fixed in ESR or the LMS."""


def check_sent_files(trust: SimulatedTrust) -> list[str]:
    """Return errors in the sent completion files: sequence numbers, windows, references and resends."""
    files = sorted(name for name in trust.transport.sent if (parts := parse_name(name)) and parts.kind == "CMP")
    errors = (
        [] if [_sequence_number(name) for name in files] == list(range(1, len(files) + 1)) else [f"numbers: {files}"]
    )
    end, seen = NEVER, dict[str, dict[str, str]]()
    for name in files:
        header, *records, trailer = [split_record(line) for line in split_lines(trust.transport.sent[name])]
        if header[4] != end or not header[4] < header[5]:
            errors.append(f"{name}: window {header[4]} to {header[5]} after {end}")
        end = header[5]
        if trailer != ["TRL", str(len(records))]:
            errors.append(f"{name}: trailer {trailer}")
        references = [fields[1] for fields in records]
        if len(set(references)) != len(references):
            errors.append(f"{name}: a reference twice")
        for fields in records:
            errors += [f"{name}: {error}" for error in _check_record(fields, seen)]
    return errors


def _sequence_number(name: str) -> int:
    parts = parse_name(name)
    return parts.sequence if parts else 0


def _check_record(fields: list[str], seen: dict[str, dict[str, str]]) -> list[str]:
    """Check that a reference is new only once, repeats are identical resends, and withdrawals were sent before."""
    reference = fields[1]
    if fields[0] == "TCD":
        return [] if reference in seen else [f"{reference} is taken back and was never sent"]
    record = parse_fields(fields)
    before = seen.get(reference)
    if before is None:
        seen[reference] = record
        replaced = record["replaces_reference"]
        errors = [] if record["change_reason"] in ("NEW", "CORRECTION") else [f"{reference} begins as a resend"]
        return errors if not replaced or replaced in seen else [*errors, f"{reference} replaces what was never sent"]
    compared = ("person_id", "competence_id", "date_from", "date_to")
    same = all(record[name] == before[name] for name in compared)
    return [] if same and record["change_reason"] == "RESEND" else [f"{reference} comes again and is no resend"]


async def check_consistency(bridge: Bridge, trust: SimulatedTrust) -> list[str]:
    """Return differences between outbound, confirmations and ESR. Every completion must be in a final state."""
    sent = await _rows(bridge, "outbound", _SENT, trust.vpd)
    confirmed = await _rows(bridge, "confirmations", _CONFIRMATIONS, trust.vpd)
    errors = [f"only in one book: {item}" for item in sorted(_comparable(sent) ^ _comparable(confirmed))]
    sums = await _rows(bridge, "confirmations", _SUMS, trust.vpd)
    errors += [
        f"does not add up: {row}" for row in sums if row["sent"] != row["confirmed"] + row["refused"] + row["open"]
    ]
    histories = defaultdict[tuple[str, str], list[CompletionItem]](list)
    for row in sent:
        histories[row["person_id"], row["key"]].append(completion_store.row_to_item(row["item"]))
    for key, items in histories.items():
        errors += _compare_with_esr(trust, key, items)
    completions = await _rows(bridge, "outbound", _COMPLETIONS, trust.vpd)
    errors += [
        f"not settled: {row}"
        for row in completions
        if row["state"] not in FINAL_STATES or row["waits_for"] not in KNOWN_CAUSES
    ]
    unreported = await _rows(bridge, "confirmations", _UNREPORTED, trust.vpd)
    return [*errors, *(f"open and nobody told of it: {row}" for row in unreported)]


def _comparable(rows: Sequence[Mapping[str, Any]]) -> set[tuple[str, ...]]:
    """Return the items in a form both services share: position, requested change and confirmation."""
    names = ("sent_file", "position", "reference", "change", "replaces", "state", "code")
    return {tuple(str(row[name]) for name in names) for row in rows}


def _compare_with_esr(trust: SimulatedTrust, key: tuple[str, str], items: Sequence[CompletionItem]) -> list[str]:
    """Check that ESR has the records the bridge believes it has, apart from unconfirmed ones.

    A record that ESR only reported as already present (B208) may be stored under this reference, whose first
    confirmation was lost, or as an entry made in ESR.
    """
    esr_state = trust.esr.inspect()
    references = {item.reference for item in items}
    in_esr = {reference for reference in references if esr_state.loaded_element_id(reference) is not None}
    uncertain = set(possibly_loaded(items)) | possibly_removed(items)
    loaded = set(loaded_references(items))
    uncertain |= {reference for reference in loaded if not has_own_record(reference, items)}
    differ = (in_esr ^ loaded) - uncertain
    return [
        f"{key}: ESR {'holds' if reference in in_esr else 'does not hold'} {reference}" for reference in sorted(differ)
    ]


async def _rows(bridge: Bridge, service: str, query: str, vpd: str) -> Sequence[Mapping[str, Any]]:
    async with bridge.components[service].work.engine.connect() as connection:
        return [dict(row) for row in (await connection.execute(text(query), {"vpd": vpd})).mappings()]


_SENT: Final = """
SELECT sent_file, position, reference, change, replaces, person_id, key, code,
    CASE WHEN state IN ('written', 'sent') THEN 'open' ELSE state END AS state, to_jsonb(i) AS item
FROM outbound.items i WHERE vpd = :vpd ORDER BY file_number, position
"""

_CONFIRMATIONS: Final = """
SELECT sent_file, position, reference, change, replaces, state, code FROM confirmations.items WHERE vpd = :vpd
"""

_SUMS: Final = """
SELECT f.sent_file, f.sent, f.confirmed, f.refused, (SELECT count(*) FROM confirmations.items i
    WHERE (i.vpd, i.sent_file, i.state) = (f.vpd, f.sent_file, 'open')) AS open
FROM confirmations.sent_files f WHERE f.vpd = :vpd AND f.sent > 0
"""

_COMPLETIONS: Final = """
SELECT person_id, key, state, code, waits_for FROM outbound.completions WHERE vpd = :vpd
"""

_UNREPORTED: Final = """
SELECT sent_file, position, reference FROM confirmations.items
WHERE vpd = :vpd AND state = 'open' AND overdue_at IS NULL
"""
