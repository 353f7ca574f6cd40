"""The commands that mappings and requirements share: draft, discard, apply and undo. Each change is audited.

A command may be given the checksum that its user saw. It is compared while the trust's row is locked, so of two people
who start from the same state only one succeeds. An edit instead names its base, and is merged with what others did.
"""

from __future__ import annotations

from abc import abstractmethod
from collections.abc import Collection
from datetime import date
from typing import TYPE_CHECKING, Final, Generic, NamedTuple

from services.competency.versioning.edits import RuleKey
from services.competency.versioning.state import (
    VersionState,
    describe_edit,
    describe_rules,
)
from services.competency.versioning.store import SCHEDULED_FOR
from services.competency.versioning.views import Content, VersionViews
from shared.common.json_types import Json
from shared.errors import DecisionError

if TYPE_CHECKING:
    from shared.contracts.training.versions import (
        AppliedVersion,
        DiscardedDraft,
        MappingQuestion,
        UndoneVersion,
    )
    from shared.db.unit_of_work import UnitOfWork

SYSTEM_ACTOR: Final = "the bridge"
MAX_CONFLICTS_NAMED: Final = 3


class StoredDraft(NamedTuple, Generic[Content]):
    """The draft after a change, and how many rules that has changed."""

    version: int
    content: Content
    edits: int


