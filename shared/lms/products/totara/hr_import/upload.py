"""Delivers files for HR Import, records their rows, and reads their results from the log."""

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Final, Literal

from shared.common.clock import Clock
from shared.errors import BridgeError, LmsBusyError
from shared.lms.products.totara.drop_folder import DropFolder
from shared.lms.products.totara.hr_import import log, rows
from shared.lms.products.totara.hr_import.rows import FORCED, Row
from shared.lms.products.totara.hr_import.state import ImportState, LoggedResult, SentRow
from shared.lms.products.totara.settings import HrImportSettings
from shared.lms.writer_port import DeferredResult, Finding, OperationResult

_KINDS: Final[dict[str, Literal["account", "job", "hierarchy"]]] = {
    "user": "account",
    "jobassignment": "job",
    "org": "hierarchy",
    "pos": "hierarchy",
}

DELETE_MODE_FINDING: Final = Finding(
    "delete-mode",
    "HR Import is deleting users instead of suspending them. Set the user element's delete action to 'Suspend "
    "internal user' and restart 'outbound'. Or set it to 'Keep' and set 'hr_import.delete_mode' to keep.",
)


class ImportUploader:
    """Delivers files to one drop folder and follows its log."""

    def __init__(self, drop_folder: DropFolder, settings: HrImportSettings, clock: Clock, state: ImportState) -> None:
        self._drop_folder = drop_folder
        self._settings = settings
        self._clock = clock
        self._state = state
        self._returned_count = 0

    def items(self, element: str) -> Mapping[str, bool]:
        """Map the idnumber of each organisation or position sent so far to whether it is known to exist."""
        return self._state.items(element)

    async def check(self) -> list[Finding]:
        """Check the folder and read the log."""
        await self._drop_folder.is_pending("user.csv")
        await self._read_log()
        return (
            [DELETE_MODE_FINDING] if self._state.has_deleted_users and self._settings.delete_mode == "suspend" else []
        )

    async def fetch_deferred_results(self) -> list[DeferredResult]:
        """Read the log and return the unacknowledged results."""
        await self._read_log()
        results = self._state.heard
        self._returned_count = len(results)
        existing = self._state.items("user")
        return [
            DeferredResult(
                _KINDS[entry.element],
                entry.key,
                OperationResult(entry.status, entry.code, account_exists=existing.get(entry.key, False)),
            )
            for entry in results
        ]

    async def acknowledge_results(self) -> None:
        """Discard the results that were returned last."""
        if not self._returned_count:
            return
        self._state.heard = self._state.heard[self._returned_count :]
        self._returned_count = 0
        await self._state.flush()

    async def deliver_users(self, rows_by_key: Mapping[str, Row], *, forced: bool = False) -> None:
        """Deliver ``user.csv`` unless it is empty. Results are reported by key, whatever idnumber a row has."""
        file_rows = list(rows_by_key.values())
        if any(self._state.get_account_key(row["idnumber"]) != key for key, row in rows_by_key.items()):
            await self.require_no_pending_file("user")
            await self._read_log()  # earlier results belong to the earlier keys
            for key, row in rows_by_key.items():
                self._state.set_account_key(row["idnumber"], key)
        await self.deliver("user", rows.user_columns(file_rows, self._settings), file_rows, forced=forced)

    async def deliver_jobs(self, new_rows: Iterable[Row], *, untracked: Collection[str] = ()) -> None:
        """Deliver ``jobassignment.csv`` unless it is empty. ``untracked`` rows get no results: they will be resent."""
        file_rows = list(new_rows)
        for row in file_rows:  # with its earlier time, a repeated row would not undo an edit in Totara
            self._state.drop_row("jobassignment", row["idnumber"])
        await self.deliver("jobassignment", rows.job_columns(self._settings), file_rows, untracked=untracked)

    async def require_no_pending_file(self, element: str) -> None:
        """Raise LmsBusyError if a file of this kind is still waiting to be imported."""
        if await self._drop_folder.is_pending(f"{element}.csv"):
            raise LmsBusyError(f"'{element}.csv' has not been imported yet, and a new file would overwrite it")

    async def deliver(
        self,
        element: str,
        columns: Sequence[str],
        new_rows: Sequence[Row],
        *,
        forced: bool = False,
        untracked: Collection[str] = (),
    ) -> None:
        """Deliver a file. Raises LmsBusyError while one of its kind is pending."""
        if not new_rows:
            return
        await self.require_no_pending_file(element)
        await self._read_log()  # anything already in the log is not about this file
        now = int(self._clock.now().timestamp())
        sent: list[SentRow] = []
        file_rows: list[Row] = []
        for row in new_rows:
            cells = [f"{name}={row[name]}" for name in sorted(row)]
            modified, repeated = self._state.assign_modified_time(element, row["idnumber"], cells, now)
            file_rows.append(row | {"timemodified": FORCED if forced else str(modified)})
            if row["idnumber"] not in untracked:
                sent.append(SentRow(row["idnumber"], quiet=row["deleted"] == "1" or (repeated and not forced)))
        pending = self._state.pending_files(element)
        self._state.set_pending_files(element, [*pending, sent] if sent else pending)
        await self._state.flush()  # persist first: an unrecorded file would never get results
        try:
            await self._drop_folder.deliver(f"{element}.csv", rows.render_csv(columns, file_rows, self._settings))
        except BridgeError:
            self._state.set_pending_files(element, pending)
            await self._state.flush()
            raise
        if element in ("org", "pos"):
            known = self.items(element)
            for entry in sent:
                self._state.record_item(element, entry.key, exists=known.get(entry.key, not self._settings.log))
            await self._state.flush()

    async def reserve_current_second(self) -> None:
        """Give all further rows a modification time later than now."""
        self._state.reserve_time(int(self._clock.now().timestamp()))
        await self._state.flush()

    async def _read_log(self) -> None:
        for marker in self._drop_folder.list_purged():
            await self._reject_last_file(marker.name.split(".")[1])
            marker.unlink(missing_ok=True)
        if not self._settings.log:
            return
        content = await self._drop_folder.read_report(self._settings.log)
        if content is None:
            return
        for run in log.finished_runs(log.read_log(content), self._state.last_log_id):
            self._process_run(run)
            self._state.last_log_id = run.lines[-1].id
        await self._state.flush()

    async def _reject_last_file(self, element: str) -> None:
        """Report a purged file's rows as refused, because a missing file otherwise counts as imported."""
        if pending := self._state.pending_files(element):
            refusal = OperationResult("rejected", log.NOT_IMPORTED)
            self._state.set_pending_files(element, pending[:-1])
            self._state.heard = [
                *self._state.heard,
                *(self._record_result(element, row.key, refusal) for row in pending[-1]),
            ]
            await self._state.flush()

    def _process_run(self, run: log.ImportRun) -> None:
        if run.is_idle:
            return
        pending = self._state.pending_files(run.element)
        for index, sent in enumerate(pending):
            known = log.row_results(run, sent)
            if known is None:
                continue
            # Files are imported in order, so any earlier one was never delivered.
            self._state.set_pending_files(run.element, pending[index + 1 :])
            logged = [self._record_result(run.element, idnumber, result) for idnumber, result in known.items()]
            self._state.heard = [*self._state.heard, *logged]
            return

    def _record_result(self, element: str, idnumber: str, result: OperationResult) -> LoggedResult:
        key = self._state.get_account_key(idnumber) if element == "user" else idnumber
        if result.code == "account-deleted":
            self._state.record_deletion()
        if result.status == "rejected":
            self._state.drop_row(element, idnumber)
        if element != "jobassignment" and result.status == "applied":
            self._state.record_item(element, key, exists=True)
        elif element in ("org", "pos") and not self.items(element).get(key):
            self._state.drop_item(element, key)
        return LoggedResult(element, key, result.status, result.code)
