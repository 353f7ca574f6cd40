"""Calling the completions API of a running ingest service."""

from collections.abc import AsyncIterator, Iterable, Mapping
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

from sqlalchemy import insert
from sqlalchemy.ext.asyncio import AsyncConnection

from esrbridge.embedded import as_role
from services.competency.training.store import people as competency
from tests.service.harness import RunningService
from tests.support.tables import engine_of

MAPPED = {"mappings": [{"competence_id": "3100001", "certification": "FIRE"}]}
FIRE = {"competence_id": "3100001", "competence_name": "NHS|CSTF|Fire Safety - 2 Years|", "date_from": "2020-01-01"}


async def post(running: RunningService, vpd: str, *items: object, status: int = 202) -> dict[str, Any]:
    response = await running.client.post(f"/v1/trusts/{vpd}/completions", json={"completions": items})
    assert response.status_code == status, response.text
    result: dict[str, Any] = response.json()
    return result


async def get(running: RunningService, path: str, status: int = 200) -> Any:
    response = await running.client.get(path)
    assert response.status_code == status, response.text
    return response.json()


async def wait_for_outcomes(running: RunningService, url: str) -> dict[str, Any]:
    """Poll a receipt until every completion has an outcome."""
    result: dict[str, Any] = await running.wait_for_json(url, lambda body: bool(body["adds_up"]))
    return result


def archived_names(folder: Path, vpd: str = "*") -> list[str]:
    return sorted(path.name for path in (folder / "archive").glob(f"{vpd}/*") if path.is_file())


@asynccontextmanager
async def begin_as(database: str, passwords: Mapping[str, str], service: str) -> AsyncIterator[AsyncConnection]:
    """Open a transaction with the service's own login."""
    async with engine_of(as_role(database, service, passwords[service])) as engine, engine.begin() as connection:
        yield connection


async def add_known_people(connection: AsyncConnection, vpds: Iterable[str]) -> None:
    """Tell competency about fire safety, and about the people of items 1 to 3."""
    definition = {"entity": "competence", "key": "3100001", "slice": "", "owner": "", "data": FIRE}
    source = {"file": "CS.DAT", "file_no": 1, "line": 2}
    for vpd in vpds:
        await connection.execute(insert(competency.FACTS).values(vpd=vpd, **definition, **source))
        known = [{"vpd": vpd, "person_id": f"900000{n}", "state": "employee", "revision": 1} for n in (1, 2, 3)]
        await connection.execute(insert(competency.PEOPLE), known)
