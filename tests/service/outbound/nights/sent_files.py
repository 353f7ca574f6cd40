"""Checks the completion files that a history has sent, as a series."""

from sandbox.esr.format import NEVER, parse_fields, parse_name, split_lines, split_record


def list_file_errors(sent: dict[str, bytes]) -> list[str]:
    """Return errors in the sent completion files: sequence numbers, windows, references and resends."""
    files = sorted(name for name in sent if (parts := parse_name(name)) and parts.kind == "CMP")
    errors = (
        [] if [_sequence_number(name) for name in files] == list(range(1, len(files) + 1)) else [f"numbers: {files}"]
    )
    end, seen = NEVER, dict[str, dict[str, str]]()
    for name in files:
        header, *records, trailer = [split_record(line) for line in split_lines(sent[name])]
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
