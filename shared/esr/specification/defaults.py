"""The settings that a profile need not state. The syntax is that of ESR's Generic Outbound files."""

from typing import Any, Final

DEFAULTS: Final[dict[str, Any]] = {
    "profile_version": "1",
    "standing": "local",
    "physical": {
        "encoding": "iso-8859-1",
        "delimiter": "~",
        "quoting": "none",
        "escaping": "none",
        "column_count": "strict",
        "line_ending": {"read": "any", "write": "crlf"},
        "blank_lines": {"read": "ignore"},
        "date": "YYYYMMDD",
        "timestamp": "YYYYMMDD HHMMSS",
        "null_timestamp": "00000000 000000",
        "open_end_dates": ["", "47121231"],
        "timezone": "Europe/London",
    },
    "control": {
        "interface_versions": ["01"],
        "trailer_count": "data_records",
        "sequence": {"start": "1", "gap": "hold", "duplicate": "ignore_with_warning"},
        "window": {"check": "previous_run_equals_last_current_run", "on_break": "hold_and_offer_full"},
        "structural_error": "quarantine_whole_file",
        "record_error": "reject_record_continue",
        "confirm_detail": {},
    },
    "kinds_records": {},
    "lists": {},
    "routing": {},
}
