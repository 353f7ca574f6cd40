"""The operations of ``linking_port`` that both of Totara's accounts drivers get from the plugin."""

import json
from collections.abc import AsyncIterator, Mapping, Sequence
from typing import Any, Final
from zoneinfo import ZoneInfo

from shared.errors import LmsMisconfiguredError
from shared.lms.linking_port import AccountLink, ExistingJob, IdnumberChange, LoginMessage
from shared.lms.products.totara import plugin_listing
from shared.lms.products.totara.plugin_client import MAX_LIGHT_ROWS_PER_CALL, PluginClient
from shared.lms.responses import TOO_LARGE
from shared.lms.writer_port import Candidate, JobAssignment, ListingUnsupportedError, OperationResult

PROTECTED_USER_IDS: Final = ("1", "2")
"""The built-in guest and administrator accounts. The API itself does not protect the administrator."""

MAX_SLOW_ROWS_PER_CALL: Final = 50
"""For rows that each hash a password and send an e-mail, or compare a user's training."""

_REFERENCE_COLUMNS: Final = {"organisation": "organisationid", "position": "positionid", "manager": "managerjaid"}
_SNAPSHOT_COLUMNS: Final = _REFERENCE_COLUMNS | {"full_name": "fullname", "start": "startdate", "end": "enddate"}


