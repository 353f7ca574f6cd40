"""The routes that stand for all services at once: resync, scheduled steps, a person's data and the caller's name."""

from collections.abc import Awaitable, Callable
from datetime import date
from typing import TypeVar

from fastapi import APIRouter, Depends, HTTPException, Response

from services.console.peers import SERVICES
from services.console.subject_access import IncompleteExportError, build_export, note_managers
from services.console.web.pages.privacy.export_files import create_download
from services.console.web.templates import create_environment
from shared.common.clock import Clock
from shared.common.credentials import get_token_name
from shared.config import BridgeConfig
from shared.contracts.administration import common
from shared.contracts.administration import console as contract
from shared.contracts.base import Reason
from shared.db.engine import TrustReader
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import NoSuchPersonError
from shared.network.service_client import NotFoundError, RefusedError, ServiceClient, ServiceError
from shared.platform.scheduler.runner import Scheduler
from shared.platform.service.routing import Vpd, handle, reject_nul_characters, require_trust
from shared.platform.service.scheduler_api import StepName, load_night

Result = TypeVar("Result")


def make_all_services_router(
    client: ServiceClient, scheduler: Scheduler, reader: TrustReader, clock: Clock
) -> APIRouter:
    """Return the routes. ``scheduler`` has the console's own steps."""
    router = APIRouter(dependencies=[Depends(reject_nul_characters)])

    @handle(router, contract.GET_FULL_RESYNC, tags=["resync"])
    async def get_full_resync(vpd: Vpd) -> contract.ResyncStatus:
        """List what each service still has to republish."""
        return await _call_all_services(vpd, lambda service: client.call(common.GET_RESYNC.on(service).at(vpd)))

    @handle(router, contract.START_FULL_RESYNC, tags=["resync"])
    async def start_full_resync(vpd: Vpd, body: Reason) -> contract.ResyncStatus:
        """Bring a trust to the state that its facts imply, after the broker has lost messages.

        Every service republishes its state, and the records of incomplete files are sent again. Nothing is done twice
        in ESR or the LMS. 503 if a service is unavailable; the others have started then, and it is safe to repeat the
        request.
        """
        start = common.START_RESYNC.at(vpd)
        return await _call_all_services(vpd, lambda service: client.call(start.on(service), who=body.who, why=body.why))

    @handle(router, contract.GET_CALLER, tags=["access"])
    async def get_caller(vpd: Vpd) -> contract.TokenHolder:
        """Show the name under which this token acts. It is empty for the shared token."""
        return contract.TokenHolder(name=get_token_name())

    _add_step_routes(router, client, scheduler, reader, clock)
    return router


def _add_step_routes(
    router: APIRouter, client: ServiceClient, scheduler: Scheduler, reader: TrustReader, clock: Clock
) -> None:
    @handle(router, contract.GET_WHOLE_NIGHT, tags=["nights"])
    async def get_whole_night(vpd: Vpd, query: common.NightQuery) -> common.Night:
        """Show a day's steps in every service, plus late steps from any day."""
        own = await load_night(scheduler, reader, vpd, query.day or clock.today())
        get_night = common.GET_NIGHT.at(vpd)
        others = await _call_all_services(vpd, lambda service: client.call(get_night.on(service), day=own.day))
        whole = common.Night(day=own.day, steps=[], late=[])
        for night in (*others.values(), own):
            whole.steps.extend(night.steps)
            whole.late.extend(night.late)
        return whole

    @handle(router, contract.RUN_STEP_EVERYWHERE, refusal_code=False, tags=["nights"])
    async def run_step_everywhere(vpd: Vpd, step: StepName, day: date, body: Reason) -> list[common.StepResult]:
        """Run a step for a day in each service that has it, whether or not it has already run."""

        async def run(service: str) -> common.StepResult | None:
            try:
                return await client.call(common.RUN_STEP.on(service).at(vpd, step, day), who=body.who, why=body.why)
            except NotFoundError:
                return None
            except RefusedError as error:
                raise HTTPException(error.status, error.detail) from None

        if step in scheduler.steps(vpd):
            return [await scheduler.run_manually(vpd, step, day, body.who, body.why)]
        by_service = await _call_all_services(vpd, run)
        results = [result for result in by_service.values() if result]
        if results:
            return results
        raise HTTPException(404, f"unknown step {step}. Run 'esrbridge admin nights show' to list the steps")


def make_person_router(
    config: BridgeConfig, reader: TrustReader, work: UnitOfWorkFactory, client: ServiceClient
) -> APIRouter:
    """Return the route that exports everything that the services store about one person."""
    router = APIRouter(tags=["subject access export"], dependencies=[Depends(reject_nul_characters)])

    @handle(router, contract.EXPORT_PERSON)
    async def export_person(vpd: Vpd, body: contract.ExportRequest) -> Response:
        """Export all data that the services store about one person, unmasked. The requester and reason are audited.

        It is a POST, so that the person never appears in a URL. Returns 503 if a service is unavailable, because an
        export must be complete.
        """
        trust = config.last_said_of(vpd) or require_trust(config, vpd)
        try:
            export = await build_export(client, reader, work.clock, vpd, body.person_id)
        except IncompleteExportError as error:
            raise HTTPException(503, str(error)) from None
        if not export.services:
            raise HTTPException(404, str(NoSuchPersonError("no data is stored about this person")))
        content = export.to_json()
        note_managers(content)
        return create_download(content, body.format, trust, create_environment())

    return router


async def _call_all_services(vpd: str, call: Callable[[str], Awaitable[Result]]) -> dict[str, Result]:
    results: dict[str, Result] = {}
    unavailable = []
    for service in SERVICES:
        try:
            results[service] = await call(service)
        except ServiceError:
            unavailable.append(service)
    if unavailable:
        raise HTTPException(503, f"no response from {', '.join(unavailable)} for trust {vpd}. Try again in a moment")
    return results
