"""The commands that mappings and requirements share: draft, discard, apply and undo. Each change is audited.

A command may be given the checksum that its user saw. It is compared while the trust's row is locked, so of two people
who start from the same state only one succeeds.
"""

from __future__ import annotations

import hashlib
from abc import ABC, abstractmethod
from datetime import date
from typing import TYPE_CHECKING, ClassVar, Final, Generic, TypeVar

import msgspec

from services.competency.versioning.store import SCHEDULED_FOR, ActiveVersion, VersionRow, VersionStore
from shared.common.json_types import Json
from shared.errors import DecisionError

if TYPE_CHECKING:
    from shared.contracts.training.mappings import (
        AppliedVersion,
        DiscardedDraft,
        Draft,
        MappingQuestion,
        Mappings,
        UndoneVersion,
    )
    from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory

SYSTEM_ACTOR: Final = "the bridge"

Content = TypeVar("Content")


class VersionCommands(ABC, Generic[Content]):
    """Shows and changes the versions of one kind of content."""

    noun: ClassVar[str]
    """The content's name in messages."""
    versions: ClassVar[VersionStore]

    def __init__(self, work: UnitOfWorkFactory) -> None:
        self._work = work

    @abstractmethod
    async def _load(self, uow: UnitOfWork, vpd: str, number: int) -> Content:
        """Return the content of a version. Raises DecisionError if it does not exist."""

    @abstractmethod
    def _to_json(self, content: Content) -> Json:
        """Return the content as it is stored."""

    @abstractmethod
    async def _prepare_apply(self, uow: UnitOfWork, vpd: str, status: ActiveVersion, draft: Json) -> int:
        """Return the version that undoing the draft would restore. Raises DecisionError if the draft has errors."""

    @abstractmethod
    async def _on_activated(self, uow: UnitOfWork, vpd: str, before: Content, after: Content) -> int:
        """Act on a change of the active version. Return the number of people affected."""

    async def _require_confirmation(self, uow: UnitOfWork, vpd: str, old: int, new: int) -> None:
        """Raise DecisionError if version ``new`` may replace ``old`` only when the user confirms it."""

    async def _record_confirmation(self, uow: UnitOfWork, vpd: str, number: int, who: str, why: str) -> None:
        """Remember that the user has confirmed a version."""

    async def _draft_confirmation(self, uow: UnitOfWork, vpd: str, status: ActiveVersion, who: str, why: str) -> None:
        """Copy the active version into a draft, if there is no draft and that version waits to be confirmed."""

    async def _list_questions(self, uow: UnitOfWork, vpd: str) -> list[MappingQuestion]:
        """Return the open questions about earlier changes."""
        return []

    async def show(self, vpd: str) -> Mappings:
        """Return the active content, the scheduled version and the draft."""
        from shared.contracts.training.mappings import Mappings, ScheduledVersion  # noqa: PLC0415

        async with self._work.unit() as uow:
            status = await self.versions.get_active(uow.connection, vpd)
            content = await self._load(uow, vpd, status.version)
            draft = await self.versions.get_draft(uow.connection, vpd)
            questions = await self._list_questions(uow, vpd)
        scheduled = {"version": status.next_version, "from": status.next_on}  # "from" cannot be a keyword argument
        return Mappings(
            version=status.version,
            in_force=self._to_json(content),
            later=ScheduledVersion.model_validate(scheduled) if status.next_version else None,
            draft=_describe_draft(draft) if draft else None,
            checksum=_compute_checksum(status, self._to_json(content), draft),
            questions=questions,
        )

    async def get_version(self, vpd: str, number: int) -> Json:
        """Return a version's content. Version 0 is ``bridge.yaml``. Raises DecisionError."""
        async with self._work.unit() as uow:
            return self._to_json(await self._load(uow, vpd, number))

    async def store_draft(self, vpd: str, content: Content, who: str, why: str, checksum: str | None = None) -> int:
        """Create a draft or replace its content, and return its number. Nothing changes until it is applied."""
        _require_reason(who, why)
        async with self._work.unit() as uow:
            status = await self._lock_unchanged(uow, vpd, checksum)
            return await self._write_draft(uow, vpd, status, content, who, why)

    async def discard(self, vpd: str, who: str, why: str, checksum: str | None = None) -> DiscardedDraft:
        """Discard the draft. Raises DecisionError if there is none."""
        from shared.contracts.training.mappings import DiscardedDraft  # noqa: PLC0415

        _require_reason(who, why)
        async with self._work.unit() as uow:
            await self._lock_unchanged(uow, vpd, checksum)
            draft = await self._require_draft(uow, vpd)
            await self.versions.update_version(uow.connection, vpd, draft.version, state="discarded")
            await self._audit(uow, vpd, "discard", draft.version, who, why)
        return DiscardedDraft(discarded=draft.version)

    async def apply(
        self,
        vpd: str,
        who: str,
        why: str,
        day: date | None = None,
        checksum: str | None = None,
        *,
        confirmed: bool = False,
    ) -> AppliedVersion:
        """Activate the draft today or on a later ``day``.

        Raises DecisionError if there is no draft, or it is based on another version, has errors or needs confirmation.
        """
        from shared.contracts.training.mappings import AppliedVersion  # noqa: PLC0415

        _require_reason(who, why)
        clock = self._work.clock
        async with self._work.unit() as uow:
            status = await self._lock_unchanged(uow, vpd, checksum)
            if confirmed:
                await self._draft_confirmation(uow, vpd, status, who, why)
            draft = await self._require_draft(uow, vpd)
            if draft.base != status.version or status.next_version is not None:
                raise DecisionError(
                    "another version has been applied since this draft was started. Create the draft again"
                )
            before = await self._prepare_apply(uow, vpd, status, draft.content)
            if confirmed:
                await self._record_confirmation(uow, vpd, draft.version, who, why)
            else:
                await self._require_confirmation(uow, vpd, before, draft.version)
            await self.versions.update_version(
                uow.connection, vpd, draft.version, state="applied", before=before, who=who, why=why, at=clock.now()
            )
            await self._audit(uow, vpd, "apply", draft.version, who, why)
            if day is not None and day > clock.today():
                await self.versions.set_active(uow.connection, vpd, ActiveVersion(before, draft.version, day))
                return AppliedVersion.model_validate({"version": draft.version, "from": day, "people": 0})
            people = await self._activate(uow, vpd, before, draft.version)
            questions = await self._list_questions(uow, vpd)
        applied = {"version": draft.version, "from": clock.today(), "people": people, "questions": questions}
        return AppliedVersion.model_validate(applied)

    async def undo(
        self, vpd: str, who: str, why: str, checksum: str | None = None, *, confirmed: bool = False
    ) -> UndoneVersion:
        """Restore the previous version or cancel a scheduled one. Raises DecisionError if there is neither."""
        from shared.contracts.training.mappings import UndoneVersion  # noqa: PLC0415

        _require_reason(who, why)
        async with self._work.unit() as uow:
            status = await self._lock_unchanged(uow, vpd, checksum)
            undone, people = status.next_version or status.version, 0
            if status.next_version is not None:
                await self.versions.set_active(uow.connection, vpd, ActiveVersion(status.version))
                await self.versions.update_version(uow.connection, vpd, status.next_version, state="discarded")
                restored = status.version
            else:
                row = await self.versions.get_version(uow.connection, vpd, status.version)
                if row is None or row.before is None:
                    raise DecisionError("there is no previous version")
                restored = row.before
                if confirmed:
                    await self._record_confirmation(uow, vpd, restored, who, why)
                else:
                    await self._require_confirmation(uow, vpd, status.version, restored)
                people = await self._activate(uow, vpd, status.version, restored)
            await self._audit(uow, vpd, "undo", undone, who, why)
            questions = await self._list_questions(uow, vpd)
        return UndoneVersion(undone=undone, version=restored, people=people, questions=questions)

    async def activate_scheduled(self, vpd: str) -> None:
        """Activate the scheduled version if it is due."""
        async with self._work.unit() as uow:
            status = await self.versions.lock_exclusive(uow.connection, vpd)
            number = status.select_version(self._work.clock.today())
            if number == status.version:
                return  # another replica already activated it
            await self._activate(uow, vpd, status.version, number)
            await self._audit(uow, vpd, "begin", number, SYSTEM_ACTOR, f"{SCHEDULED_FOR}{status.next_on}")

    async def _lock_unchanged(self, uow: UnitOfWork, vpd: str, checksum: str | None) -> ActiveVersion:
        """Lock the trust's versions. Raises DecisionError if a checksum is given and they no longer have it."""
        status = await self.versions.lock_exclusive(uow.connection, vpd)
        if checksum is not None and checksum != await self._read_checksum(uow, vpd):
            raise DecisionError(f"someone else has changed the {self.noun}. Check them, then try again")
        return status

    async def _read_checksum(self, uow: UnitOfWork, vpd: str) -> str:
        """Return the current checksum. A preview reads it first, so that a change made meanwhile is not covered."""
        status = await self.versions.get_active(uow.connection, vpd)
        active = self._to_json(await self._load(uow, vpd, status.version))
        return _compute_checksum(status, active, await self.versions.get_draft(uow.connection, vpd))

    async def _write_draft(
        self, uow: UnitOfWork, vpd: str, status: ActiveVersion, content: Content, who: str, why: str
    ) -> int:
        at = self._work.clock.now()
        values = {"content": self._to_json(content), "base": status.version, "who": who, "why": why, "at": at}
        draft = await self.versions.get_draft(uow.connection, vpd)
        if draft is None:
            number = await self.versions.add_version(uow.connection, vpd, state="draft", **values)
        else:
            number = draft.version
            await self.versions.update_version(uow.connection, vpd, number, **values)
        await self._audit(uow, vpd, "draft", number, who, why)
        return number

    async def _draft_or_active(self, uow: UnitOfWork, vpd: str) -> tuple[Content, int]:
        row = await self.versions.get_draft(uow.connection, vpd) or await self.versions.get_active(uow.connection, vpd)
        return await self._load(uow, vpd, row.version), row.version

    async def _require_draft(self, uow: UnitOfWork, vpd: str) -> VersionRow:
        draft = await self.versions.get_draft(uow.connection, vpd)
        if draft is None:
            raise DecisionError(f"there are no draft {self.noun}")
        return draft

    async def _activate(self, uow: UnitOfWork, vpd: str, old: int, new: int) -> int:
        before, after = await self._load(uow, vpd, old), await self._load(uow, vpd, new)
        await self.versions.set_active(uow.connection, vpd, ActiveVersion(new))
        return await self._on_activated(uow, vpd, before, after)

    async def _audit(self, uow: UnitOfWork, vpd: str, action: str, number: int, who: str, why: str) -> None:
        await self.versions.record_action(uow.connection, vpd, action, number, who, why, self._work.clock.now())


def _compute_checksum(status: ActiveVersion, active: Json, draft: VersionRow | None) -> str:
    # The active content is included because version 0 is bridge.yaml, which changes without a new number.
    state = (status, active, (draft.version, draft.content) if draft else None)
    return hashlib.sha256(msgspec.json.encode(state, order="sorted")).hexdigest()[:16]


def _describe_draft(row: VersionRow) -> Draft:
    from shared.contracts.training.mappings import Draft  # noqa: PLC0415

    return Draft(version=row.version, who=row.who, why=row.why, at=row.at.replace(microsecond=0), content=row.content)


def _require_reason(who: str, why: str) -> None:
    if not who.strip() or not why.strip():
        raise DecisionError("a name and a reason are required")
