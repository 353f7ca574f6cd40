"""Driver ``files``: each batch becomes one CSV file in the trust's ``to-lms`` folder.

For trusts whose LMS is loaded by other means, and for one-shot runs without an LMS. Files are written atomically, by
renaming a temporary file. Their outcome is unknown here, so every result is "accepted".
"""

import asyncio
import csv
import io
from collections.abc import Sequence
from datetime import timedelta
from pathlib import Path
from typing import Final

from shared.common.atomic_files import write_atomically
from shared.common.clock import Clock, find_day_end
from shared.lms.driver_state import DriverState
from shared.lms.writer_port import (
    Account,
    AccountSearchCriteria,
    Candidate,
    Certification,
    Evidence,
    Finding,
    HierarchyItem,
    JobAssignment,
    OperationResult,
)

_ACCOUNT_COLUMNS: Final = (
    "idnumber",
    "username",
    "firstname",
    "middlename",
    "lastname",
    "email",
    "auth",
    "account_type",
)
_JOB_COLUMNS: Final = (
    "idnumber",
    "user_idnumber",
    "full_name",
    "start",
    "end",
    "organisation_idnumber",
    "position_idnumber",
    "manager_idnumber",
    "manager_job_idnumber",
)
_JOB_REFERENCES: Final = {name.removesuffix("_idnumber"): name for name in _JOB_COLUMNS}
_CLEARED_COLUMNS: Final = ("user_idnumber", "job_idnumber", "column")
"""An empty cell cannot say whether its value is unknown or has been cleared, so another file lists the cleared ones."""


