"""The file of one person: all that is held of them, of a one-shot folder or by a running ``console``."""

import json
from typing import Any, Final, Literal

from esrbridge.tables import Tables
from esrbridge.targets.target import Target
from services.competency import person_file as competency
from services.confirmations import person_file as confirmations
from services.console.person_file import handed_out, rows_of
from services.ingest import person_file as ingest
from services.outbound import person_file as outbound
from services.people import person_file as people
from shared.errors import ConfigurationError
from shared.person_file import sections
from shared.spreadsheets import write_csv

HELD: Final = {
    "people": people.HELD,
    "competency": competency.HELD,
    "outbound": outbound.HELD,
    "confirmations": confirmations.HELD,
    "ingest": ingest.HELD,
}


class PersonFile(Target):
    """One person's file, put together by ``console``."""

    service = "console"

    async def told(self, person_id: str, why: str, form: Literal["json", "csv"]) -> str:
        """Return the file as text; who asks and why is written down."""
        if not why.strip():
            raise ConfigurationError("--why needs a reason")
        said = await self._whole(person_id, why)
        if not said["services"]:
            raise ConfigurationError("nothing is held of a person with that ID")
        return json.dumps(said, indent=2) if form == "json" else _table(said)

    async def _whole(self, person_id: str, why: str) -> Any:  # noqa: ANN401 - JSON
        if self.remote:
            return await self.ask("POST", "/people/file", json={"who": self.who, "why": why, "person_id": person_id})

        async def look(tables: Tables, vpd: str) -> dict[str, Any]:
            async def ask(service: str) -> list[dict[str, Any]]:
                async with tables.readers[service].trust(vpd) as connection:
                    return await sections(connection, vpd, person_id, HELD[service])

            reader = tables.readers[self.service]
            return await handed_out(tables.work(self.service), reader, ask, vpd, person_id, self.who, why)

        return await self.look("", look)


def _table(said: dict[str, Any]) -> str:
    return write_csv([("service", "part", "row", "name", "value"), *rows_of(said)])
