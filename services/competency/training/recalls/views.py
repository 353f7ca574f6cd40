"""Shows recalls, and those that wait as holds."""

from collections.abc import Sequence

from services.competency.training.derivation.deriver import DecisionDeriver
from services.competency.training.derivation.trial import try_mappings
from services.competency.training.recalls import store
from services.competency.training.recalls.entries import RecallEntry, compute_checksum
from services.competency.training.recalls.opening import PEOPLE_PER_PAGE
from services.competency.training.recalls.progress import ProgressReader
from services.competency.training.recalls.refusals import find_refusal
from services.competency.training.store.definitions import load_catalogue
from services.competency.training.store.mapping_versions import load_active_mappings
from shared.contracts.lms.approvals import HeldChange, HoldDetails, HoldQuery
from shared.contracts.lms.effects import Effects
from shared.contracts.training.recalls import (
    LIST_COPIES,
    LIST_LABELS,
    Recall,
    RecallDetails,
    RecallQuery,
    RecallRow,
    Selection,
)
from shared.network.service_client import ServiceClient
from shared.platform.service.component import Context


class RecallViews:
    """Reads recalls. It asks ``outbound`` what each side holds."""

    def __init__(self, context: Context, deriver: DecisionDeriver, client: ServiceClient) -> None:
        self._reader = context.reader
        self._work = context.work
        self._config = context.config
        self._clock = context.clock
        self._deriver = deriver
        self._client = client

    async def show(self, vpd: str, number: int, query: RecallQuery) -> RecallDetails:
        """Return a recall's progress with one of its lists."""
        async with self._reader.trust(vpd) as connection:
            recall = await store.require_recall(connection, vpd, number)
            entries = await store.load_entries(connection, vpd, number)
        rows = await self._describe(vpd, recall, entries, reveal=query.reveal)
        lists: dict[str, list[RecallRow]] = {name: [] for name in LIST_LABELS}
        for row in rows:
            for name in row.lists:
                lists[name].append(row)
        return RecallDetails(
            **recall.model_dump(),
            checksum=compute_checksum(number, entries),
            is_clear=bool(recall.approved) and not (recall.waiting or lists["outstanding"]),
            effects=None if query.offset else await self._preview(vpd, recall, entries),
            counts={name: len(members) for name, members in lists.items()},
            rows=lists[query.rows][query.offset :][: query.limit],
        )

    async def show_hold(self, vpd: str, number: int, query: HoldQuery) -> HoldDetails:
        """Return a page of the records that wait."""
        async with self._reader.trust(vpd) as connection:
            recall = await store.require_recall(connection, vpd, number)
            entries = await store.load_entries(connection, vpd, number)
        rest = [entry for entry in entries if entry.state == "waiting" and entry.key > query.after]
        rows = await self._describe(vpd, recall, rest[: query.limit], reveal=query.reveal)
        cursor = rows[-1].key if len(rest) > query.limit else ""
        effects = None if query.after else await self._preview(vpd, recall, entries)
        return HoldDetails(
            id=recall.hold_id,
            kind="recall",
            title=f"Recall {number}",
            checksum=compute_checksum(number, entries),
            count=recall.waiting,
            rejected=0,
            since=recall.at,
            on_approval="The training stops counting, and its copies are withdrawn from ESR and the LMS.",
            on_rejection="The training stays.",
            notes=[f"Opened by {recall.who}, for {recall.description}.", *(effects.describe() if effects else ())],
            page=f"recalls/{number}",
            changes=[_as_change(row) for row in rows],
            next=cursor,
        )

    async def _preview(self, vpd: str, recall: Recall, entries: Sequence[RecallEntry]) -> Effects | None:
        """Approve the records that wait in a trial, and return what the LMS and ESR would receive."""
        waiting = [entry for entry in entries if entry.state == "waiting"]
        if not waiting:
            return None
        keys = sorted({(vpd, entry.person_id) for entry in waiting})
        async with self._work.trial() as trial:
            selection = Selection.model_validate(recall.selection)
            if refusal := await find_refusal(
                trial.connection, self._config, vpd, selection, waiting, self._clock.today()
            ):
                return Effects(people={}, changes=[], notes=[f"It cannot be approved: {refusal}."])
            await store.set_state(trial.connection, vpd, recall.number, waiting, "approved")
            mappings = await load_active_mappings(trial.connection, vpd, self._config)
            result = await try_mappings(self._deriver, self._client, trial, vpd, mappings, keys)
        return Effects.count(result.effects, limit=0)

    async def _describe(
        self, vpd: str, recall: Recall, entries: Sequence[RecallEntry], *, reveal: bool
    ) -> list[RecallRow]:
        async with self._reader.trust(vpd) as connection:
            mappings = await load_active_mappings(connection, vpd, self._config)
            catalogue = await load_catalogue(connection, vpd, mappings, self._config.get_framework(vpd))
            standings = await store.load_standings(connection, vpd, entries, self._clock.today(), reveal=reveal)
        rows: list[RecallRow] = []
        for start in range(0, len(entries), PEOPLE_PER_PAGE):
            page = entries[start : start + PEOPLE_PER_PAGE]
            copies = await self._client.call(LIST_COPIES.at(vpd), person_ids=sorted({item.person_id for item in page}))
            progress = ProgressReader(copies, catalogue, recall.at.date())
            rows += [progress.describe(entry, standings[entry.position]) for entry in page]
        return rows


def _as_change(row: RecallRow) -> HeldChange:
    return HeldChange(
        name=row.name,
        ward=row.ward,
        employee_number=row.employee_number,
        key=row.key,
        person_id=row.person_id,
        subject=row.competence or row.certification,
        before=f"{row.certification} {row.achieved_on} (ESR: {row.in_esr}, LMS: {row.in_lms})".strip(),
        after="recalled",
        state="held",
    )
