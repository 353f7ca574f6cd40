"""Values and limits shared by the command line and the HTTP routes.

They are kept apart from the services so that a command can build its help without importing them.
"""

from typing import Final, Literal

FileStatus = Literal[
    "received", "checked", "held", "quarantined", "refused", "discarded", "ready", "splitting", "split", "complete"
]  # fmt: skip
"""The status of a file."""

DeadLetterState = Literal["open", "replayed", "resolved", "discarded"]
"""The state of a dead letter."""

ComplianceGrouping = Literal["trust", "division", "organisation", "staff-group", "subject", "level"]
"""How compliance statistics are grouped. A ``division`` includes the organisations beneath it, and ``level``
splits each subject by level."""

MatrixGrouping = Literal["division", "organisation", "staff-group"]
"""The rows of a matrix of groups by subject."""

ComplianceStatus = Literal[
    "compliant", "due_30", "due_60", "due_90", "expired", "never", "valid", "due", "lacking", "all"
]  # fmt: skip
"""One status or a group: ``valid`` is the first four, and ``lacking`` is ``expired`` and ``never``."""

PlanStage = Literal["accounts", "training", "completions"]
"""A stage of going live."""

DEFAULT_PAGE_SIZE: Final = 100
"""Default number of rows in a list."""
MAX_ROWS: Final = 1_000
"""Maximum number of rows in a list."""
MAX_COMPLETION_HISTORIES: Final = 200
"""Maximum completions per page of the ledger. Each includes all its items and confirmations."""
MAX_COMPLIANCE_ROWS: Final = 1_000_000
"""Maximum rows in a compliance list: what fits on an Excel sheet."""
DEFAULT_MAX_ERRORS: Final = 10_000
"""Default number of errors that ``esrbridge files validate --json`` lists."""

DEFAULT_UPCOMING_DAYS: Final = 90
MAX_UPCOMING_DAYS: Final = 730
"""How far ahead upcoming suspensions are listed."""
