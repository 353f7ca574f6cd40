"""Driver ``totara-completion-upload``: writes completions and evidence as files for Totara's upload form.

An administrator or a site script submits each file with the import action "certify if more recent", or "create
evidence" for evidence files. There is no response, so written rows are "accepted"; the certification report shows the
outcome later. Any number of files may be pending, but never two dates for one person and certification, because the
second is calculated from the first.
"""

from collections.abc import Awaitable, Callable, Sequence
from datetime import timedelta
from typing import Final

from shared.common.clock import Clock
from shared.lms.products.totara.completion_upload.rows import (
    UploadRow,
    completion_row,
    compute_digest,
    evidence_row,
    render_csv,
    select_rows,
)
from shared.lms.products.totara.completion_upload.state import PendingFile, UploadState
from shared.lms.products.totara.drop_folder import DropFolder
from shared.lms.products.totara.settings import CompletionUploadSettings
from shared.lms.writer_port import Account, Certification, Evidence, Finding, OperationResult

AccountLookup = Callable[[str], Awaitable[Account | None]]
"""Returns the last accepted version of an account, or None. Needed because uploads identify users by username."""

COMPLETIONS: Final = "completions"
EVIDENCE: Final = "evidence"

FILE_PATTERN: Final = "esrbridge-*.csv"
"""Matches the bridge's upload files of every kind and trust."""

LATER_FILE: Final = "later-file"
"""The code for a deferred row: another date for the same pair is pending, or the file is full."""

REPEAT_WINDOW: Final = timedelta(hours=36)
"""A completion that is sent again within this time is a repeat, for example after a crash, and is left out.

Totara would add it to the history. A completion whose file was lost is retried only after two days.
"""

ACCEPTED: Final = OperationResult("accepted")


class CompletionUpload:
    """Writes files for one site's completion upload form."""

    def __init__(
        self,
        settings: CompletionUploadSettings,
        vpd: str,
        drop_folder: DropFolder,
        clock: Clock,
        get_account: AccountLookup,
        *,
        state: UploadState | None = None,
    ) -> None:
        self._settings = settings
        self._vpd = vpd
        self._drop_folder = drop_folder
        self._clock = clock
        self._get_account = get_account
        self._state = state or UploadState()

    async def check(self) -> list[Finding]:
        """Check that the folder is reachable. The options chosen on the form cannot be checked."""
        await self._drop_folder.list_pending(FILE_PATTERN)
        return []

    async def close(self) -> None:
        """Do nothing: there are no connections."""

    async def record_completion(self, certifications: Sequence[Certification]) -> list[OperationResult]:
        """Write completions to a file, at most one per person and certification.

        Further completions get an unknown outcome and wait for a later file. A day that was written before is left out,
        because the file has no column for a new expiry.
        """
        names = await self._usernames([item.idnumber for item in certifications])
        today = self._clock.today()
        rows = [
            completion_row(item, names[item.idnumber], today, self._settings)
            if item.idnumber in names
            else "account-not-known"
            for item in certifications
        ]
        results = iter(
            await self._send(
                COMPLETIONS, [row for row, item in zip(rows, certifications, strict=True) if not item.is_repeat]
            )
        )
        return [ACCEPTED if item.is_repeat else next(results) for item in certifications]

    async def add_evidence(self, evidence: Sequence[Evidence]) -> list[OperationResult]:
        """Write evidence to a separate file, skipping items that were already sent."""
        names = await self._usernames([item.idnumber for item in evidence])
        today = self._clock.today()
        rows = [
            evidence_row(item, names[item.idnumber], today, self._settings)
            if item.idnumber in names
            else "account-not-known"
            for item in evidence
        ]
        return await self._send(EVIDENCE, rows)

    async def _usernames(self, idnumbers: Sequence[str]) -> dict[str, str]:
        accounts = {idnumber: await self._get_account(idnumber) for idnumber in dict.fromkeys(idnumbers)}
        return {idnumber: account.username for idnumber, account in accounts.items() if account is not None}

    async def _send(self, kind: str, rows: Sequence[UploadRow | str]) -> list[OperationResult]:
        valid_rows = [row for row in rows if isinstance(row, UploadRow)]
        done: set[str] = set()
        if valid_rows:
            await self._refresh_pending_files()
            pending = self._state.files
            done = {digest for file in pending for digest in file.rows}
            if kind == EVIDENCE:
                done |= {row.digest for row in valid_rows if self._state.was_sent(row.digest)}
            else:
                done |= self._state.list_recent(self._clock.now() - REPEAT_WINDOW)
            pending_groups = {group for file in pending for group in file.groups}
            chosen = select_rows(
                (
                    row
                    for row in valid_rows
                    if row.digest not in done and compute_digest(row.group) not in pending_groups
                ),
                self._settings.rows,
            )
            if chosen:
                await self._deliver_file(kind, chosen)
            done |= {row.digest for row in chosen}
        return [_row_result(row, done) for row in rows]

    async def _refresh_pending_files(self) -> None:
        """Drop collected files from the state, so that other days of their certifications can be sent.

        Also publishes any file that was recorded just before the process died.
        """
        state = self._state
        await state.flush()  # before anything appears
        pending = await self._drop_folder.list_pending(FILE_PATTERN) if state.files else ()
        for file in state.files:
            if not (file.name in pending or await self._drop_folder.publish(file.name)):
                state.remove_file(file)
        await state.flush()

    async def _deliver_file(self, kind: str, rows: Sequence[UploadRow]) -> None:
        """Deliver a file: stage it, record its contents, then publish it.

        Whenever the process dies, the rows are either sent and recorded, or were never visible.
        """
        state, now = self._state, self._clock.now()
        number = state.next_number()
        name = f"esrbridge-{kind}-{self._vpd}-{now:%Y%m%d-%H%M%S}-{number:06d}.csv"
        await self._drop_folder.stage(name, render_csv(rows, self._settings))
        state.add_file(PendingFile(name, [row.digest for row in rows], [compute_digest(row.group) for row in rows]))
        if kind == EVIDENCE:
            state.record_evidence(row.digest for row in rows)
        else:
            state.record_recent(number, [row.digest for row in rows], now)
        await state.flush()
        await self._drop_folder.publish(name)


def _row_result(row: UploadRow | str, done: set[str]) -> OperationResult:
    if isinstance(row, str):
        return OperationResult("rejected", row)
    return ACCEPTED if row.digest in done else OperationResult("unknown", LATER_FILE)
