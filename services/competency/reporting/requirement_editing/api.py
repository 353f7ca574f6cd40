"""HTTP API for a trust's training requirements."""

from fastapi import APIRouter

from services.competency.reporting.requirement_editing.commands import RequirementCommands
from shared.common.json_types import Json
from shared.config.compliance import RequirementSet
from shared.config.requirements import requirements_from_json
from shared.contracts.reporting import requirements as contract
from shared.contracts.training.mappings import (
    AppliedVersion,
    ApplyRequest,
    DiscardedDraft,
    MappingAction,
    UndoneVersion,
    VersionRequest,
)
from shared.db.engine import TrustReader
from shared.platform.service.routing import Vpd, handle


def add_requirement_routes(router: APIRouter, reader: TrustReader, commands: RequirementCommands) -> None:
    """Add the routes."""

    @handle(router, contract.GET_REQUIREMENTS)
    async def get_requirements(vpd: Vpd) -> contract.RequirementVersions:
        """Show the active requirements, the scheduled version and the draft."""
        shown = await commands.show(vpd)
        draft = None
        if shown.draft:
            draft = contract.RequirementsDraft.model_validate(shown.draft, from_attributes=True)
        return contract.RequirementVersions(
            version=shown.version, in_force=shown.in_force, later=shown.later, draft=draft, checksum=shown.checksum
        )

    @handle(router, contract.GET_VERSION, responses={200: {"model": RequirementSet}})
    async def get_requirements_version(vpd: Vpd, number: int) -> Json:
        """Show the content of a version, as described in docs/reference/requirements.md."""
        return await commands.get_version(vpd, number)

    @handle(router, contract.LIST_HISTORY)
    async def list_requirements_history(vpd: Vpd) -> list[MappingAction]:
        """List the changes to the requirements, newest first."""
        async with reader.trust(vpd) as connection:
            return await commands.versions.list_history(connection, vpd)

    @handle(router, contract.CHECK)
    async def check_requirements(vpd: Vpd, query: contract.CheckQuery) -> contract.RequirementCheck:
        """Count the people that each rule applies to, and warn of rules and ESR requirements without effect."""
        return await commands.check(vpd, query.version)

    @handle(router, contract.LIST_CHOICES)
    async def list_requirement_choices(vpd: Vpd) -> contract.RequirementChoices:
        """List the training that can be required, and the staff groups, roles, organisations and positions."""
        return await commands.list_choices(vpd)

    @handle(router, contract.ACCEPT_CHANGES)
    async def accept_requirement_changes(vpd: Vpd, body: contract.AcceptChangesRequest) -> contract.AcceptedChanges:
        """Accept changes to the requirements, so that a month can close with them. Returns 409 if there are none."""
        return contract.AcceptedChanges(accepted=await commands.accept(vpd, body.kind, body.latest))

    _add_draft_routes(router, commands)


def _add_draft_routes(router: APIRouter, commands: RequirementCommands) -> None:
    @handle(router, contract.SAVE_DRAFT)
    async def save_requirements_draft(vpd: Vpd, body: contract.RequirementsDraftRequest) -> contract.SavedRequirements:
        """Create a draft of the requirements, or replace its content."""
        number = await commands.store_draft(
            vpd, requirements_from_json(body.content), body.who, body.why, body.checksum
        )
        return contract.SavedRequirements(version=number)

    @handle(router, contract.DISCARD_DRAFT)
    async def discard_requirements_draft(vpd: Vpd, body: VersionRequest) -> DiscardedDraft:
        """Discard the draft of the requirements."""
        return await commands.discard(vpd, body.who, body.why, body.checksum)

    @handle(router, contract.PREVIEW_DRAFT)
    async def preview_requirements_draft(vpd: Vpd) -> contract.RequirementPreview:
        """Show how applying the draft would change what people need."""
        return await commands.preview(vpd)

    @handle(router, contract.APPLY_DRAFT)
    async def apply_requirements_draft(vpd: Vpd, body: ApplyRequest) -> AppliedVersion:
        """Make the draft of the requirements active, today or on a later day."""
        return await commands.apply(vpd, body.who, body.why, body.day, body.checksum)

    @handle(router, contract.UNDO_VERSION)
    async def undo_requirements_version(vpd: Vpd, body: VersionRequest) -> UndoneVersion:
        """Revert to the previous requirements, or cancel a scheduled version."""
        return await commands.undo(vpd, body.who, body.why, body.checksum)
