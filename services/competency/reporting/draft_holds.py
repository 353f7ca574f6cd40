"""HTTP API for the drafts of the mappings and of the requirements, as holds."""

from collections.abc import Awaitable, Callable
from typing import Any, NamedTuple

from fastapi import APIRouter

from services.competency.versioning.commands import VersionCommands
from shared.contracts.lms import approvals
from shared.contracts.lms.approvals import DecidedHold, HoldDecision, HoldDetails, HoldQuery
from shared.contracts.reporting.requirements import RequirementPreview
from shared.contracts.training.mappings import Preview
from shared.errors import DecisionError
from shared.platform.service.routing import Vpd, handle


class DraftKind(NamedTuple):
    """The mappings or the requirements."""

    commands: VersionCommands[Any]
    preview: Callable[[str], Awaitable[Preview | RequirementPreview]]


def add_hold_routes(router: APIRouter, *kinds: DraftKind) -> None:
    """Add the routes."""

    def get_kind(name: str) -> DraftKind:
        for kind in kinds:
            if kind.commands.noun == name:
                return kind
        raise DecisionError("there is no hold with this ID. 'esrbridge approvals list' shows the IDs")

    @handle(router, approvals.GET_DRAFT, refusal_code=False)
    async def get_held_draft(vpd: Vpd, name: str, query: HoldQuery) -> HoldDetails:
        """Show what the draft of the ``mappings`` or ``requirements`` would change. Returns 409 if there is none."""
        kind = get_kind(name)
        # The checksum is read first, so that it cannot cover an edit that the effects leave out.
        versions = await kind.commands.show_versions(vpd)
        if versions.draft is None:
            raise DecisionError(f"there are no draft {name}")
        preview = await kind.preview(vpd)
        author = f"Last changed by {versions.draft.who}: {versions.draft.why}"
        return HoldDetails(
            id=f"draft-{name}",
            kind="draft",
            title=f"Draft {name}",
            checksum=versions.checksum,
            count=1,
            rejected=0,
            since=versions.draft.at,
            on_approval="The draft becomes active today.",
            on_rejection="The draft is discarded.",
            notes=[author, *preview.describe_edits(), *preview.describe()],
            page=f"{name}/preview",
            changes=[],
        )

    @handle(router, approvals.APPROVE_DRAFT, refusal_code=False)
    async def approve_draft(vpd: Vpd, name: str, body: HoldDecision) -> DecidedHold:
        """Make a draft active today. Returns 409 after a change, for conflicts or errors, or for a confirmation."""
        body.require_whole()
        await get_kind(name).commands.apply(vpd, body.who, body.why, checksum=body.checksum)
        return DecidedHold(id=f"draft-{name}", decision="approve", decided=1, waiting=0, plan=None)

    @handle(router, approvals.REJECT_DRAFT, refusal_code=False)
    async def reject_draft(vpd: Vpd, name: str, body: HoldDecision) -> DecidedHold:
        """Discard a draft. Returns 409 if it has changed."""
        body.require_whole()
        await get_kind(name).commands.discard(vpd, body.who, body.why, body.checksum)
        return DecidedHold(id=f"draft-{name}", decision="reject", decided=1, waiting=0, plan=None)
