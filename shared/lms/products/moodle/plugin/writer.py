"""Driver ``moodle-plugin``: writes accounts, course completions and evidence in bulk through the plugin."""

from collections.abc import AsyncIterator, Sequence
from functools import partial
from itertools import groupby
from typing import Final, Literal, cast

import msgspec

from shared.errors import LmsMisconfiguredError
from shared.events import CertificationLink
from shared.lms.account_settings import FieldMapping
from shared.lms.contexts import LoadLinks
from shared.lms.key_translator import REFUSED_PREVIEW, REJECTED, KeyTranslator
from shared.lms.linking_port import CompletionPreview
from shared.lms.products.moodle.plugin.accounts import PluginAccounts
from shared.lms.products.moodle.plugin.checks import check_site
from shared.lms.products.moodle.plugin.client import PluginClient
from shared.lms.products.moodle.plugin.health import describe_site
from shared.lms.products.moodle.plugin.responses import Page, Reset, Training
from shared.lms.reset_port import DueReset
from shared.lms.writer_port import (
    Certification,
    Evidence,
    Finding,
    ObservedTraining,
    OperationResult,
    PluginDescription,
)

MAX_COMPLETIONS_PER_CALL: Final = 250
"""Each may enrol a user and rate a competency."""


class MoodlePluginWriter(PluginAccounts):
    """Adds the site check, ``Learning``, withdrawal, previews, resets and the listing of training.

    ``fields`` are the profile fields that the trust fills, and ``zone`` is the site's configured time zone.
    """

    lists_lms_completions = True

    def __init__(self, plugin: PluginClient, fields: Sequence[FieldMapping], zone: str, load_links: LoadLinks) -> None:
        super().__init__(plugin)
        self._fields = fields
        self._zone = zone
        self._keys = KeyTranslator(self._fetch_entries, load_links)

    async def check(self) -> list[Finding]:
        """Check that the plugin is set up, and that the profile fields exist and are safe to fill."""
        try:
            return list(check_site(await self._plugin.fetch_site(), self._fields, self._zone))
        except LmsMisconfiguredError as error:
            return [Finding(error.finding, error.sentence)]

    async def describe_plugin(self) -> PluginDescription:
        """Ask the plugin for its protocol version and the site's health."""
        return await self._keys.describe(describe_site(await self._plugin.fetch_site()))

    async def close(self) -> None:
        """Close connections."""
        await self._plugin.close()

    async def record_completion(self, certifications: Sequence[Certification]) -> list[OperationResult]:
        """Complete the courses that have the certifications' idnumbers. Only a badge causes an e-mail."""
        return await self._keys.send(certifications, self._record_completions, REJECTED)

    async def _record_completions(self, certifications: Sequence[Certification]) -> list[OperationResult]:
        rows = [_to_row(item) | {"expires": item.expires_on} for item in certifications]
        return await self._send_rows("record_completions", rows, MAX_COMPLETIONS_PER_CALL)

    async def preview_completions(self, certifications: Sequence[Certification]) -> list[CompletionPreview]:
        """Return what recording these completions would do."""
        return await self._keys.send(certifications, self._preview_completions, REFUSED_PREVIEW)

    async def _preview_completions(self, certifications: Sequence[Certification]) -> list[CompletionPreview]:
        # A person's completions stay in one call, because each affects the next, and a badge may need several.
        keyed = sorted((item.idnumber, item.certification, index) for index, item in enumerate(certifications))
        groups = [[index for _, _, index in group] for _, group in groupby(keyed, key=lambda entry: entry[0])]
        rows = [_to_row(item) | {"expires": item.expires_on} for item in certifications]
        outcomes = []
        for batch in self._plugin.split([[rows[index] for index in group] for group in groups]):
            outcomes += await self._plugin.send_rows("preview_completions", batch)
        previews = {
            index: CompletionPreview(
                cast("_Previewed", item.outcome), item.code, assigns=item.enrols, emails=item.emails
            )
            for (_, _, index), item in zip(keyed, outcomes, strict=True)
        }
        return [previews[index] for index in range(len(rows))]

    async def withdraw_completion(self, certifications: Sequence[Certification]) -> list[OperationResult]:
        """Withdraw completions. An earlier one that is still valid becomes current again."""
        return await self._keys.send(certifications, self._withdraw_completions, REJECTED)

    async def _withdraw_completions(self, certifications: Sequence[Certification]) -> list[OperationResult]:
        rows = [_to_row(item) for item in certifications]
        return await self._send_rows("withdraw_completions", rows, MAX_COMPLETIONS_PER_CALL)

    async def preview_resets(self, idnumbers: Sequence[str]) -> list[DueReset]:
        """Return the resets that the next night would do in these accounts if they were managed."""
        return await self._keys.read(partial(self._preview_resets, idnumbers))

    async def _preview_resets(self, idnumbers: Sequence[str]) -> list[DueReset]:
        batches = self._plugin.split([[{"user": key}] for key in idnumbers])
        return [
            DueReset(*msgspec.structs.astuple(reset))
            for rows in batches
            for reset in await self._plugin.request("preview_resets", list[Reset], rows=rows)
        ]

    async def set_managed_accounts(self, prefix: str, idnumbers: frozenset[str], *, is_planned: bool) -> None:
        """Send the difference from the site's own list, which a restore may have changed."""
        listed = frozenset(await self._plugin.request("list_managed", list[str], prefix=prefix))
        for keys, is_managed in ((listed - idnumbers, False), (idnumbers - listed, True)):
            rows = [{"user": key} for key in sorted(keys)]
            await self._plugin.send_rows("set_managed", rows, managed=is_managed, planned=is_planned)

    async def list_waiting_resets(self, prefix: str) -> list[DueReset]:
        """Return the resets that wait for approval, unless the site's last report had none."""
        if "resets-waiting" not in self._plugin.problem_codes:
            return []
        return await self._keys.read(partial(self._list_waiting_resets, prefix))

    async def _list_waiting_resets(self, prefix: str) -> list[DueReset]:
        return [
            DueReset(*msgspec.structs.astuple(reset))
            async for page in self._plugin.fetch_pages("list_waiting_resets", Page[Reset], prefix=prefix)
            for reset in page.items
        ]

    async def approve_resets(self, resets: Sequence[DueReset]) -> None:
        """Approve those of these resets that still wait with the same day."""
        await self._keys.send(resets, self._approve_resets, None)

    async def _approve_resets(self, resets: Sequence[DueReset]) -> list[None]:
        for rows in self._plugin.split([[_to_row(reset)] for reset in resets]):
            await self._plugin.request("approve_resets", object, rows=rows)
        return [None] * len(resets)

    async def undo_resets(self, prefix: str) -> None:
        """Stop managing the accounts, and put back their work wherever that is possible."""
        await self.set_managed_accounts(prefix, frozenset(), is_planned=False)
        async for _ in self._plugin.fetch_pages("undo_resets", Page[object], prefix=prefix):
            pass

    async def add_evidence(self, evidence: Sequence[Evidence]) -> list[OperationResult]:
        """Add items to people's training pages. An existing reference is updated rather than duplicated."""
        rows = [
            {
                "user": item.idnumber,
                "reference": item.reference,
                "name": item.name,
                "completed": item.completed_on,
                "expires": item.expires_on,
            }
            for item in evidence
        ]
        return await self._send_rows("add_evidence", rows)

    async def withdraw_evidence(self, evidence: Sequence[Evidence]) -> list[OperationResult]:
        """Withdraw evidence by its reference."""
        rows = [{"user": item.idnumber, "reference": item.reference} for item in evidence]
        return await self._send_rows("withdraw_evidence", rows)

    def list_training(self, prefix: str, idnumbers: Sequence[str] = ()) -> AsyncIterator[Sequence[ObservedTraining]]:
        """Yield pages of completions, the bridge's evidence, and markers for those that a person removed."""
        return self._keys.read_training(partial(self._list_training, prefix, idnumbers))

    async def _list_training(self, prefix: str, idnumbers: Sequence[str]) -> AsyncIterator[Sequence[ObservedTraining]]:
        for keys in list(self._plugin.split([[key] for key in sorted(set(idnumbers))])) or [[]]:
            async for page in self._plugin.fetch_pages("list_training", Page[Training], prefix=prefix, keys=keys):
                yield [record.to_observed() for record in page.items]

    async def _fetch_entries(self) -> list[CertificationLink]:
        courses = await self._plugin.list_courses()
        return [CertificationLink(course.id, course.created, course.idnumber) for course in courses]


_Previewed = Literal["certified", "history", "held", "refused"]


def _to_row(item: Certification | DueReset) -> dict[str, str]:
    return {"user": item.idnumber, "course": item.certification, "completed": item.completed_on}