class FilesDriver:
    """Writes ``<operation>_<vpd>_<date>_<number>.csv`` files: UTF-8, comma-separated, with a header row."""

    commit_delay_seconds: float = 0.0

    def __init__(self, folder: Path, vpd: str, clock: Clock, state: DriverState | None = None) -> None:
        self._folder = folder
        self._vpd = vpd
        self._clock = clock
        self._state = state or DriverState()
        self._naming = asyncio.Lock()

    async def ensure_account(self, accounts: Sequence[Account]) -> list[OperationResult]:
        """Write a file of accounts to create or update."""
        return await self._write_accounts("ensure_account", accounts)

    async def update_account(self, accounts: Sequence[Account]) -> list[OperationResult]:
        """Write a file of accounts to update."""
        return await self._write_accounts("update_account", accounts)

    async def suspend(self, idnumbers: Sequence[str]) -> list[OperationResult]:
        """Write a file of accounts to suspend."""
        return await self._write("suspend", ("idnumber",), [(idnumber,) for idnumber in idnumbers])

    async def reactivate(self, idnumbers: Sequence[str]) -> list[OperationResult]:
        """Write a file of accounts to reactivate."""
        return await self._write("reactivate", ("idnumber",), [(idnumber,) for idnumber in idnumbers])

    async def record_completion(self, certifications: Sequence[Certification]) -> list[OperationResult]:
        """Write a file of completions to record."""
        header = ("idnumber", "certification", "completed_on", "expires_on")
        rows = [(item.idnumber, item.certification, item.completed_on, item.expires_on) for item in certifications]
        return await self._write("record_completion", header, rows)

    async def add_evidence(self, evidence: Sequence[Evidence]) -> list[OperationResult]:
        """Write a file of evidence items to add."""
        header = ("idnumber", "reference", "name", "completed_on", "expires_on")
        rows = [(item.idnumber, item.reference, item.name, item.completed_on, item.expires_on) for item in evidence]
        return await self._write("add_evidence", header, rows)

    async def withdraw_completion(self, certifications: Sequence[Certification]) -> list[OperationResult]:
        """Write completions to withdraw."""
        rows = [(item.idnumber, item.certification, item.completed_on) for item in certifications]
        return await self._write("withdraw_completion", ("idnumber", "certification", "completed_on"), rows)

    async def withdraw_evidence(self, evidence: Sequence[Evidence]) -> list[OperationResult]:
        """Write evidence to withdraw."""
        rows = [(item.idnumber, item.reference) for item in evidence]
        return await self._write("withdraw_evidence", ("idnumber", "reference"), rows)

    async def put_hierarchy(self, items: Sequence[HierarchyItem]) -> list[OperationResult]:
        """Write a file of organisations and positions to create or update, parents first."""
        header = ("kind", "idnumber", "full_name", "parent_idnumber")
        rows = [(item.kind, item.idnumber, item.full_name, item.parent) for item in items]
        return await self._write("put_hierarchy", header, rows)

    async def put_job_assignment(self, jobs: Sequence[JobAssignment]) -> list[OperationResult]:
        """Write a file of job assignments to create or update."""
        cleared = []
        for job in jobs:
            cleared += [(job.account, job.idnumber, _JOB_REFERENCES.get(name, name)) for name in job.cleared]
        await self._write("clear_value", _CLEARED_COLUMNS, cleared)
        return await self._write("put_job_assignment", _JOB_COLUMNS, [_job_row(job) for job in jobs])

    async def remove_job_assignment(self, jobs: Sequence[JobAssignment]) -> list[OperationResult]:
        """Write job assignments to remove."""
        rows = [(job.idnumber, job.account) for job in jobs]
        return await self._write("remove_job_assignment", ("idnumber", "user_idnumber"), rows)

    async def find_account(self, idnumber: str) -> Candidate | None:
        """Return None: a folder cannot be queried."""
        del idnumber
        return None

    async def find_candidates(self, sought: Sequence[AccountSearchCriteria]) -> list[list[Candidate]]:
        """Return no candidates: a folder cannot be queried."""
        return [[] for _ in sought]

    async def adopt(self, lms_id: str, idnumber: str, *, instead_of: str = "") -> OperationResult:
        """Reject the request: this driver finds no existing accounts to adopt."""
        del lms_id, idnumber, instead_of
        return OperationResult("rejected", "not-by-this-driver")

    async def check(self) -> list[Finding]:
        """Return no findings: a folder accepts anything."""
        return []

    async def close(self) -> None:
        """Do nothing: there are no connections."""

    async def _write_accounts(self, operation: str, accounts: Sequence[Account]) -> list[OperationResult]:
        names = sorted({field.name for account in accounts for field in account.fields})
        header = (*_ACCOUNT_COLUMNS, *(f"profile_{name}" for name in names))
        columns = {name: f"profile_{name}" for name in names} | {"middle_names": "middlename"}
        cleared = []
        for account in accounts:
            cleared += [(account.idnumber, "", column) for name, column in columns.items() if name in account.cleared]
        await self._write("clear_value", _CLEARED_COLUMNS, cleared)
        return await self._write(operation, header, [_account_row(account, names) for account in accounts])

    async def _write(
        self, operation: str, header: Sequence[str], rows: Sequence[Sequence[str]]
    ) -> list[OperationResult]:
        if rows:
            path = await self._choose_path(operation)
            await asyncio.to_thread(self._write_file, path, header, rows)
        return [OperationResult("accepted")] * len(rows)

    async def _choose_path(self, operation: str) -> Path:
        """Return a name that no file has had, although the folder is emptied and the stored number may be restored.

        So the number is never less than the milliseconds since midnight. It also gives the order of all operations.
        """
        async with self._naming:
            today = self._clock.today()
            midnight = find_day_end(today - timedelta(days=1))
            elapsed_ms = round(1000 * (self._clock.now().timestamp() - midnight.timestamp()))
            last_day, last_number = self._state.get_namespace("last").get("file", ("", 0))
            number = max(elapsed_ms, last_number + 1) if last_day == today.isoformat() else elapsed_ms
            stem = f"{operation}_{self._vpd}_{today:%Y%m%d}"
            while (path := self._folder / f"{stem}_{number:08d}.csv").exists():
                number += 1
            self._state.put("last", "file", [today.isoformat(), number])
            await self._state.flush()
        return path

    def _write_file(self, path: Path, header: Sequence[str], rows: Sequence[Sequence[str]]) -> None:
        self._folder.mkdir(parents=True, exist_ok=True)
        text = io.StringIO(newline="")
        writer = csv.writer(text)
        writer.writerow(header)
        writer.writerows(rows)
        write_atomically(path, text.getvalue().encode())


def _account_row(account: Account, names: Sequence[str]) -> tuple[str, ...]:
    values = {field.name: field.value for field in account.fields}
    return (
        account.idnumber,
        account.username,
        account.first_name,
        account.middle_names,
        account.last_name,
        account.email,
        account.auth,
        account.account_type,
        *(values.get(name, "") for name in names),
    )


def _job_row(job: JobAssignment) -> tuple[str, ...]:
    return (
        job.idnumber,
        job.account,
        job.full_name,
        job.start,
        job.end,
        job.organisation,
        job.position,
        job.manager,
        job.manager_job,
    )
