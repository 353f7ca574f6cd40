"""Reads the versions of mappings or requirements: the active one, those that are scheduled, and the draft."""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import TYPE_CHECKING, ClassVar, Generic, NamedTuple, TypeVar

from services.competency.versioning.edits import Layout
from services.competency.versioning.state import (
    PendingVersion,
    VersionState,
    Wording,
    describe_edit,
)
from services.competency.versioning.store import VersionStore
from shared.common.json_types import Json
from shared.errors import DecisionError

if TYPE_CHECKING:
    from shared.contracts.training.versions import (
        VersionPreview,
        Versions,
    )
    from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory

Content = TypeVar("Content")


class ProposedVersion(NamedTuple, Generic[Content]):
    """What a preview compares."""

    preview: VersionPreview
    before: Content
    after: Content


class VersionViews(ABC, Generic[Content]):
    """Shows the versions of one kind of content."""

    noun: ClassVar[str]
    """The content's name in messages."""
    versions: ClassVar[VersionStore]

    def __init__(self, work: UnitOfWorkFactory) -> None:
        self._work = work

    @abstractmethod
    async def _load(self, uow: UnitOfWork, vpd: str, number: int) -> Content:
        """Return the stored content of a version. Raises DecisionError if it does not exist."""

    @abstractmethod
    def _to_json(self, content: Content) -> Json:
        """Return the content as it is stored."""

    @abstractmethod
    def _from_json(self, document: Json) -> Content:
        """Return stored content."""

    @abstractmethod
    def _get_layout(self, vpd: str) -> Layout:
        """Return how the content divides into rules."""

    @abstractmethod
    async def _load_wording(self, uow: UnitOfWork, vpd: str) -> Wording:
        """Return what puts the trust's rules into words."""

    async def show_versions(self, vpd: str) -> Versions:
        """Return the active content, the scheduled versions and the draft. Its checksum can be an edit's base."""
        from shared.contracts.training.versions import Draft, ScheduledEdits, Versions  # noqa: PLC0415

        async with self._work.unit() as uow:
            state = await self._load_state(uow, vpd)
            words = await self._load_wording(uow, vpd)
        scheduled = []
        for item in state.scheduled:
            edits = [describe_edit(edit, words) for edit in state.list_edits(item)]
            values = {"version": item.version, "from": item.starts_on, "edits": edits}
            scheduled.append(ScheduledEdits.model_validate(values))
        draft = None
        if pending := state.draft:
            at, edits = pending.at.replace(microsecond=0), state.describe_draft(words)
            draft = Draft(
                version=pending.version, who=pending.who, why=pending.why, at=at, content=state.editable, edits=edits
            )
        shown = Versions(
            version=state.version,
            in_force=state.active,
            later=next(iter(scheduled), None),
            scheduled=scheduled,
            draft=draft,
            checksum=state.checksum,
        )
        async with self._work.engine.begin() as connection:
            await self.versions.save_bases(
                connection, vpd, {shown.active_base: state.active, shown.checksum: state.editable}
            )
        return shown

    async def get_version(self, vpd: str, number: int) -> Json:
        """Return a version's content. Version 0 is ``bridge.yaml``. Raises DecisionError."""
        async with self._work.unit() as uow:
            content, _ = await self._load_shown(uow, vpd, number)
        return self._to_json(content)

    async def get_base(self, vpd: str, checksum: str) -> Json:
        """Return what could be edited when a checksum was shown. Raises DecisionError."""
        async with self._work.reading() as connection:
            base = await self.versions.load_base(connection, vpd, checksum)
        if base is None:
            raise DecisionError(f"this trust's {self.noun} have had no such checksum. Open them again")
        return base

    async def load_proposed(self, uow: UnitOfWork, vpd: str, *, is_undo: bool) -> ProposedVersion[Content]:
        """Return what applying the draft, or rolling back, would change. Raises DecisionError if there is nothing."""
        from shared.contracts.training.versions import VersionPreview  # noqa: PLC0415

        state = await self._load_state(uow, vpd)
        words = await self._load_wording(uow, vpd)
        if is_undo:
            number = await self._require_previous(uow, vpd, state)
            after = await self._load(uow, vpd, number)
            edits = [describe_edit(edit, words) for edit in state.layout.list_edits(state.active, self._to_json(after))]
        else:
            number = self._require_draft(state).version
            after = self._from_json(state.editable)
            edits = state.describe_draft(words)
        preview = VersionPreview(
            version=number,
            in_place_of=state.version,
            edits=edits,
            checksum=state.checksum,
            action="undo" if is_undo else "apply",
        )
        return ProposedVersion(preview, await self._load(uow, vpd, state.version), after)

    async def _load_state(self, uow: UnitOfWork, vpd: str) -> VersionState:
        number = (await self.versions.get_active(uow.connection, vpd)).version
        active = self._to_json(await self._load(uow, vpd, number))
        pending = []
        for row in await self.versions.list_pending(uow.connection, vpd):
            base = row.base_content
            if base is None:
                base = self._to_json(await self._load(uow, vpd, row.base))
            pending.append(PendingVersion(row.version, base, row.content, row.starts_on, row.who, row.why, row.at))
        draft = next((item for item in pending if item.starts_on is None), None)
        return VersionState(self._get_layout(vpd), number, active, [item for item in pending if item.starts_on], draft)

    async def _load_shown(self, uow: UnitOfWork, vpd: str, number: int | None = None) -> tuple[Content, int]:
        """Return a version's content and number: by default the draft's, or else the active one's."""
        state = await self._load_state(uow, vpd)
        if state.draft and number in (None, state.draft.version):
            return self._from_json(state.editable), state.draft.version
        number = state.version if number is None else number
        return await self._load(uow, vpd, number), number

    def _require_draft(self, state: VersionState) -> PendingVersion:
        if state.draft is None:
            raise DecisionError(f"there are no draft {self.noun}")
        return state.draft

    async def _find_previous(self, uow: UnitOfWork, vpd: str, state: VersionState) -> int | None:
        row = await self.versions.get_version(uow.connection, vpd, state.version)
        return row.before if row else None

    async def _require_previous(self, uow: UnitOfWork, vpd: str, state: VersionState) -> int:
        previous = await self._find_previous(uow, vpd, state)
        if previous is None:
            raise DecisionError("there is no previous version")
        return previous
