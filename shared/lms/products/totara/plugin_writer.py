"""Driver ``totara-plugin``: writes certifications and evidence through ESR Bridge's Totara plugin.

The plugin uses Totara's own import and returns a result per row, so no manual upload is needed and a failed file
affects no other rows. Existing records are not duplicated.
"""

from collections.abc import Mapping, Sequence
from typing import Final

from shared.errors import LmsMisconfiguredError
from shared.lms.products.totara.plugin_client import MOST_ROWS, PROTOCOL, Plugin
from shared.lms.responses import TOO_LARGE
from shared.lms.writer_port import Answer, Certification, Evidence, Finding

_TAKEN: Final = frozenset({"certified", "history", "held", "added", "withdrawn", "absent"})

LACKS: Final[Mapping[str, str]] = {
    "certifications-off": "Certifications are switched off in Totara: enable them among its features.",
    "evidence-off": "Evidence is switched off in Totara: enable it among its features.",
    "evidence-refused": "The service account's role lacks totara/evidence:manageanyevidenceonothers in the system "
    "context.",
}
"""Advice for each missing prerequisite that the plugin can report."""


class TotaraPlugin:
    """Implements ``Learning`` and ``SupportsWithdrawal``. ``zone`` is the site's time zone from ``bridge.yaml``."""

    def __init__(self, plugin: Plugin, zone: str) -> None:
        self._plugin = plugin
        self._zone = zone
        self._rows_per_call = MOST_ROWS

    async def check(self) -> list[Finding]:
        """Check that the plugin is installed, recent enough and has the permissions it needs."""
        try:
            site = await self._plugin.ask("site")
        except LmsMisconfiguredError as error:
            return [Finding(error.finding, error.sentence)]
        found = [Finding(code, LACKS.get(code, "Totara lacks something the plugin needs.")) for code in site["lacks"]]
        if site["protocol"] < PROTOCOL:
            found.append(Finding("plugin-old", "The ESR Bridge plugin in Totara is too old: install this release's."))
        if site["time_zone"] != self._zone:
            found.append(
                Finding(
                    "time-zone", f"The site's time zone is {site['time_zone']}, and lms.time_zone says {self._zone}."
                )
            )
        return found

    async def close(self) -> None:
        """Close connections."""
        await self._plugin.close()

    async def record_completion(self, certifications: Sequence[Certification]) -> list[Answer]:
        """Record certifications as completed."""
        return await self._do("record_completions", [_completion(one) for one in certifications])

    async def add_evidence(self, evidence: Sequence[Evidence]) -> list[Answer]:
        """Add to people's evidence banks. The same reference is added once, or replaced where it differs."""
        return await self._do(
            "add_evidence",
            [
                {
                    "user": one.idnumber,
                    "reference": one.reference,
                    "name": one.name,
                    "completed_on": one.completed_on,
                    "expires_on": one.expires_on,
                }
                for one in evidence
            ],
        )

    async def withdraw_completion(self, certifications: Sequence[Certification]) -> list[Answer]:
        """Withdraw completions. An earlier one that is still valid becomes current again."""
        return await self._do("withdraw_completions", [_completion(one) for one in certifications])

    async def withdraw_evidence(self, evidence: Sequence[Evidence]) -> list[Answer]:
        """Withdraw evidence by its reference."""
        rows = [{"user": one.idnumber, "reference": one.reference} for one in evidence]
        return await self._do("withdraw_evidence", rows)

    async def _do(self, operation: str, rows: Sequence[Mapping[str, str]]) -> list[Answer]:
        """Send rows in batches. If a response is lost, the retry finds the rows that were already written."""
        answers: list[Answer] = []
        start = 0
        while batch := list(rows[start : start + self._rows_per_call]):
            try:
                told = await self._plugin.ask(operation, {"rows": batch})
            except LmsMisconfiguredError as error:
                if error.finding != TOO_LARGE or len(batch) == 1:
                    raise
                self._rows_per_call = len(batch) // 2
                continue
            start += len(batch)
            answers += [
                Answer("applied") if one["outcome"] in _TAKEN else Answer("rejected", one["code"])
                for one in told["outcomes"]
            ]
        return answers


def _completion(one: Certification) -> Mapping[str, str]:
    return {"user": one.idnumber, "certification": one.certification, "completed_on": one.completed_on}
