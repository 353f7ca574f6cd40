"""Operator commands for mappings: check, propose and settle, on top of the commands for versions."""

from __future__ import annotations

from collections.abc import Collection
from functools import partial
from typing import TYPE_CHECKING, Final

import msgspec

from services.competency.training.derivation.deriver import DecisionDeriver
from services.competency.training.mappings import questions
from services.competency.training.mappings.catalogue_changes import store as catalogue_store
from services.competency.training.mappings.catalogue_changes.checker import check_catalogue, enqueue_concerned
from services.competency.training.mappings.catalogue_changes.idnumbers import use_first_idnumbers
from services.competency.training.mappings.directions import list_directions
from services.competency.training.mappings.rules import LAYOUT, changed_rows, describe_rule, find_concerned, name_alike
from services.competency.training.mappings.store import CONFIRM_ACTION, list_ever_mapped, load_questions, was_discarded
from services.competency.training.mappings.successors import propose_successors
from services.competency.training.mappings.validation import (
    check_names,
    confirm_names,
    find_new_mismatches,
    find_obstacles,
    validate_mappings,
)
from services.competency.training.store import mapping_versions as versions
from services.competency.training.store import queue
from services.competency.training.store.lms_certifications import load_certifications, load_completed_idnumbers
from services.competency.training.translation.catalogue import Catalogue
from services.competency.training.translation.definitions import list_references
from services.competency.versioning.commands import SYSTEM_ACTOR, VersionCommands
from services.competency.versioning.edits import Layout
from services.competency.versioning.state import VersionState, Wording
from services.competency.versioning.store import BRIDGE_YAML, MAPPINGS
from shared.common.json_types import Json
from shared.config.mappings import MappingSet, mappings_from_json, mappings_to_json
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory
from shared.errors import DecisionError
from shared.formats.framework.meanings import Framework
from shared.identity import ASK_TO_CONFIRM

if TYPE_CHECKING:
    from shared.contracts.training.mappings import (
        Answer,
        AnsweredQuestion,
        Certification,
        MappingCheck,
        Mappings,
        Proposal,
        SavedDraft,
        SettleRequest,
    )
    from shared.contracts.training.versions import MappingQuestion

INITIAL_VERSION_AUDIT: Final = (
    "bridge.yaml",
    "a copy of the mappings in bridge.yaml, kept so that this change can be rolled back",
)


