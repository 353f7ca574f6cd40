"""A trust's active version, with the scheduled versions and the draft as edits to it. No I/O."""

import hashlib
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from datetime import date, datetime
from functools import cached_property
from typing import TYPE_CHECKING, Any, NamedTuple

import msgspec

from services.competency.versioning.edits import Edit, Layout, RuleKey, Rules
from shared.common.clock import format_day
from shared.common.json_types import Json

if TYPE_CHECKING:
    from shared.contracts.training.versions import RuleEdit

Wording = Callable[[RuleKey, Any], str]
"""Puts a rule into words."""


class PendingVersion(NamedTuple):
    """A draft or a scheduled version. Its edits are the differences between ``base`` and ``content``."""

    version: int
    base: Json
    content: Json
    starts_on: date | None
    who: str
    why: str
    at: datetime


class Conflict(NamedTuple):
    """An edit of the draft, and what another version has in its place."""

    edit: Edit
    theirs: Rules
    scheduled: PendingVersion | None = None


@dataclass(frozen=True)
class VersionState:
    """All that an edit or a decision depends on. The scheduled versions are in the order in which they begin."""

    layout: Layout
    version: int
    active: Json
    scheduled: Sequence[PendingVersion]
    draft: PendingVersion | None

    @cached_property
    def editable(self) -> Json:
        """The active content with the draft's edits."""
        return self.layout.merge(self.draft.base, self.draft.content, self.active) if self.draft else self.active

    @cached_property
    def edits(self) -> list[Edit]:
        """The draft's edits, without those that the active version has by now."""
        if self.draft is None:
            return []
        rules = self.layout.split(self.active)
        edits = self.layout.follow_edits(self.draft.base, self.draft.content, self.active)
        return [edit for edit in edits if not edit.is_made(rules)]

    @cached_property
    def conflicts(self) -> list[Conflict]:
        """The draft's edits of rules that the active version has changed since, or that a scheduled one will."""
        rules = self.layout.split(self.active)
        conflicts = [Conflict(edit, edit.select(rules)) for edit in self.edits if edit.conflicts_with(rules)]
        for later in self.scheduled:
            for theirs in self.list_edits(later):
                rivals = [edit for edit in self.edits if set(edit.keys) & set(theirs.keys)]
                conflicts += [Conflict(edit, theirs.after, later) for edit in rivals if edit.after != theirs.after]
        return conflicts

    @cached_property
    def checksum(self) -> str:
        """Identifies the state. Version 0 is ``bridge.yaml``, whose content changes without a new number."""
        pending = [(item.version, item.starts_on, item.content) for item in (*self.scheduled, self.draft) if item]
        state = msgspec.json.encode((self.version, self.active, pending, self.editable), order="sorted")
        return hashlib.sha256(state).hexdigest()[:16]

    def list_edits(self, pending: PendingVersion) -> list[Edit]:
        """Return all of a pending version's edits."""
        return self.layout.list_edits(pending.base, pending.content)

    def find_base(self, content: Json) -> Json:
        """Return the base to store with the draft's new content. A conflict lasts until its rule is edited again."""
        rules = self.layout.split(content)
        kept = [item for item in self.conflicts if item.scheduled is None and item.edit.is_made(rules)]
        restored = [Edit(conflict.theirs, conflict.edit.before) for conflict in kept]
        return self.layout.make_edits(restored, self.active, self.draft.base if self.draft else self.active)

    def drop_conflicts(self) -> Json:
        """Return the draft's content without the edits that conflict."""
        conflicting = [conflict.edit for conflict in self.conflicts]
        kept = [edit for edit in self.edits if edit not in conflicting]
        return self.layout.make_edits(kept, self.active, self.editable)

    def describe_draft(self, words: Wording) -> "list[RuleEdit]":
        """Return the draft's edits in words, each with its conflicts."""
        described = []
        for edit in self.edits:
            conflicts = [_describe_conflict(item, words) for item in self.conflicts if item.edit == edit]
            described.append(describe_edit(edit, words, "; ".join(conflicts)))
        return described


def describe_edit(edit: Edit, words: Wording, conflict: str = "") -> "RuleEdit":
    """Return an edit in words."""
    from shared.contracts.training.versions import RuleEdit  # noqa: PLC0415

    before, after = describe_rules(edit.before, words), describe_rules(edit.after, words)
    return RuleEdit(before=before, after=after, conflict=conflict)


def describe_rules(rules: Rules, words: Wording) -> str:
    """Return some rules in words, which is empty if there are none."""
    return "; ".join(words(key, value) for key, value in rules.items())


def _describe_conflict(conflict: Conflict, words: Wording) -> str:
    theirs = describe_rules(conflict.theirs, words)
    if conflict.scheduled is None or conflict.scheduled.starts_on is None:
        return f"the active version now has '{theirs}'" if theirs else "the active version no longer has this rule"
    action = f"makes it '{theirs}'" if theirs else "removes it"
    return f"version {conflict.scheduled.version} {action} on {format_day(conflict.scheduled.starts_on)}"
