"""Driver ``totara-hr-import``: accounts, job assignments and hierarchies as files for Totara's HR Import.

There is no response, so written rows are "accepted" and the import log gives their results later. Only one file of each
kind may be pending; the next batch of that kind waits (LmsBusyError). Files contain only changes and always set each
row's deleted flag, so a file is never treated as a full list.
"""

from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Final, Literal

from shared.common.clock import Clock
from shared.lms.linking_port import ExistingJob
from shared.lms.products.totara.drop_folder import DropFolder
from shared.lms.products.totara.hr_import import rows
from shared.lms.products.totara.hr_import.hierarchy import HierarchyWriter
from shared.lms.products.totara.hr_import.plan import (
    LATER_MANAGER,
    find_duplicates,
    plan_jobs,
)
from shared.lms.products.totara.hr_import.state import ImportState
from shared.lms.products.totara.hr_import.upload import ImportUploader
from shared.lms.products.totara.rules import (
    NOT_BY_THIS_DRIVER,
    normalise_account,
    normalise_job,
    validate_account,
    validate_job,
    validate_text,
)
from shared.lms.products.totara.settings import TotaraSiteSettings
from shared.lms.writer_port import (
    OPTIONAL_JOB_VALUES,
    Account,
    AccountSearchCriteria,
    Candidate,
    DeferredResult,
    Finding,
    HierarchyItem,
    JobAssignment,
    OperationResult,
)

RESEND_DELAY_SECONDS: Final = 900.0
"""The delay before resending a row that depended on another, provided that the folder is free by then."""

ACCEPTED: Final = OperationResult("accepted")

AccountLookup = Callable[[str], Awaitable[Account | None]]


