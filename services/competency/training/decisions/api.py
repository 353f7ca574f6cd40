"""HTTP API of the ``competency`` service, covering decisions and mappings."""

from fastapi import APIRouter

from services.competency.training.decisions import views
from services.competency.training.full_file_check import store as comparisons
from services.competency.training.mappings.commands import MappingCommands
from services.competency.training.mappings.preview import MappingPreviewer
from services.competency.training.store import queue, summary
from shared.config.mappings import MappingSet, mappings_from_json
from shared.contracts.base import Counts
from shared.contracts.training import competency, mappings, versions
from shared.db.engine import TrustReader
from shared.platform.service.person_fields import get_person
from shared.platform.service.routing import Vpd, handle


def add_decision_routes(router: APIRouter, reader: TrustReader) -> None:
    """Add the routes that show how training was treated."""

    @handle(router, competency.COUNT_DECISIONS)
    async def count_decisions(vpd: Vpd) -> Counts:
        """Count achievements and completions by verdict."""
        async with reader.trust(vpd) as connection:
            return await summary.count_by_verdict(connection, vpd)

    @handle(router, competency.LIST_DECISIONS)
    async def list_decisions(vpd: Vpd, person_id: str) -> list[competency.TrainingDecision]:
        """List the decisions on the training of all of a person's records, with their reasons."""
        async with reader.trust(vpd) as connection:
            return await views.list_decisions(connection, vpd, get_person(person_id).person_ids)

    @handle(router, competency.GET_COMPARISON)
    async def get_comparison(vpd: Vpd, query: competency.SampleQuery) -> competency.Comparison:
        """Show differences between ESR's latest full file and its confirmations."""
        async with reader.trust(vpd) as connection:
            return await comparisons.latest_comparison(connection, vpd, query.limit)

    @handle(router, competency.LIST_PARKED)
    async def list_parked(vpd: Vpd) -> list[competency.ParkedRecord]:
        """List the records that are waiting for their person or competence."""
        async with reader.trust(vpd) as connection:
            return await summary.list_parked(connection, vpd)


def add_mapping_routes(router: APIRouter, reader: TrustReader, commands: MappingCommands) -> None:
    """Add the routes that show the mappings."""

    @handle(router, mappings.GET_MAPPINGS)
    async def get_mappings(vpd: Vpd) -> mappings.Mappings:
        """Show the active mappings, the scheduled versions and the draft."""
        return await commands.show(vpd)

    @handle(router, mappings.GET_VERSION, responses={200: {"model": MappingSet}})
    async def get_version(vpd: Vpd, number: int) -> mappings.MappingDocument:
        """Show the content of a version, as described in docs/reference/mapping.md."""
        return await commands.get_version(vpd, number)

    @handle(router, mappings.GET_BASE, responses={200: {"model": MappingSet}})
    async def get_base(vpd: Vpd, checksum: str) -> mappings.MappingDocument:
        """Show what could be edited when a checksum was shown: the draft, or else the active mappings."""
        return await commands.get_base(vpd, checksum)

    @handle(router, mappings.LIST_HISTORY)
    async def list_history(vpd: Vpd) -> list[versions.MappingAction]:
        """List the changes to the mappings, newest first."""
        async with reader.trust(vpd) as connection:
            return await commands.versions.list_history(connection, vpd)

    @handle(router, mappings.LIST_UNMAPPED)
    async def list_unmapped(vpd: Vpd) -> list[mappings.UnmappedTraining]:
        """List unmapped training, most frequent first."""
        async with reader.trust(vpd) as connection:
            return await queue.list_unmapped(connection, vpd)

    @handle(router, mappings.LIST_WARNINGS)
    async def list_warnings(vpd: Vpd, query: competency.SampleQuery) -> mappings.RenewalWarnings:
        """List date discrepancies between ESR and the LMS. The codes are described in docs/reference/codes.md."""
        async with reader.trust(vpd) as connection:
            return await views.list_warnings(connection, vpd, query.limit)

    @handle(router, mappings.LIST_CERTIFICATIONS)
    async def list_certifications(vpd: Vpd) -> list[mappings.Certification]:
        """List the LMS's certifications, with their renewal rules and mapped competences."""
        return await commands.list_certifications(vpd)

    @handle(router, mappings.GET_PROPOSAL)
    async def get_proposal(vpd: Vpd) -> mappings.Proposal:
        """Suggest a certification for each unmapped competence, and list all available certifications."""
        return await commands.get_proposal(vpd)

    @handle(router, mappings.LIST_DEFINITIONS)
    async def list_definitions(vpd: Vpd) -> list[mappings.CompetenceDefinition]:
        """List ESR's competences, including the subject and level of CSTF competences."""
        async with reader.trust(vpd) as connection:
            return await views.list_definitions(connection, vpd, commands.get_framework(vpd))


def add_draft_routes(router: APIRouter, commands: MappingCommands, previewer: MappingPreviewer) -> None:
    """Add the routes that edit and apply a draft of the mappings."""

    @handle(router, mappings.SAVE_DRAFT)
    async def save_draft(vpd: Vpd, body: versions.DraftRequest) -> mappings.SavedDraft:
        """Add edits to the draft or replace its content, starting one if there is none."""
        content = mappings_from_json(body.content)
        return await commands.save_draft(vpd, content, body.who, body.why, body.checksum, body.based_on)

    @handle(router, mappings.SETTLE_ENTRY)
    async def settle_entry(vpd: Vpd, body: mappings.SettleRequest) -> mappings.SavedDraft:
        """Add the answer about a change of the LMS's catalogue to the draft, starting one if there is none."""
        return await commands.settle(vpd, body)

    @handle(router, mappings.DISCARD_DRAFT)
    async def discard_draft(vpd: Vpd, body: versions.DiscardRequest) -> versions.DiscardedDraft:
        """Discard the draft, or only its conflicting edits."""
        return await commands.discard(vpd, body.who, body.why, body.checksum, only_conflicts=body.conflicts)

    @handle(router, mappings.CHECK_DRAFT)
    async def check_draft(vpd: Vpd, query: versions.CheckQuery) -> mappings.MappingCheck:
        """Validate a version: by default the draft, or else the active mappings."""
        return await commands.check(vpd, query.version)

    @handle(router, mappings.PREVIEW_DRAFT)
    async def preview_draft(vpd: Vpd, query: mappings.PreviewQuery) -> mappings.Preview:
        """Show what the LMS and ESR would receive. Applying the draft, or rolling back, then approves that."""
        return await previewer.preview(vpd, query.limit, is_undo=query.undo)

    @handle(router, mappings.APPLY_DRAFT)
    async def apply_draft(vpd: Vpd, body: mappings.ApplyMappingsRequest) -> versions.AppliedVersion:
        """Apply the draft and re-derive the decisions of affected people."""
        return await commands.apply(
            vpd, body.who, body.why, body.day, body.checksum, confirmed=body.confirmed, overrule=body.overrule
        )

    @handle(router, mappings.UNDO_VERSION)
    async def undo_version(vpd: Vpd, body: mappings.UndoMappingsRequest) -> versions.UndoneVersion:
        """Revert to the previous version, or cancel a scheduled one."""
        return await commands.undo(vpd, body.who, body.why, body.checksum, body.version, confirmed=body.confirmed)

    @handle(router, mappings.ANSWER_QUESTION)
    async def answer_question(vpd: Vpd, body: mappings.AnswerRequest) -> mappings.AnsweredQuestion:
        """Say whether a replaced mapping ended or was wrong. The second opens a recall, which waits for approval."""
        return await commands.answer(vpd, body.number, body.answer, body.who, body.why)
