"""HTTP API of the ``outbound`` service, covering its summary, completion files and completion decisions."""

from fastapi import APIRouter

from services.outbound.store.reports import copy_store, report_store
from services.outbound.store.to_esr import worklist_store
from services.outbound.store.to_esr.case_store import CompletionCommands
from services.outbound.to_esr.completions import CompletionFileService
from shared.config import BridgeConfig
from shared.contracts.completions import outbound as contract
from shared.contracts.training import recalls
from shared.db.engine import TrustReader
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.platform.service.routing import Vpd, handle, require_trust


def make_router(
    reader: TrustReader, config: BridgeConfig, completions: CompletionFileService, work: UnitOfWorkFactory
) -> APIRouter:
    """Return the routes."""
    router = APIRouter(tags=["outbound"])

    @handle(router, contract.GET_SUMMARY)
    async def get_summary(vpd: Vpd) -> contract.OutboundSummary:
        """Count accounts, certifications, evidence items and completions by state."""
        async with reader.trust(vpd) as connection:
            counts = await report_store.count_by_state(connection, vpd, work.clock.today())
        return contract.OutboundSummary(**counts)

    @handle(router, contract.WRITE_COMPLETION_FILE, refusal_code=False)
    async def write_completion_file(vpd: Vpd, body: contract.FileOrder | None = None) -> contract.WrittenFile:
        """Write and deliver a completion file now, or rerun a given day's cut-off. Empty files are skipped."""
        require_trust(config, vpd)
        day = int(body.day.strftime("%Y%m%d")) if body and body.day else 0
        written = await (completions.rerun_cut_off(vpd, day) if day else completions.write(vpd))
        await completions.deliver()
        if body:
            await CompletionCommands(work, body.who).record_file_request(vpd, body.why, day, written)
        return contract.WrittenFile(completions=written)

    @handle(router, contract.SET_LAST_FILE, refusal_code=False)
    async def set_last_file(vpd: Vpd, body: contract.LastFile) -> contract.FileNumbering:
        """Continue numbering from the last file that ESR received. Returns 409 if that would lower the number."""
        return await completions.numbers.continue_after(vpd, body.last_file, body.until, body.who, body.why)

    @handle(router, contract.DECIDE_COMPLETION, refusal_code=False)
    async def decide_completion(vpd: Vpd, body: contract.CompletionDecision) -> contract.CompletionResult:
        """Resend, withdraw or abandon a completion in the next file. Returns 409 if its state does not allow it."""
        return await CompletionCommands(work, body.who).apply(vpd, body)

    _add_worklist_routes(router, reader, config, work)
    _add_copy_routes(router, reader)
    return router


def _add_copy_routes(router: APIRouter, reader: TrustReader) -> None:
    @handle(router, recalls.LIST_SENT)
    async def list_sent(vpd: Vpd, body: recalls.SentFileQuery) -> list[recalls.CompletionRef]:
        """List the completions that a file took to ESR. ``competency`` calls this for a recall."""
        async with reader.trust(vpd) as connection:
            return await copy_store.list_sent(connection, vpd, body.name)

    @handle(router, recalls.LIST_COPIES)
    async def list_copies(vpd: Vpd, body: recalls.PeopleQuery) -> recalls.Copies:
        """List some people's copies of training in ESR and the LMS. ``competency`` calls this for a recall."""
        async with reader.trust(vpd) as connection:
            return await copy_store.list_copies(connection, vpd, body.person_ids)


def _add_worklist_routes(router: APIRouter, reader: TrustReader, config: BridgeConfig, work: UnitOfWorkFactory) -> None:
    async def list_additions(vpd: str) -> list[contract.WorklistEntry]:
        trusts = [trust for trust in config.trusts if trust.vpd == vpd]
        async with reader.trust(vpd) as connection:
            return await worklist_store.list_additions(connection, trusts, work.clock.now())

    @handle(router, contract.LIST_WORKLIST)
    async def list_worklist(vpd: Vpd, query: contract.WorklistQuery) -> list[contract.WorklistEntry]:
        """List the records that only ESR's administrator can add, change or delete, ordered by reference."""
        async with reader.trust(vpd) as connection:
            entries = await worklist_store.list_entries(connection, vpd, query.after, query.limit)
        entries += [entry for entry in await list_additions(vpd) if entry.reference > query.after]
        return sorted(entries, key=lambda entry: entry.reference)[: query.limit]

    @handle(router, contract.CLOSE_WORKLIST_ENTRY)
    async def close_worklist_entry(vpd: Vpd, body: contract.WorklistClosure) -> contract.CompletionResult:
        """Record that an entry has been carried out. Returns 409 if it is not open."""
        if any(entry.reference == body.reference for entry in await list_additions(vpd)):
            settled = await CompletionCommands(work, body.who).decide(vpd, "settle", body.why, reference=body.reference)
            return settled.model_copy(update={"decision": "done"})
        async with work.engine.begin() as connection:
            return await worklist_store.close_entry(connection, vpd, body, work.clock.now())