class HrImport:
    """Implements ``Accounts`` and ``Jobs``.

    ``state`` outlives the process. ``get_account`` returns an account as it was last sent: reactivating needs a whole
    row, as does suspending through the column ``suspended``.
    """

    commit_delay_seconds: float = RESEND_DELAY_SECONDS

    def __init__(
        self,
        settings: TotaraSiteSettings,
        drop_folder: DropFolder,
        clock: Clock,
        *,
        state: ImportState | None = None,
        get_account: AccountLookup | None = None,
    ) -> None:
        self._settings = settings.hr_import
        self._uploader = ImportUploader(drop_folder, settings.hr_import, clock, state or ImportState())
        self._hierarchy = HierarchyWriter(self._uploader, settings.hr_import)
        self._get_account = get_account
        self._accounts: dict[str, Account] = {}

    async def check(self) -> list[Finding]:
        """Check that the folder is reachable and that the site handles rows as expected."""
        return await self._uploader.check()

    async def fetch_deferred_results(self) -> list[DeferredResult]:
        """Return the logged results, repeating them until they are acknowledged."""
        return await self._uploader.fetch_deferred_results()

    async def acknowledge_results(self) -> None:
        """Discard the most recently returned results."""
        await self._uploader.acknowledge_results()

    def ignores_empty_values(self, part: Literal["accounts", "jobs"]) -> bool:
        """Whether the site's source for this part leaves a value unchanged if its cell is empty."""
        return ("user" if part == "accounts" else "jobassignment") not in self._settings.empty_fields_erase

    async def close(self) -> None:
        """Do nothing: there are no connections."""

    async def ensure_account(self, accounts: Sequence[Account]) -> list[OperationResult]:
        """Write rows that create or update accounts."""
        return await self._write(accounts, forced=False)

    async def update_account(self, accounts: Sequence[Account]) -> list[OperationResult]:
        """Write rows that update accounts. HR Import uses the same rows as for ``ensure_account``."""
        return await self._write(accounts, forced=False)

    async def suspend(self, idnumbers: Sequence[str]) -> list[OperationResult]:
        """Write rows that suspend accounts."""
        if self._settings.delete_mode == "suspend":
            linked = await self._find_linked_accounts(idnumbers)
            errors = {
                key: "idnumber-invalid" if validate_text(key, 255, required=True) else _check_linked(linked.get(key))
                for key in idnumbers
            }
            await self._uploader.deliver_users(
                {key: rows.suspended_row(_get_idnumber(key, linked)) for key, error in errors.items() if not error}
            )
            return [OperationResult("rejected", errors[key]) if errors[key] else ACCEPTED for key in idnumbers]
        return await self._write_suspension_rows(idnumbers, suspended=True)

    async def reactivate(self, idnumbers: Sequence[str]) -> list[OperationResult]:
        """Write rows that reactivate accounts, regardless of the modification time in the LMS."""
        return await self._write_suspension_rows(idnumbers, suspended=False)

    async def find_account(self, idnumber: str) -> Candidate | None:
        """Return None: a folder cannot be queried."""
        del idnumber
        return None

    async def find_candidates(self, sought: Sequence[AccountSearchCriteria]) -> list[list[Candidate]]:
        """Return no candidates: a folder cannot be queried."""
        return [[] for _ in sought]

    async def adopt(self, lms_id: str, idnumber: str, *, instead_of: str = "") -> OperationResult:
        """Reject the request, because HR Import matches by idnumber and would create a duplicate account."""
        del lms_id, idnumber, instead_of
        return OperationResult("rejected", NOT_BY_THIS_DRIVER)

    async def put_hierarchy(self, items: Sequence[HierarchyItem]) -> list[OperationResult]:
        """Write ``org.csv`` and ``pos.csv``."""
        return await self._hierarchy.put(items)

    async def put_job_assignment(self, jobs: Sequence[JobAssignment]) -> list[OperationResult]:
        """Write rows that create or update job assignments."""
        jobs, erasing = await self._repeat_unknown_values(jobs)
        jobs, link_errors = await self._address_jobs([normalise_job(job) for job in jobs])
        errors = [error or validate_job(job) for job, error in zip(jobs, link_errors, strict=True)]
        owners: dict[str, str] = {}
        desired: dict[str, JobAssignment] = {}
        for index, job in enumerate(jobs):
            if job.idnumber in erasing:
                errors[index] = "would-erase"
            if not errors[index] and owners.setdefault(job.idnumber, job.account) != job.account:
                errors[index] = "job-taken"  # HR Import would confuse the two people's jobs
            if not errors[index] and not rows.is_encodable(rows.job_row(job, self._settings), self._settings):
                errors[index] = "encoding"
            if not errors[index]:
                desired[job.idnumber] = job
        plan = plan_jobs(desired)
        await self._uploader.deliver_jobs(
            (rows.job_row(job, self._settings, managed=job.idnumber not in plan.unmanaged) for job in plan.order),
            untracked=plan.unmanaged,
        )
        deferred = OperationResult("unknown", LATER_MANAGER)
        return [
            OperationResult("rejected", error) if error else deferred if job.idnumber in plan.unmanaged else ACCEPTED
            for job, error in zip(jobs, errors, strict=True)
        ]

    async def remove_job_assignment(self, jobs: Sequence[JobAssignment]) -> list[OperationResult]:
        """Write rows that remove job assignments."""
        jobs, _ = await self._address_jobs(jobs)
        errors = [validate_job(replace(job, start="", end="", full_name="-", manager="")) for job in jobs]
        valid = {job.idnumber: job for job, error in zip(jobs, errors, strict=True) if not error}
        await self._uploader.deliver_jobs(rows.job_row(job, self._settings, removed=True) for job in valid.values())
        return [OperationResult("rejected", error) if error else ACCEPTED for error in errors]

    async def _find_linked_accounts(self, keys: Collection[str]) -> Mapping[str, Candidate]:
        """Return the accounts that have kept an idnumber of their own, by key. Without the plugin there are none."""
        del keys
        return {}

    async def _read_accounts(self, keys: Sequence[str]) -> Sequence[Candidate]:
        """Return these accounts, which takes the plugin."""
        del keys
        return []

    async def _read_jobs(self, keys: Sequence[str]) -> Sequence[ExistingJob]:
        """Return these accounts' jobs, which takes the plugin."""
        del keys
        return []

    async def _repeat_unknown_values(self, jobs: Sequence[JobAssignment]) -> tuple[list[JobAssignment], set[str]]:
        """Return the jobs with the LMS's values where a cell would erase them, and those where that is impossible."""
        at_risk = {"full_name"}
        if not self.ignores_empty_values("jobs"):
            at_risk.update(OPTIONAL_JOB_VALUES)
        listed = await self._read_jobs([job.account for job in jobs if job.unknown & at_risk])
        current = {(item.job.account, item.job.idnumber): item for item in listed}
        filled = list(jobs)
        erasing = set()
        for index, job in enumerate(jobs):
            existing = current.get((job.account, job.idnumber))
            if existing is None:
                continue
            names = job.unknown & at_risk
            filled[index] = replace(job, **{name: getattr(existing.job, name) or getattr(job, name) for name in names})
            if names.intersection(existing.unnamed):
                erasing.add(job.idnumber)
        return filled, erasing

    async def _address_jobs(self, jobs: Sequence[JobAssignment]) -> tuple[list[JobAssignment], list[str]]:
        """Return the jobs with the idnumbers that HR Import knows people by, and an error code for each."""
        linked = await self._find_linked_accounts({key for job in jobs for key in (job.account, job.manager)})
        addressed = [
            replace(job, account=_get_idnumber(job.account, linked), manager=_get_idnumber(job.manager, linked))
            for job in jobs
        ]
        errors = ["manager-unknown" if job.manager and not _get_idnumber(job.manager, linked) else "" for job in jobs]
        return addressed, errors

    async def _write_suspension_rows(self, idnumbers: Sequence[str], *, suspended: bool) -> list[OperationResult]:
        known = {idnumber: await self._last_sent(idnumber) for idnumber in dict.fromkeys(idnumbers)}
        accounts = [replace(account, suspended=suspended) for account in known.values() if account is not None]
        results = dict(
            zip((item.idnumber for item in accounts), await self._write(accounts, forced=not suspended), strict=True)
        )
        return [results.get(idnumber, OperationResult("rejected", "account-not-known")) for idnumber in idnumbers]

    async def _last_sent(self, idnumber: str) -> Account | None:
        cached = self._accounts.get(idnumber)
        return cached or (await self._get_account(idnumber) if self._get_account else None)

    async def _write(self, accounts: Iterable[Account], *, forced: bool) -> list[OperationResult]:
        accounts = [normalise_account(account) for account in accounts]
        linked = await self._find_linked_accounts([account.idnumber for account in accounts])
        accounts = [_fill_blanks(account, linked.get(account.idnumber)) for account in accounts]
        errors = [self._validate(account, linked.get(account.idnumber)) for account in accounts]
        desired = {item.idnumber: item for item, error in zip(accounts, errors, strict=True) if not error}
        refusals = find_duplicates(desired)
        desired = {key: account for key, account in desired.items() if key not in refusals}
        reactivates = forced and self._settings.delete_mode == "keep"
        overrides = {"suspended": "0"} if reactivates else {}
        file_rows = {key: self._build_row(account, linked.get(key)) | overrides for key, account in desired.items()}
        if not self.ignores_empty_values("accounts"):
            await self._repeat_unknown_cells(desired, file_rows)
        unencodable = [key for key, row in file_rows.items() if not rows.is_encodable(row, self._settings)]
        for key in unencodable:
            refusals[key] = "would-erase"
            del file_rows[key], desired[key]
        await self._uploader.deliver_users(file_rows, forced=forced)
        self._accounts |= desired
        codes = [error or refusals.get(account.idnumber) for account, error in zip(accounts, errors, strict=True)]
        return [OperationResult("rejected", code) if code else ACCEPTED for code in codes]

    async def _repeat_unknown_cells(self, accounts: Mapping[str, Account], file_rows: dict[str, rows.Row]) -> None:
        columns = rows.user_columns(file_rows.values(), self._settings)
        for current in await self._read_accounts(list(file_rows)):
            row = file_rows.get(current.idnumber)
            if row and row["deleted"] == "0":
                row.update(rows.list_kept_cells(accounts[current.idnumber], current, columns, self._settings))

    def _build_row(self, account: Account, linked: Candidate | None) -> rows.Row:
        if linked is not None:
            account = replace(account, idnumber=linked.lms_idnumber)
        return rows.account_row(account, self._settings)

    def _validate(self, account: Account, linked: Candidate | None) -> str:
        if linked is None and account.own_idnumber not in (None, account.idnumber):
            return "unknown-account"  # a lost link must not cause a second account
        if error := validate_account(account) or _check_linked(linked):
            return error
        return "" if rows.is_encodable(rows.account_row(account, self._settings), self._settings) else "encoding"


def _get_idnumber(key: str, linked: Mapping[str, Candidate]) -> str:
    return linked[key].lms_idnumber if key in linked else key


def _fill_blanks(account: Account, linked: Candidate | None) -> Account:
    """Repeat a linked account's address and login method where they are to stay, because an empty cell may erase."""
    if linked is None:
        return account
    return replace(account, email=account.email or linked.email, auth=account.auth or linked.auth)


def _check_linked(account: Candidate | None) -> str:
    """Return an error code if HR Import would ignore a linked account. It logs nothing for an ignored suspension."""
    return "" if account is None or (account.is_imported and account.lms_idnumber) else "not-owned-by-import"
