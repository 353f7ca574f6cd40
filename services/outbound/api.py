"""API of ``outbound``: what is desired and accepted, completion files on demand, and decisions on completions."""

from typing import Annotated

from fastapi import APIRouter, HTTPException, Path, Query

from services.outbound import store
from services.outbound.towards_esr import desk
from services.outbound.towards_esr.completions import CompletionFiles
from services.outbound.towards_esr.decisions import CompletionDecision, FileOrder, Id, LastFile, decide_on
from services.outbound.towards_esr.desk import CompletionDesk
from shared.config import BridgeConfig
from shared.db.engine import Reader
from shared.db.unit import Work
from shared.errors import DecisionError
from shared.json_types import Json

Vpd = Annotated[str, Path(pattern=r"^[0-9]{3,4}$")]


def make_router(reader: Reader, config: BridgeConfig, completions: CompletionFiles, work: Work) -> APIRouter:
    """Return the routes."""
    router = APIRouter(prefix="/v1/trusts/{vpd}", tags=["outbound"])

    @router.get("/outbound/summary")
    async def summary(vpd: Vpd) -> dict[str, dict[str, int]]:
        """How many accounts, certifications, evidence items and completions are in which state."""
        async with reader.trust(vpd) as connection:
            return await store.counts(connection, vpd)

    @router.post("/completion-files", status_code=201)
    async def write_now(vpd: Vpd, order: FileOrder | None = None) -> dict[str, int]:
        """Write and deliver a completion file now, or what the cut-off of a day missed; nothing when nothing waits."""
        if config.trust(vpd) is None:
            raise HTTPException(404, "this bridge does not serve that trust")
        day = int(order.day.strftime("%Y%m%d")) if order and order.day else 0
        try:
            written = await (completions.night(vpd, day) if day else completions.write(vpd))
        except DecisionError as error:
            raise HTTPException(409, error.sentence) from error
        await completions.deliver()
        if order:
            await CompletionDesk(work, order.who).wrote(vpd, order.why, day, written)
        return {"completions": written}

    @router.get("/completion-cases")
    async def cases(
        vpd: Vpd, person_id: Id = "", key: Id = "", limit: Annotated[int, Query(ge=1, le=desk.LISTED)] = 100
    ) -> list[Json]:
        """Completions that wait for an operator, in order of person and key; give the last one for the next page."""
        async with reader.trust(vpd) as connection:
            return await desk.open_cases(connection, vpd, person_id=person_id, key=key, limit=limit)

    _add_decisions(router, completions, work)
    return router


def _add_decisions(router: APIRouter, completions: CompletionFiles, work: Work) -> None:
    @router.post("/completion-numbers")
    async def go_on_after(vpd: Vpd, said: LastFile) -> Json:
        """Go on after the file that ESR had last: numbers can be raised, and never go back (409)."""
        try:
            return await completions.numbers.go_on_after(vpd, said.last_file, said.until, said.who, said.why)
        except DecisionError as error:
            raise HTTPException(409, error.sentence) from error

    @router.post("/completion-decisions")
    async def decide(vpd: Vpd, said: CompletionDecision) -> Json:
        """Send again, withdraw or give up; it takes effect with the next file. 409 when it cannot be decided so."""
        try:
            return await decide_on(CompletionDesk(work, said.who), vpd, said)
        except DecisionError as error:
            raise HTTPException(409, error.sentence) from error
