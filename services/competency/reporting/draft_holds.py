"""HTTP API for the drafts of the mappings and of the requirements, as holds."""

from fastapi import APIRouter

from services.competency.reporting.requirement_editing.commands import RequirementCommands
from services.competency.training.mappings.commands import MappingCommands
from shared.contracts.lms import approvals
from shared.contracts.lms.approvals import DecidedHold, HoldDecision, HoldDetails, HoldQuery
from shared.errors import DecisionError
from shared.platform.service.routing import Vpd, handle


def add_hold_routes(router: APIRouter, *editors: MappingCommands | RequirementCommands) -> None:
    """Add the routes."""

    def get_editor(name: str) -> MappingCommands | RequirementCommands:
        for editor in editors:
            if editor.noun == name:
                return editor
        raise DecisionError("there is no hold with this ID. 'esrbridge approvals list' shows the IDs")

    @handle(router, approvals.GET_DRAFT, refusal_code=False)
    async def get_held_draft(vpd: Vpd, name: str, query: HoldQuery) -> HoldDetails:
        """Show what the draft of the ``mappings`` or ``requirements`` would change. Returns 409 if there is none."""
        editor = get_editor(name)
        # The checksum is read first, so that it cannot cover an edit that the effects leave out.
        versions = await editor.show(vpd)
        if versions.draft is None:
            raise DecisionError(f"there are no draft {name}")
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
            notes=[f"Last changed by {versions.draft.who}: {versions.draft.why}", *await editor.describe_effects(vpd)],
            page=f"{name}/preview",
            changes=[],
        )

    @handle(router, approvals.APPROVE_DRAFT, refusal_code=False)
    async def approve_draft(vpd: Vpd, name: str, body: HoldDecision) -> DecidedHold:
        """Make a draft active today. Returns 409 if it has changed, has errors or needs a confirmation."""
        body.require_whole()
        await get_editor(name).apply(vpd, body.who, body.why, checksum=body.checksum)
        return DecidedHold(id=f"draft-{name}", decision="approve", decided=1, waiting=0, plan=None)

    @handle(router, approvals.REJECT_DRAFT, refusal_code=False)
    async def reject_draft(vpd: Vpd, name: str, body: HoldDecision) -> DecidedHold:
        """Discard a draft. Returns 409 if it has changed."""
        body.require_whole()
        await get_editor(name).discard(vpd, body.who, body.why, body.checksum)
        return DecidedHold(id=f"draft-{name}", decision="reject", decided=1, waiting=0, plan=None)
