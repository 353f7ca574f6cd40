"""HTTP API for a trust's training requirements."""

from fastapi import APIRouter

from services.competency.reporting.requirement_editing.commands import RequirementCommands
from shared.common.json_types import Json
from shared.config.compliance import RequirementSet
from shared.config.requirements import requirements_from_json
from shared.contracts.reporting import requirements as contract
from shared.contracts.training import versions
from shared.db.engine import TrustReader
from shared.platform.service.routing import Vpd, handle


def add_requirement_routes(router: APIRouter, reader: TrustReader, commands: RequirementCommands) -> None:
    """Add the routes."""

    @handle(router, contract.GET_REQUIREMENTS)
    async def get_requirements(vpd: Vpd) -> versions.Versions:
        """Show the active requirements, the scheduled versions and the draft."""
        return await commands.show_versions(vpd)

    @handle(router, contract.GET_VERSION, responses={200: {"model": RequirementSet}})
    async def get_requirements_version(vpd: Vpd, number: int) -> Json:
        """Show the content of a version, as described in docs/reference/requirements.md."""
        return await commands.get_version(vpd, number)

    @handle(router, contract.GET_BASE, responses={200: {"model": RequirementSet}})
    async def get_requirements_base(vpd: Vpd, checksum: str) -> Json:
        """Show what could be edited when a checksum was shown: the draft, or else the active requirements."""
        return await commands.get_base(vpd, checksum)

    @handle(router, contract.LIST_HISTORY)
    async def list_requirements_history(vpd: Vpd) -> list[versions.MappingAction]:
        """List the changes to the requirements, newest first."""
        async with reader.trust(vpd) as connection:
            return await commands.versions.list_history(connection, vpd)

    @handle(router, contract.CHECK)
    async def check_requirements(vpd: Vpd, query: versions.CheckQuery) -> contract.RequirementCheck:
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
    async def save_requirements_draft(vpd: Vpd, body: versions.DraftRequest) -> versions.SavedEdits:
        """Add edits to the draft of the requirements or replace its content, starting one if there is none."""
        content = requirements_from_json(body.content)
        stored = await commands.store_draft(vpd, content, body.who, body.why, body.checksum, body.based_on)
        return versions.SavedEdits(version=stored.version, edits=stored.edits)

    @handle(router, contract.DISCARD_DRAFT)
    async def discard_requirements_draft(vpd: Vpd, body: versions.DiscardRequest) -> versions.DiscardedDraft:
        """Discard the draft of the requirements, or only its conflicting edits."""
        return await commands.discard(vpd, body.who, body.why, body.checksum, only_conflicts=body.conflicts)

    @handle(router, contract.PREVIEW_DRAFT)
    async def preview_requirements_draft(vpd: Vpd, query: versions.UndoQuery) -> contract.RequirementPreview:
        """Show how applying the draft, or rolling back, would change what people need."""
        return await commands.preview(vpd, is_undo=query.undo)

    @handle(router, contract.APPLY_DRAFT)
    async def apply_requirements_draft(vpd: Vpd, body: versions.ApplyRequest) -> versions.AppliedVersion:
        """Make the draft of the requirements active, today or on a later day."""
        return await commands.apply(vpd, body.who, body.why, body.day, body.checksum, overrule=body.overrule)

    @handle(router, contract.UNDO_VERSION)
    async def undo_requirements_version(vpd: Vpd, body: versions.UndoRequest) -> versions.UndoneVersion:
        """Revert to the previous requirements, or cancel a scheduled version."""
        return await commands.undo(vpd, body.who, body.why, body.checksum, body.version)