class VersionCommands(VersionViews[Content]):
    """Changes the versions of one kind of content."""

    @abstractmethod
    async def _on_activated(self, uow: UnitOfWork, vpd: str, before: Content, after: Content) -> int:
        """Act on a change of the active version. Return the number of people affected."""

    async def _require_valid(self, uow: UnitOfWork, vpd: str, document: Json, name: str) -> None:
        """Raise DecisionError if some content has errors. ``name`` is what the message calls it."""

    async def _keep_active(self, uow: UnitOfWork, vpd: str, number: int) -> int:
        """Return the version that undoing the next one would restore."""
        return number

    async def _approve_shown(self, uow: UnitOfWork, vpd: str, number: int) -> None:
        """Let what a version's preview showed pass the limits."""

    async def _require_confirmation(self, uow: UnitOfWork, vpd: str, old: int, new: int) -> None:
        """Raise DecisionError if version ``new`` may replace ``old`` only when the user confirms it."""

    async def _record_confirmation(self, uow: UnitOfWork, vpd: str, number: int, who: str, why: str) -> None:
        """Remember that the user has confirmed a version."""

    async def _draft_confirmation(self, uow: UnitOfWork, vpd: str, state: VersionState, who: str, why: str) -> None:
        """Start an empty draft, if the active version waits to be confirmed."""

    async def _list_questions(self, uow: UnitOfWork, vpd: str) -> list[MappingQuestion]:
        """Return the open questions about earlier changes."""
        return []

    async def store_draft(
        self, vpd: str, content: Content, who: str, why: str, checksum: str | None = None, based_on: str | None = None
    ) -> StoredDraft[Content]:
        """Make some content the draft or, with ``based_on``, add its edits. Without any, nothing is stored.

        A base that the trust has never had is another trust's, so the content is then a copy and not an edit.
        """
        _require_reason(who, why)
        async with self._work.unit() as uow:
            state = await self._lock_unchanged(uow, vpd, checksum)
            base = await self.versions.load_base(uow.connection, vpd, based_on) if based_on else None
            if base is not None:
                await self._refuse_conflicts(uow, vpd, state, base, self._to_json(content))
                content = self._from_json(state.layout.merge(base, self._to_json(content), state.editable))
            edits = len(state.layout.list_edits(state.editable, self._to_json(content)))
            if base is not None and self._to_json(content) == state.editable:
                return StoredDraft((state.draft or state).version, content, edits)
            return StoredDraft(await self._write_draft(uow, vpd, state, content, who, why), content, edits)

    async def discard(
        self, vpd: str, who: str, why: str, checksum: str | None = None, *, only_conflicts: bool = False
    ) -> DiscardedDraft:
        """Discard the draft, or its conflicting edits. Raises DecisionError if there is no such thing."""
        from shared.contracts.training.versions import DiscardedDraft  # noqa: PLC0415

        _require_reason(who, why)
        async with self._work.unit() as uow:
            state = await self._lock_unchanged(uow, vpd, checksum)
            number = self._require_draft(state).version
            if not only_conflicts:
                await self.versions.update_version(uow.connection, vpd, number, state="discarded", shown=[])
                await self._audit(uow, vpd, "discard", number, who, why)
            elif state.conflicts:
                await self._write_draft(uow, vpd, state, self._from_json(state.drop_conflicts()), who, why)
            else:
                raise DecisionError("the draft has no conflicts")
        return DiscardedDraft(discarded=number)

    async def apply(
        self,
        vpd: str,
        who: str,
        why: str,
        day: date | None = None,
        checksum: str | None = None,
        *,
        confirmed: bool = False,
        overrule: bool = False,
    ) -> AppliedVersion:
        """Make the draft's edits today or on a later ``day``.

        Raises DecisionError if there is no draft, or it has conflicts or errors, or needs confirmation.
        """
        from shared.contracts.training.versions import AppliedVersion  # noqa: PLC0415

        _require_reason(who, why)
        today = self._work.clock.today()
        if day is not None and day < today:
            raise DecisionError("the start date is in the past. Give today or a later day")
        starts_on = None if day == today else day
        async with self._work.unit() as uow:
            state = await self._lock_unchanged(uow, vpd, checksum)
            if confirmed and state.draft is None:
                await self._draft_confirmation(uow, vpd, state, who, why)
                state = await self._load_state(uow, vpd)
            number = self._require_draft(state).version
            if state.conflicts and not overrule:
                raise DecisionError(_describe_overruling(self.noun, len(state.conflicts)))
            await self._require_valid(uow, vpd, state.editable, "the draft")
            before = await self._keep_active(uow, vpd, state.version)
            values: Json = {"state": "scheduled" if starts_on else "applied", "starts_on": starts_on, "before": before}
            values |= {"content": state.editable, "base_content": state.active}
            values |= {"who": who, "why": why, "at": self._work.clock.now()}
            await self.versions.update_version(uow.connection, vpd, number, **values)
            await self._confirm(uow, vpd, before, number, who, why, is_confirmed=confirmed)
            await self._audit(uow, vpd, "apply", number, who, why)
            people = 0 if starts_on else await self._activate(uow, vpd, before, number)
            overruled = {key for conflict in state.conflicts if conflict.scheduled for key in conflict.edit.keys}
            await self._rebase_scheduled(uow, vpd, overruled, winner=number)
            await self._require_valid_schedule(uow, vpd)
            questions = await self._list_questions(uow, vpd)
        applied = {"version": number, "from": starts_on or today, "people": people, "questions": questions}
        return AppliedVersion.model_validate(applied)

    async def undo(
        self,
        vpd: str,
        who: str,
        why: str,
        checksum: str | None = None,
        version: int | None = None,
        *,
        confirmed: bool = False,
    ) -> UndoneVersion:
        """Roll back the active version or cancel a scheduled one: by default the last applied. Raises DecisionError."""
        from shared.contracts.training.versions import UndoneVersion  # noqa: PLC0415

        _require_reason(who, why)
        async with self._work.unit() as uow:
            state = await self._lock_unchanged(uow, vpd, checksum)
            undone = await self._choose_undone(uow, vpd, state, version)
            restored, people = state.version, 0
            if undone == state.version:
                restored = await self._require_previous(uow, vpd, state)
                await self._confirm(uow, vpd, undone, restored, who, why, is_confirmed=confirmed)
                people = await self._activate(uow, vpd, undone, restored)
            else:
                await self.versions.update_version(uow.connection, vpd, undone, state="discarded", shown=[])
            if dependent := await self._rebase_scheduled(uow, vpd):
                raise DecisionError(f"version {dependent[0]} is scheduled to change the same rule. Cancel it first")
            await self._audit(uow, vpd, "undo", undone, who, why)
            questions = await self._list_questions(uow, vpd)
        return UndoneVersion(undone=undone, version=restored, people=people, questions=questions)

    async def activate_scheduled(self, vpd: str) -> None:
        """Activate the scheduled versions that are due. Another replica may have done so."""
        async with self._work.unit() as uow:
            active = (await self.versions.lock_exclusive(uow.connection, vpd)).version
            await self._rebase_scheduled(uow, vpd)  # bridge.yaml may have changed
            for item in (await self._load_state(uow, vpd)).scheduled:
                if item.starts_on and item.starts_on <= self._work.clock.today():
                    await self.versions.update_version(
                        uow.connection, vpd, item.version, state="applied", before=active
                    )
                    await self._activate(uow, vpd, active, item.version)
                    await self._audit(uow, vpd, "begin", item.version, SYSTEM_ACTOR, f"{SCHEDULED_FOR}{item.starts_on}")
                    active = item.version

    async def _lock_unchanged(self, uow: UnitOfWork, vpd: str, checksum: str | None) -> VersionState:
        """Lock the trust's versions. Raises DecisionError if a checksum is given and they no longer have it."""
        await self.versions.lock_exclusive(uow.connection, vpd)
        state = await self._load_state(uow, vpd)
        if checksum not in (None, state.checksum):
            raise DecisionError(f"someone else has changed the {self.noun}. Check them, then try again")
        return state

    async def _refuse_conflicts(self, uow: UnitOfWork, vpd: str, state: VersionState, base: Json, edited: Json) -> None:
        conflicts = state.layout.list_conflicts(state.layout.follow_edits(base, edited, state.editable), state.editable)
        if not conflicts:
            return
        words, rules = await self._load_wording(uow, vpd), state.layout.split(state.editable)
        sentences = []
        for edit in conflicts[:MAX_CONFLICTS_NAMED]:
            theirs = describe_rules(edit.select(rules), words)
            conflict = f"it is now '{theirs}'" if theirs else "it has been removed"
            sentences.append(describe_edit(edit, words, conflict).describe())
        if len(conflicts) > MAX_CONFLICTS_NAMED:
            sentences.append(f"There are {len(conflicts):,} conflicts in all.")
        raise DecisionError(
            f"nothing was saved, because someone else has changed the same rule since you opened or downloaded it. "
            f"{' '.join(sentences)} Leave out these edits, or start again from the present {self.noun}"
        )

    async def _write_draft(
        self, uow: UnitOfWork, vpd: str, state: VersionState, content: Content, who: str, why: str
    ) -> int:
        document = self._to_json(content)
        values = {"content": document, "base": state.version, "base_content": state.find_base(document)}
        values |= {"who": who, "why": why, "at": self._work.clock.now()}
        if state.draft is None:
            number = await self.versions.add_version(uow.connection, vpd, state="draft", **values)
        else:
            number = state.draft.version
            await self.versions.update_version(uow.connection, vpd, number, **values)
        await self._audit(uow, vpd, "draft", number, who, why)
        return number

    async def _choose_undone(self, uow: UnitOfWork, vpd: str, state: VersionState, version: int | None) -> int:
        numbers = [item.version for item in state.scheduled]
        if not numbers or version is not None or await self._find_previous(uow, vpd, state) is not None:
            numbers.append(state.version)
        if version not in (None, *numbers):
            raise DecisionError(f"version {version} is neither active nor scheduled")
        return max(numbers) if version is None else version

    async def _confirm(
        self, uow: UnitOfWork, vpd: str, old: int, new: int, who: str, why: str, *, is_confirmed: bool
    ) -> None:
        if is_confirmed:
            await self._record_confirmation(uow, vpd, new, who, why)
        else:
            await self._require_confirmation(uow, vpd, old, new)

    async def _rebase_scheduled(
        self, uow: UnitOfWork, vpd: str, overruled: Collection[RuleKey] = (), winner: int | None = None
    ) -> list[int]:
        """Make each scheduled version's edits in the version before it. Return those that had conflicts with that.

        The versions that begin after ``winner`` lose their edits of the ``overruled`` rules, and are cancelled if they
        have no others.
        """
        state = await self._load_state(uow, vpd)
        previous, conflicting = state.active, []
        is_after_winner = winner == state.version
        for item in state.scheduled:
            edits = state.layout.follow_edits(item.base, item.content, previous)
            kept = [edit for edit in edits if not (is_after_winner and set(edit.keys) & set(overruled))]
            if edits and not kept:
                await self.versions.update_version(uow.connection, vpd, item.version, state="discarded", shown=[])
                await self._audit(uow, vpd, "undo", item.version, SYSTEM_ACTOR, f"overruled by version {winner}")
                continue
            if state.layout.list_conflicts(kept, previous):
                conflicting.append(item.version)
            content = item.content
            if (previous, kept) != (item.base, edits):
                content = state.layout.make_edits(kept, previous, item.content)
            await self.versions.update_version(
                uow.connection, vpd, item.version, content=content, base_content=previous
            )
            previous = content
            is_after_winner |= item.version == winner
        await self.versions.set_active(uow.connection, vpd, state.version)
        return conflicting

    async def _require_valid_schedule(self, uow: UnitOfWork, vpd: str) -> None:
        for item in (await self._load_state(uow, vpd)).scheduled:
            await self._require_valid(uow, vpd, item.content, f"with the draft, scheduled version {item.version}")

    async def _activate(self, uow: UnitOfWork, vpd: str, old: int, new: int) -> int:
        before, after = await self._load(uow, vpd, old), await self._load(uow, vpd, new)
        await self.versions.set_active(uow.connection, vpd, new)
        await self._approve_shown(uow, vpd, new)
        return await self._on_activated(uow, vpd, before, after)

    async def _audit(self, uow: UnitOfWork, vpd: str, action: str, number: int, who: str, why: str) -> None:
        await self.versions.record_action(uow.connection, vpd, action, number, who, why, self._work.clock.now())


def _describe_overruling(noun: str, conflicts: int) -> str:
    return (
        f"the draft has conflicts with other versions ({conflicts}), which its preview lists. Overrule those versions "
        f"('esrbridge {noun} apply --overrule'), or discard the conflicting edits ('{noun} discard --conflicts')"
    )


def _require_reason(who: str, why: str) -> None:
    if not who.strip() or not why.strip():
        raise DecisionError("a name and a reason are required")