class MappingCommands(VersionCommands[MappingSet]):
    """Shows and changes the mappings of trusts. Applying a version queues the affected people for re-derivation."""

    noun = "mappings"
    versions = MAPPINGS

    def __init__(self, work: UnitOfWorkFactory, deriver: DecisionDeriver) -> None:
        super().__init__(work)
        self._deriver = deriver
        self.with_refused_edit: set[str] = set()
        """The trusts whose ``bridge.yaml`` failed the checks. A new name in ESR or the LMS may let it pass."""

    def get_framework(self, vpd: str) -> Framework:
        """Return the trust's framework."""
        return self._deriver.get_framework(vpd)

    async def save_draft(
        self,
        vpd: str,
        mappings: MappingSet,
        who: str,
        why: str,
        checksum: str | None = None,
        based_on: str | None = None,
    ) -> SavedDraft:
        """Edit the draft, as ``store_draft`` does. Nothing changes until it is applied."""
        from shared.contracts.training.mappings import SavedDraft  # noqa: PLC0415

        if message := mappings.describe_unknown_subject(self.get_framework(vpd)):
            raise DecisionError(f"the mappings are not valid: {message}")
        async with self._work.unit() as uow:
            mappings = await self._use_first_idnumbers(uow, vpd, mappings)
            active = await self._load_active_catalogue(uow, vpd)
        mappings = confirm_names(active.with_mappings(mappings), active.mapping_set)
        stored = await self.store_draft(vpd, mappings, who, why, checksum, based_on)
        return SavedDraft(version=stored.version, edits=stored.edits, mappings=len(stored.content.mappings))

    async def show(self, vpd: str) -> Mappings:
        """Return the versions, with the changes of the catalogue that need an answer."""
        from services.competency.training.mappings.catalogue_changes.views import load_open_changes  # noqa: PLC0415
        from shared.contracts.training.mappings import Mappings  # noqa: PLC0415

        shown = await self.show_versions(vpd)
        async with self._work.unit() as uow:
            active = await self._deriver.load_catalogue(uow, vpd, mappings_from_json(shown.in_force))
            changes = await load_open_changes(uow.connection, vpd, active, self._work.clock.today())
            asked = await self._list_questions(uow, vpd)
        draft = mappings_from_json(shown.draft.content if shown.draft else {})
        return Mappings(
            **dict(shown), directions=list_directions(active), questions=asked, changes=changes.describe(draft)
        )

    async def settle(self, vpd: str, request: SettleRequest) -> SavedDraft:
        """Add the answer about an entry of the catalogue to the draft. Raises DecisionError."""
        from services.competency.training.mappings.catalogue_changes import answers  # noqa: PLC0415
        from shared.contracts.training.mappings import SavedDraft  # noqa: PLC0415

        today = self._work.clock.today()
        async with self._work.unit() as uow:
            state = await self._lock_unchanged(uow, vpd, request.checksum)
            active = await self._load_active_catalogue(uow, vpd)
            draft = mappings_from_json(state.editable)
            others = await catalogue_store.load_other_idnumbers(uow.connection, vpd)
            reported = await load_completed_idnumbers(uow.connection, vpd)
            entry = answers.find_entry(others.get(request.entry, request.entry), active, today, reported)
            mapped = [others.get(name, name) for name in request.mapped]
            given = answers.Settlement(request.answer, mapped, request.competence)
            settled = answers.settle_entry(entry, given, active, draft, today)
            number = await self._write_draft(uow, vpd, state, settled, request.who, request.why)
        edits = LAYOUT.list_edits(state.editable, mappings_to_json(settled))
        return SavedDraft(version=number, edits=len(edits), mappings=len(settled.mappings))

    async def check_catalogues(self) -> int:
        """Compare the catalogue of each trust for which that is due, and return their number."""
        async with self._work.reading() as connection:
            due = await catalogue_store.list_due(connection, self._deriver.vpds, self._work.clock.today())
        for vpd in due:
            async with self._work.unit() as uow:
                status = await self.versions.lock_exclusive(uow.connection, vpd)
                catalogue = await self._deriver.load_catalogue(uow, vpd, await self._load(uow, vpd, status.version))
                await self._check_catalogue(uow, vpd, catalogue)
        return len(due)

    async def _check_catalogue(self, uow: UnitOfWork, vpd: str, catalogue: Catalogue) -> None:
        is_planning = self._deriver.is_planning(vpd)
        await check_catalogue(uow.connection, vpd, catalogue, self._work.clock.today(), is_planning=is_planning)

    async def _use_first_idnumbers(self, uow: UnitOfWork, vpd: str, mappings: MappingSet) -> MappingSet:
        return use_first_idnumbers(mappings, await catalogue_store.load_other_idnumbers(uow.connection, vpd))

    async def check(self, vpd: str, version: int | None = None) -> MappingCheck:
        """Validate a version: by default the draft, or else the active mappings."""
        from shared.contracts.training.mappings import MappingCheck  # noqa: PLC0415

        async with self._work.unit() as uow:
            mappings, number = await self._load_shown(uow, vpd, version)
            if number == BRIDGE_YAML:  # the file may hold an edit that was refused
                mappings = await self._use_first_idnumbers(uow, vpd, self._deriver.configured_mappings(vpd))
            catalogue = await self._deriver.load_catalogue(uow, vpd, mappings)
        findings = validate_mappings(catalogue, self._work.clock.today())
        return MappingCheck(
            version=number,
            errors=sum(finding.is_error for finding in findings),
            findings=[finding.describe() for finding in findings],
            directions=list_directions(catalogue),
        )

    async def list_certifications(self, vpd: str) -> list[Certification]:
        """Return the LMS's certifications, with the competences that the draft or active version maps to each."""
        from shared.contracts.training.mappings import Certification  # noqa: PLC0415

        async with self._work.unit() as uow:
            mappings, _ = await self._load_shown(uow, vpd)
            certifications = await load_certifications(uow.connection, vpd) or {}
        return [
            Certification(
                **msgspec.structs.asdict(certification),
                mapped=[row.competence_reference for row in mappings.mappings if row.certification == name],
            )
            for name, certification in sorted(certifications.items())
        ]

    async def get_proposal(self, vpd: str) -> Proposal:
        """Return the competences that the draft or active version leaves unmapped, each with its best match."""
        from services.competency.training.mappings.proposal import build_proposal  # noqa: PLC0415

        async with self._work.unit() as uow:
            mappings, number = await self._load_shown(uow, vpd)
            catalogue = await self._deriver.load_catalogue(uow, vpd, mappings)
            known = [] if catalogue.listed is not None else await load_completed_idnumbers(uow.connection, vpd)
            unmapped = await queue.list_unmapped(uow.connection, vpd)
            earlier = await list_ever_mapped(uow.connection, vpd)
        people = {entry.competence_id: entry.people for entry in unmapped if entry.competence_id}
        return build_proposal(number, catalogue, known, people, earlier, self._work.clock.today())

    async def answer(self, vpd: str, number: int, answer: Answer, who: str, why: str) -> AnsweredQuestion:
        """Record that a replaced mapping ended, or open a recall if it was wrong. Raises DecisionError."""
        from shared.contracts.training.mappings import AnsweredQuestion  # noqa: PLC0415

        async with self._work.unit() as uow:
            await self.versions.lock_exclusive(uow.connection, vpd)
            asked = {question.number: question for question in await load_questions(uow.connection, vpd)}
            if number not in asked:
                raise DecisionError(f"question {number} is not open. Look at the mappings again for those that are")
            recall = None
            if answer == "wrong":
                active, now = await self._load_active_catalogue(uow, vpd), self._work.clock.now()
                recall = await questions.open_recall(uow.connection, vpd, asked[number].mapping, active, who, why, now)
            await self.versions.update_version(uow.connection, vpd, number, state=answer, who=who, why=why)
            await self._audit(uow, vpd, answer, number, who, why)
        return AnsweredQuestion(number=number, answer=answer, recall=recall)

    async def sync_configured(self, vpds: Collection[str]) -> int:
        """Take on changed frameworks, and the mappings of ``bridge.yaml`` if they pass. Count the trusts changed."""
        configured = {vpd: self._deriver.configured_mappings(vpd) for vpd in vpds}
        async with self._work.reading() as connection:
            found = await versions.load_stored_settings(connection, vpds)
        stored = {vpd: found.get(vpd, versions.StoredSettings()) for vpd in sorted(vpds)}
        changed = [vpd for vpd in stored if stored[vpd].mappings != mappings_to_json(configured[vpd])]
        reframed = {vpd for vpd in stored if stored[vpd].framework != self.get_framework(vpd).checksum}
        self.with_refused_edit.difference_update(vpds)
        for vpd in changed:
            await self._store_configured(vpd, configured[vpd])
        for vpd in sorted(reframed):
            await self._adopt_framework(vpd)
        return len((set(changed) - self.with_refused_edit) | reframed)

    async def follow_idnumbers(self, vpd: str) -> None:
        """Let a mapping that named no certification reach the one that has since been given its ID number."""
        async with self._work.unit() as uow:
            status = await self.versions.lock_exclusive(uow.connection, vpd)
            before = await self._load(uow, vpd, status.version)
            after = await self._use_first_idnumbers(uow, vpd, before)
            if after == before:
                return
            if status.version == BRIDGE_YAML:
                await versions.save_configured(uow.connection, vpd, after)
            else:
                await self.versions.update_version(uow.connection, vpd, status.version, content=self._to_json(after))
            await self._on_activated(uow, vpd, before, after)

    async def _adopt_framework(self, vpd: str) -> None:
        """Derive everyone again, because any competence may now mean something else."""
        async with self._work.unit() as uow:
            await self.versions.lock_exclusive(uow.connection, vpd)
            catalogue = await self._load_active_catalogue(uow, vpd)
            names = list_references(catalogue.definitions.values())
            certifications = sorted({row.certification for row in catalogue.mapping_set.mappings})
            await queue.enqueue(uow.connection, vpd, names, certifications)
            await versions.save_framework(uow.connection, vpd, self.get_framework(vpd).checksum)
        await self.draft_successors(vpd)

    async def _store_configured(self, vpd: str, configured: MappingSet) -> None:
        async with self._work.unit() as uow:
            status = await self.versions.lock_exclusive(uow.connection, vpd)
            configured = await self._use_first_idnumbers(uow, vpd, configured)
            if status.version == BRIDGE_YAML:
                before = await self._load(uow, vpd, BRIDGE_YAML)
                if find_obstacles(await self._deriver.load_catalogue(uow, vpd, configured), before):
                    self.with_refused_edit.add(vpd)
                    return
                await self._on_activated(uow, vpd, before, configured)
            await versions.save_configured(uow.connection, vpd, configured)

    async def draft_successors(self, vpd: str) -> int:
        """Draft mappings for competences that ESR has replaced with new versions. Return the draft's number, or 0.

        This never overwrites a draft or repeats a discarded one. ``check`` still reports the new versions.
        """
        async with self._work.unit() as uow:
            status = await self.versions.get_active(uow.connection, vpd)
            content = await self._deriver.load_mappings(uow, vpd, status.version)
            mappings, why = propose_successors(await self._deriver.load_catalogue(uow, vpd, content))
            if not why:
                return 0
            state = await self._lock_unchanged(uow, vpd, None)
            if state.draft or state.version != status.version or await was_discarded(uow.connection, vpd, mappings):
                return 0
            return await self._write_draft(uow, vpd, state, mappings, SYSTEM_ACTOR, why)

    async def _load(self, uow: UnitOfWork, vpd: str, number: int) -> MappingSet:
        return await self._deriver.load_mappings(uow, vpd, number)

    async def _load_active_catalogue(self, uow: UnitOfWork, vpd: str) -> Catalogue:
        status = await self.versions.get_active(uow.connection, vpd)
        return await self._deriver.load_catalogue(uow, vpd, await self._load(uow, vpd, status.version))

    async def _list_questions(self, uow: UnitOfWork, vpd: str) -> list[MappingQuestion]:
        asked = await load_questions(uow.connection, vpd)
        if not asked:
            return []
        active = await self._load_active_catalogue(uow, vpd)
        return await questions.describe_questions(uow.connection, vpd, asked, active)

    def _to_json(self, content: MappingSet) -> Json:
        return mappings_to_json(content)

    def _from_json(self, document: Json) -> MappingSet:
        return mappings_from_json(document)

    def _get_layout(self, vpd: str) -> Layout:
        return LAYOUT

    async def _load_wording(self, uow: UnitOfWork, vpd: str) -> Wording:
        return partial(describe_rule, await self._deriver.load_catalogue(uow, vpd, MappingSet()))

    async def _write_draft(
        self, uow: UnitOfWork, vpd: str, state: VersionState, content: MappingSet, who: str, why: str
    ) -> int:
        content = name_alike(await self._deriver.load_catalogue(uow, vpd, content), mappings_from_json(state.editable))
        return await super()._write_draft(uow, vpd, state, content, who, why)

    async def _approve_shown(self, uow: UnitOfWork, vpd: str, number: int) -> None:
        await versions.approve_shown(uow.connection, vpd, number)

    async def _require_valid(self, uow: UnitOfWork, vpd: str, document: Json, name: str) -> None:
        catalogue = await self._deriver.load_catalogue(uow, vpd, mappings_from_json(document))
        errors = [finding for finding in validate_mappings(catalogue, self._work.clock.today()) if finding.is_error]
        if errors:
            raise DecisionError(f"{name} has errors ({len(errors)}). The first is {errors[0].code} {errors[0].message}")

    async def _require_confirmation(self, uow: UnitOfWork, vpd: str, old: int, new: int) -> None:
        catalogue = await self._deriver.load_catalogue(uow, vpd, await self._load(uow, vpd, new))
        if find_new_mismatches(catalogue, await self._load(uow, vpd, old)):
            # A confirmation covers the active ones too, so they are named.
            messages = [finding.message for finding in check_names(catalogue) if finding.needs_confirmation]
            raise DecisionError(
                f"{'; '.join(dict.fromkeys(messages))}. People would count as trained in something that they "
                f"were not taught. Correct the mappings or, if this is intended, {ASK_TO_CONFIRM} "
                "(add --confirm to 'esrbridge mappings apply' or 'undo')"
            )

    async def _record_confirmation(self, uow: UnitOfWork, vpd: str, number: int, who: str, why: str) -> None:
        catalogue = await self._deriver.load_catalogue(uow, vpd, await self._load(uow, vpd, number))
        if catalogue.unconfirmed:
            content = self._to_json(confirm_names(catalogue))
            await self.versions.update_version(uow.connection, vpd, number, content=content)
            await self._audit(uow, vpd, CONFIRM_ACTION, number, who, why)

    async def _draft_confirmation(self, uow: UnitOfWork, vpd: str, state: VersionState, who: str, why: str) -> None:
        active = await self._load_active_catalogue(uow, vpd)
        if not active.unconfirmed:
            return
        if state.version == BRIDGE_YAML:  # a version of its own would end the use of that file
            raise DecisionError("the mappings are in the settings. Give this one 'confirmed: true' in bridge.yaml")
        await self._write_draft(uow, vpd, state, active.mapping_set, who, why)

    async def _keep_active(self, uow: UnitOfWork, vpd: str, number: int) -> int:
        """Store the ``bridge.yaml`` mappings as the first version so that undo can restore them. Return its number."""
        if number != BRIDGE_YAML:
            return number
        mappings, (who, why) = await self._deriver.load_mappings(uow, vpd, BRIDGE_YAML), INITIAL_VERSION_AUDIT
        values = {"content": mappings_to_json(mappings), "who": who, "why": why, "at": self._work.clock.now()}
        number = await self.versions.add_version(uow.connection, vpd, state="applied", base=BRIDGE_YAML, **values)
        await self._audit(uow, vpd, "apply", number, who, why)
        await self.versions.set_active(uow.connection, vpd, number)
        return number

    async def _on_activated(self, uow: UnitOfWork, vpd: str, before: MappingSet, after: MappingSet) -> int:
        """Queue the people affected by a change, and ask about what it leaves behind. Return the queue's length."""
        catalogue = await self._deriver.load_catalogue(uow, vpd, after)
        if changed_rows(before, after):
            await questions.update_questions(uow.connection, vpd, before, catalogue, self._work.clock.now())
        people = await queue.enqueue(uow.connection, vpd, *find_concerned(before, catalogue))
        if before != after:
            await enqueue_concerned(uow.connection, vpd, before, catalogue, self._work.clock.today())
            await self._check_catalogue(uow, vpd, catalogue)
        return people
