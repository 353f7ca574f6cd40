"""The spreadsheet of open account matches, which comes back with decisions. The console and commands share it."""

import io
import re
from collections.abc import Mapping, Sequence
from datetime import date
from pathlib import Path
from typing import Final, Literal
from unicodedata import normalize

from shared.common.person_numbers import refer_to
from shared.contracts.command import Argument, Command, Each
from shared.contracts.lms.accounts import (
    DECIDE_MATCHES,
    MATCH_REASONS,
    MATCH_RESULT_TEXT,
    MAX_DECISIONS,
    CandidateAccount,
    OpenMatch,
    PersonDecision,
)
from shared.errors import DecisionError
from shared.formats.parsing.cell_errors import RoundedNumberError, restore_number
from shared.formats.parsing.headings import Heading, Headings
from shared.formats.parsing.known_columns import open_table
from shared.formats.parsing.rows import TextFormat, UnreadableFileError
from shared.formats.spreadsheets import Sheet

PERSON: Final = "Person ID"
ACCOUNT: Final = "LMS ID"
DECISION: Final = "Decision"
CONFIRM: Final = "Confirm"

_PERSON_COLUMNS: Final = {
    "ESR first name": "first_name",
    "ESR last name": "last_name",
    "ESR previous last name": "previous_last_name",
    "ESR e-mail": "email",
    "ESR employee number": "employee_number",
}
_ACCOUNT_COLUMNS: Final = {
    "LMS first name": "first_name",
    "LMS last name": "last_name",
    "LMS e-mail": "email",
    "LMS user name": "username",
}
_EVIDENCE_HEADINGS: Final = ("Agrees", "Similar", "Differs", "Last login", "Learning records", "Suspended")
_HEADINGS: Final = (
    PERSON,
    ACCOUNT,
    DECISION,
    *_EVIDENCE_HEADINGS,
    *_PERSON_COLUMNS,
    *_ACCOUNT_COLUMNS,
    "ESR middle names",
    "LMS middle names",
    CONFIRM,
    "Reason",
)
_REQUIRED: Final = Headings((Heading(PERSON), Heading(ACCOUNT), Heading(DECISION), Heading(CONFIRM, needed=False)))
_VERDICTS: Final[dict[str, Literal["link", "new"]]] = {"link": "link", "new": "new"}
ANY_CODE_PAGE: Final = TextFormat(encoding="iso-8859-1")
"""It decodes every byte. Only IDs and keywords are read, so a wrong accent does no harm."""
_THOUSANDS_OR_DECIMALS: Final = re.compile(r"[0-9]{1,3}\.000")
_MAX_ERRORS_SHOWN: Final = 20
_MAX_ID_CHARACTERS: Final = 100


def build_sheet(matches: Sequence[OpenMatch]) -> Sheet:
    """Return a row for each candidate account, and one for a person without any."""
    rows = [_build_row(match, account) for match in matches for account in match.candidates or (None,)]
    return Sheet("Matches", _HEADINGS, rows, {DECISION: list(_VERDICTS), CONFIRM: ["yes"]})


def read_decisions(content: bytes) -> list[PersonDecision]:
    """Read the decisions from a workbook or CSV file. Raises DecisionError, which names the rows to correct."""
    decisions: dict[str, tuple[int, PersonDecision]] = {}
    errors = []
    try:
        for number, cells in open_table(io.BytesIO(content), _REQUIRED, ANY_CODE_PAGE).scan_by_heading():
            try:
                decision = _parse_row(cells)
            except DecisionError as error:
                errors.append(f"row {number}: {error.sentence}")
                continue
            if decision is not None:
                line, first = decisions.setdefault(decision.person_id, (number, decision))
                if first != decision:
                    errors.append(f"row {number}: row {line} has a different decision for this person")
    except UnreadableFileError as error:
        errors.append(error.sentence)
    if not errors and not 0 < len(decisions) <= MAX_DECISIONS:
        errors.append(f"enter 'link' or 'new' in the '{DECISION}' column for 1 to {MAX_DECISIONS:,} people")
    if errors:
        more = f"; and {len(errors) - _MAX_ERRORS_SHOWN} more" if len(errors) > _MAX_ERRORS_SHOWN else ""
        raise DecisionError(f"nothing was decided: {'; '.join(errors[:_MAX_ERRORS_SHOWN])}{more}")
    return [decision for _, decision in decisions.values()]


