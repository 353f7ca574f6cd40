"""Driver ``totara-plugin``: writes certifications and evidence through ESR Bridge's Totara plugin.

The plugin returns a result per row, so no manual upload is needed and a failed row affects no others.
Existing records are not duplicated.
"""

from collections.abc import AsyncIterator, Mapping, Sequence
from functools import partial
from itertools import groupby
from typing import Final
from zoneinfo import ZoneInfo

from shared.errors import LmsMisconfiguredError
from shared.lms.assignment_port import OwnAssignment
from shared.lms.contexts import LoadLinks
from shared.lms.key_translator import REFUSED_PREVIEW, REJECTED, KeyTranslator
from shared.lms.linking_port import CompletionPreview
from shared.lms.products.totara import health, plugin_listing
from shared.lms.products.totara.plugin_client import (
    MAX_LIGHT_ROWS_PER_CALL,
    MAX_ROWS_PER_CALL,
    PluginCall,
    PluginClient,
)
from shared.lms.responses import TOO_LARGE
from shared.lms.writer_port import (
    Candidate,
    Certification,
    Evidence,
    Finding,
    ObservedTraining,
    OperationResult,
    PluginDescription,
)

MAX_CERTIFICATIONS_PER_CALL: Final = 4
"""To assign one person, Totara rechecks everyone in the certification: over a second for 18,000 people."""

_SUCCESS_OUTCOMES: Final = frozenset({"certified", "history", "held", "added", "withdrawn", "absent"})

PREREQUISITE_ADVICE: Final[Mapping[str, str]] = {
    "certifications-off": "Certifications are turned off in Totara. Enable them in the site's feature settings.",
    "evidence-off": "Evidence is turned off in Totara. Enable it in the site's feature settings.",
    "evidence-refused": (
        "The service account's role needs totara/evidence:manageanyevidenceonothers in the system context."
    ),
}
"""Advice for each missing prerequisite that the plugin can report."""