class PluginAccountOperations:
    """Links, the site's accounts, job adoption and login messages. ``plugin`` is None if the site has none."""

    def __init__(self, plugin: PluginClient | None, zone: str, *, uses_hr_import: bool) -> None:
        self._plugin = plugin
        self._zone = ZoneInfo(zone)
        self._uses_hr_import = uses_hr_import

    async def can_link(self) -> bool:
        """Whether the site has the plugin, which stores links."""
        return self._plugin is not None

    async def list_site_accounts(self) -> AsyncIterator[Sequence[Candidate]]:
        """Yield pages of all accounts except the built-in ones."""
        async for page in plugin_listing.list_site_accounts(self._get_plugin("list all accounts"), self._zone):
            yield page

    async def find_deleted_accounts(self, lms_ids: Sequence[str]) -> set[str]:
        """Return the user IDs whose accounts are marked as deleted. Raises ListingUnsupportedError."""
        plugin = self._get_plugin("recognise deleted accounts")
        try:
            await plugin.describe_site()
        except LmsMisconfiguredError as error:
            if error.finding != "plugin-missing":
                raise
            raise ListingUnsupportedError(error.sentence) from None
        deleted: set[str] = set()
        for start in range(0, len(lms_ids), MAX_LIGHT_ROWS_PER_CALL):
            batch = lms_ids[start : start + MAX_LIGHT_ROWS_PER_CALL]
            deleted.update((await plugin.request("deleted_accounts", {"ids": batch}))["ids"])
        return deleted

    async def link_accounts(self, links: Sequence[AccountLink]) -> list[OperationResult]:
        """Store links. An account that is linked to another key is rejected."""
        rows = [{"user": link.key, "id": link.lms_id} for link in links]
        return await self._send_rows("link_accounts", rows, "link accounts")

    async def unlink_accounts(self, links: Sequence[AccountLink], *, retracts_training: bool) -> list[OperationResult]:
        """Remove links. Training cannot be retracted from an account that still has the key as its idnumber."""
        rows = [{"user": link.key, "id": link.lms_id} for link in links]
        return await self._send_rows(
            "unlink_accounts", rows, "unlink accounts", size=MAX_SLOW_ROWS_PER_CALL, retract=retracts_training
        )

    async def set_idnumbers(self, changes: Sequence[IdnumberChange]) -> list[OperationResult]:
        """Set accounts' own idnumbers, and whether HR Import may update them."""
        rows = [{"id": item.lms_id, "idnumber": item.idnumber, "hr_import": item.is_imported} for item in changes]
        for row, item in zip(rows, changes, strict=True):
            if item.offers_to_import:
                row["offer"] = True
        return await self._send_rows("set_idnumbers", rows, "set idnumbers")

    async def list_jobs(self, idnumbers: Sequence[str]) -> list[ExistingJob]:
        """Return all job assignments of these accounts, each person's first job first."""
        plugin = self._get_plugin("list job assignments")
        keys = list(dict.fromkeys(idnumbers))
        jobs: list[ExistingJob] = []
        for start in range(0, len(keys), MAX_LIGHT_ROWS_PER_CALL):
            response = await plugin.request("job_list", {"idnumbers": keys[start : start + MAX_LIGHT_ROWS_PER_CALL]})
            jobs += map(_read_job, response["items"])
        return jobs

    async def adopt_jobs(self, idnumber_by_lms_id: Sequence[tuple[str, str]]) -> list[OperationResult]:
        """Give job assignments the bridge's idnumbers. HR Import may update them only if this driver uses it."""
        rows = [
            {"id": lms_id, "idnumber": idnumber, "hr_import": self._uses_hr_import}
            for lms_id, idnumber in idnumber_by_lms_id
        ]
        return await self._send_rows("adopt_jobs", rows, "adopt job assignments")

    async def restore_jobs(self, jobs: Sequence[ExistingJob]) -> list[OperationResult]:
        """Write snapshots back. A job assignment that has been deleted is created again."""
        listed = await self.list_jobs([item.job.account for item in jobs if item.fills or item.keeps])
        by_id = {(item.job.account, item.lms_id): item for item in listed}
        by_idnumber = {(item.job.account, item.job.idnumber): item for item in listed if item.job.idnumber}
        rows = {}
        for index, item in enumerate(jobs):
            # As the plugin finds it: a job that was removed and written again has another ID.
            account = item.job.account
            present = by_id.get((account, item.lms_id)) or by_idnumber.get((account, item.job.idnumber))
            if item.copied_to:
                copy = json.loads(item.snapshot) | {"userid": item.copied_to}
                rows[index] = {"id": item.lms_id, "snapshot": json.dumps(copy)}
            elif present:
                rows[index] = {"id": item.lms_id, "snapshot": _merge_snapshots(item, present)}
            elif not item.only_fills:
                rows[index] = {"id": item.lms_id, "snapshot": item.snapshot}
        purpose = "restore job assignments"
        sent = await self._send_rows("restore_jobs", list(rows.values()), purpose, size=MAX_SLOW_ROWS_PER_CALL)
        results = dict(zip(rows, sent, strict=True))
        return [results.get(index, OperationResult("applied")) for index in range(len(jobs))]

    async def send_login_messages(self, messages: Sequence[LoginMessage]) -> list[OperationResult]:
        """Have Totara send e-mails. Only a manual account that has never signed in gets an invitation."""
        rows = [{"user": message.idnumber, "kind": message.kind} for message in messages]
        return await self._send_rows("send_login_messages", rows, "send login messages", size=MAX_SLOW_ROWS_PER_CALL)

    def _get_plugin(self, purpose: str) -> PluginClient:
        if self._plugin is None:
            raise ListingUnsupportedError(f"To {purpose}, install the ESR Bridge plugin in Totara.")
        return self._plugin

    async def _send_rows(
        self,
        operation: str,
        rows: Sequence[Mapping[str, Any]],
        purpose: str,
        *,
        size: int = MAX_LIGHT_ROWS_PER_CALL,
        **options: bool,
    ) -> list[OperationResult]:
        if not rows:
            return []
        plugin = self._get_plugin(purpose)
        results: list[OperationResult] = []
        while batch := rows[len(results) : len(results) + size]:
            try:
                response = await plugin.request(operation, {"rows": batch, **options})
            except LmsMisconfiguredError as error:
                if error.finding != TOO_LARGE or len(batch) == 1:
                    raise
                size = len(batch) // 2
                continue
            results += [
                OperationResult("rejected" if item["outcome"] == "refused" else "applied", item["code"])
                for _, item in zip(batch, response["outcomes"], strict=True)
            ]
        return results


def _read_job(item: Mapping[str, Any]) -> ExistingJob:
    values = {name: item[name] for name in ("start", "end", "organisation", "position", "manager", "manager_job")}
    job = JobAssignment(item["idnumber"], item["user"], item["name"], **values)
    columns = json.loads(item["snapshot"])
    unnamed = [name for name, column in _REFERENCE_COLUMNS.items() if _is_set(columns.get(column)) and not item[name]]
    return ExistingJob(item["id"], job, item["snapshot"], tuple(unnamed), team_size=item["team_size"])


def _merge_snapshots(earlier: ExistingJob, present: ExistingJob) -> str:
    old = json.loads(earlier.snapshot)
    new = json.loads(present.snapshot)
    merged = dict(new if earlier.only_fills else old)
    for name, column in _SNAPSHOT_COLUMNS.items():
        if name in earlier.keeps:
            merged[column] = new.get(column)
        elif name in earlier.fills:
            merged[column] = new[column] if _is_set(new.get(column)) else old.get(column)
    return json.dumps(merged)


def _is_set(value: object) -> bool:
    return bool(value) and value != "0"