def parse_confirmation(cell: str) -> bool:
    """Return whether a row's contradictions are confirmed. Raises DecisionError."""
    word = _normalise_word(cell)
    if word not in ("yes", "y", "no", "n", ""):
        raise DecisionError(f"'{CONFIRM}' must be 'yes' or empty")
    return word.startswith("y")


def parse_number(cell: str, heading: str) -> str:
    """Return a cell's ID or number. Raises DecisionError."""
    if _THOUSANDS_OR_DECIMALS.fullmatch(cell.strip()):
        raise DecisionError(f"the zeros in '{heading}' could be thousands or decimals. Write it without a full stop")
    try:
        return restore_number(cell.strip())
    except RoundedNumberError:
        message = f"a spreadsheet has rounded '{heading}'. Format the column as text and enter it again"
        raise DecisionError(message) from None


def _normalise_word(cell: str) -> str:
    return normalize("NFKC", cell).strip().rstrip(".").casefold()


def _build_row(match: OpenMatch, account: CandidateAccount | None) -> list[object]:
    evidence: list[object] = [None] * len(_EVIDENCE_HEADINGS)
    if account is not None:
        details = (account.agrees, account.similar, account.differs)
        evidence = [
            *(", ".join(names).replace("_", " ") for names in details),
            date.fromisoformat(account.last_login)
            if account.last_login
            else {"": "never"}.get(str(account.last_login)),
            account.learning_records,
            "yes" if account.suspended else "no",
        ]
    return [
        match.person_id,
        account.lms_id if account else None,
        None,
        *evidence,
        *(match.person.get(name) for name in _PERSON_COLUMNS.values()),
        *(account.account.get(name) if account else None for name in _ACCOUNT_COLUMNS.values()),
        match.person.get("middle_names"),
        account.account.get("middle_names") if account else None,
        None,
        f"{MATCH_REASONS.get(match.reason, match.reason)} {account.overwrites if account else ''}".strip(),
    ]


def _parse_row(cells: Mapping[str, str]) -> PersonDecision | None:
    if not cells[DECISION].strip():
        return None
    verdict = _VERDICTS.get(_normalise_word(cells[DECISION]))
    if verdict is None:
        raise DecisionError(f"'{DECISION}' must be 'link', 'new' or empty")
    return PersonDecision(
        person_id=refer_to(_parse_id(cells[PERSON], PERSON)),
        decision=verdict,
        lms_id=_parse_id(cells[ACCOUNT], ACCOUNT) if verdict == "link" else "",
        confirmed=parse_confirmation(cells.get(CONFIRM, "")) and verdict == "link",
    )


def _parse_id(cell: str, heading: str) -> str:
    value = parse_number(cell, heading)
    if not value or len(value) > _MAX_ID_CHARACTERS or not value.isprintable():
        raise DecisionError(f"'{heading}' must have an ID")
    return value


COMMANDS: Final = (
    Command(
        "accounts decide",
        DECIDE_MATCHES,
        """Decide matches from a spreadsheet. If any row has a problem, nothing is decided.

        A decision is link, new or empty. A link between details that suggest two people needs yes in the column
        Confirm.
        """,
        (
            Argument(
                "decisions",
                "An XLSX or CSV file with the columns Person ID, LMS ID and Decision.",
                name="FILE",
                kind=Path,
                convert=lambda file: read_decisions(file.read_bytes()),
            ),
        ),
        text=Each(*MATCH_RESULT_TEXT),
    ),
)