class TotaraPlugin:
    """Implements ``Learning``, withdrawal, previews and both listings.

    ``zone`` is the site's configured time zone. ``capabilities`` are those that the trust's other drivers need.
    ``assigns`` is ``lms.plugin.assign``.
    """

    lists_lms_completions = True

    def __init__(
        self,
        plugin: PluginClient,
        zone: str,
        load_links: LoadLinks,
        capabilities: Sequence[str] = (),
        *,
        assigns: bool = False,
        vpd: str = "",
    ) -> None:
        self._keys = KeyTranslator(plugin.fetch_entries, load_links, is_guarded=True)
        self._assigns = assigns
        self._prefix = f"{vpd}-" if vpd else ""
        self._capabilities = capabilities
        self._plugin = plugin
        self._zone = zone
        self._rows_per_call = MAX_ROWS_PER_CALL

    async def check(self) -> list[Finding]:
        """Check that the plugin is installed, recent enough and has the permissions it needs."""
        try:
            site = await self._plugin.describe_site(refresh=True)
        except LmsMisconfiguredError as error:
            is_refused = error.finding == "right-missing"
            return [Finding(error.finding, await self._list_missing_rights() if is_refused else error.sentence)]
        findings = [
            Finding(code, PREREQUISITE_ADVICE.get(code, "Totara does not meet one of the plugin's requirements."))
            for code in site["lacks"]
        ]
        if site["time_zone"] != self._zone:
            findings.append(
                Finding("time-zone", f"The site's time zone is {site['time_zone']}, but lms.time_zone is {self._zone}.")
            )
        return findings

    async def _list_missing_rights(self) -> str:
        """Name every capability at once. A plugin that is out of date may refuse to say which are missing."""
        needed = list(dict.fromkeys((*health.PLUGIN_CAPABILITIES, *self._capabilities)))
        where = "in the system context, or in the account's tenant"
        try:
            (report,) = await self._plugin.request_all(PluginCall("health", {"capabilities": needed}))
        except LmsMisconfiguredError:
            return f"The service account lacks {needed[0]}. It needs all of {', '.join(needed)} {where}."
        missing = [item["subject"] for item in report["problems"] if item["code"] == health.CAPABILITY_MISSING]
        return f"The service account lacks {', '.join(missing) or needed[0]}. Allow each in its role, {where}."

    async def describe_plugin(self) -> PluginDescription:
        """Ask the plugin for its version, Totara's, and the site's health."""
        site = await self._plugin.describe_site()
        version = f"plugin {site['plugin']} (protocol {site['protocol']}), Totara {site['totara']}"
        health_call = PluginCall("health", {"capabilities": list(self._capabilities), "prefix": self._prefix})
        report, certifications = await self._plugin.request_all(health_call, PluginCall("certifications"))
        problems = health.describe_problems((item["code"], item["subject"]) for item in report["problems"])
        idnumbers = frozenset(item["idnumber"] for item in certifications["items"])
        return await self._keys.describe(PluginDescription(version, problems, idnumbers))

    async def close(self) -> None:
        """Close connections."""
        await self._plugin.close()

    async def record_completion(self, certifications: Sequence[Certification]) -> list[OperationResult]:
        """Record certifications as completed."""
        return await self._keys.send(certifications, self._record_completions, REJECTED)

    async def _record_completions(self, certifications: Sequence[Certification]) -> list[OperationResult]:
        if not certifications:
            return []
        rows = [_completion_row(item) for item in certifications]
        return await self._send_rows("record_completions", rows, assign=self._assigns)

    async def preview_completions(self, certifications: Sequence[Certification]) -> list[CompletionPreview]:
        """Return what recording these completions would do. Recording sends no e-mails."""
        return await self._keys.send(certifications, self._preview_completions, REFUSED_PREVIEW)

    async def _preview_completions(self, certifications: Sequence[Certification]) -> list[CompletionPreview]:
        previews: dict[int, CompletionPreview] = {}
        for batch in _batch_by_person(certifications):
            rows = [_completion_row(certifications[index]) for index in batch]
            response = await self._plugin.request("preview_completions", {"rows": rows, "assign": self._assigns})
            for index, item in zip(batch, response["outcomes"], strict=True):
                previews[index] = CompletionPreview(item["outcome"], item["code"], item["assigns"])
        return [previews[index] for index in range(len(certifications))]

    async def add_evidence(self, evidence: Sequence[Evidence]) -> list[OperationResult]:
        """Add items to people's evidence banks. An existing reference is updated rather than duplicated."""
        return await self._send_rows(
            "add_evidence",
            [
                {
                    "user": item.idnumber,
                    "reference": item.reference,
                    "name": item.name,
                    "completed_on": item.completed_on,
                    "expires_on": item.expires_on,
                }
                for item in evidence
            ],
        )

    async def withdraw_completion(self, certifications: Sequence[Certification]) -> list[OperationResult]:
        """Withdraw completions. An earlier one that is still valid becomes current again."""
        return await self._keys.send(certifications, self._withdraw_completions, REJECTED)

    async def _withdraw_completions(self, certifications: Sequence[Certification]) -> list[OperationResult]:
        rows = [{**_completion_row(item), "reason": item.reason} for item in certifications]
        return await self._send_rows("withdraw_completions", rows)

    async def withdraw_evidence(self, evidence: Sequence[Evidence]) -> list[OperationResult]:
        """Withdraw evidence by its reference."""
        rows = [{"user": item.idnumber, "reference": item.reference, "reason": item.reason} for item in evidence]
        return await self._send_rows("withdraw_evidence", rows)

    @property
    def keeps_assigning(self) -> bool:
        """Whether the trust has people assigned when their training is recorded."""
        return self._assigns

    async def list_own_assignments(self, prefix: str) -> list[OwnAssignment]:
        """Return the individual assignments that recording training has made."""
        return await self._keys.read(partial(plugin_listing.list_own_assignments, self._plugin, prefix))

    async def remove_assignments(self, assignments: Sequence[OwnAssignment]) -> list[OperationResult]:
        """Remove assignments that are still as they were listed. Their completions move to the history."""
        return await self._keys.send(assignments, self._remove_assignments, REJECTED)

    async def _remove_assignments(self, assignments: Sequence[OwnAssignment]) -> list[OperationResult]:
        rows = [
            {"user": item.idnumber, "certification": item.certification, "id": item.lms_id, "effect": item.effect}
            for item in assignments
        ]
        return await self._send_rows("remove_assignments", rows)

    def list_accounts(self, prefix: str) -> AsyncIterator[Sequence[Candidate]]:
        """Yield pages of a trust's accounts, including those that HR Import manages."""
        return plugin_listing.list_accounts(self._plugin, prefix, ZoneInfo(self._zone))

    def list_training(self, prefix: str, idnumbers: Sequence[str] = ()) -> AsyncIterator[Sequence[ObservedTraining]]:
        """Yield pages of completions, the bridge's evidence, and markers for those that a person removed."""
        return self._keys.read_training(partial(plugin_listing.list_training, self._plugin, prefix, idnumbers))

    async def _send_rows(
        self, operation: str, rows: Sequence[Mapping[str, str]], **options: bool
    ) -> list[OperationResult]:
        """Send rows in batches. If a response is lost, the retry finds the rows that were already written."""
        results: dict[int, OperationResult] = {}
        may_assign = options.get("assign", True)
        # Otherwise the cost is in comparing each person's records before and after.
        column = "certification" if may_assign else "user"
        order = sorted(range(len(rows)), key=lambda index: rows[index].get(column, ""))
        while batch := order[len(results) : len(results) + self._rows_per_call]:
            if may_assign:
                batch = _limit_certifications(batch, rows)
            try:
                response = await self._plugin.request(operation, {"rows": [rows[index] for index in batch], **options})
            except LmsMisconfiguredError as error:
                if error.finding != TOO_LARGE or len(batch) == 1:
                    raise
                self._rows_per_call = len(batch) // 2
                continue
            for index, item in zip(batch, response["outcomes"], strict=True):
                is_applied = item["outcome"] in _SUCCESS_OUTCOMES
                results[index] = OperationResult("applied") if is_applied else OperationResult("rejected", item["code"])
        return [results[index] for index in range(len(rows))]


def _batch_by_person(items: Sequence[Certification]) -> list[list[int]]:
    """Return batches of indexes. A person's completions of a certification stay together: each affects the next."""
    keyed = sorted((item.idnumber, item.certification, index) for index, item in enumerate(items))
    batches: list[list[int]] = []
    for _, group in groupby(keyed, key=lambda entry: entry[:2]):
        indexes = [index for _, _, index in group]
        if not batches or len(batches[-1]) + len(indexes) > MAX_LIGHT_ROWS_PER_CALL:
            batches.append([])
        batches[-1] += indexes
    return batches


def _limit_certifications(indexes: Sequence[int], rows: Sequence[Mapping[str, str]]) -> list[int]:
    """Return the indexes of the rows whose certifications fit in one call."""
    allowed = sorted({rows[index].get("certification", "") for index in indexes})[:MAX_CERTIFICATIONS_PER_CALL]
    return [index for index in indexes if rows[index].get("certification", "") in allowed]


def _completion_row(item: Certification) -> Mapping[str, str]:
    return {"user": item.idnumber, "certification": item.certification, "completed_on": item.completed_on}
