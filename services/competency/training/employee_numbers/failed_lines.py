"""Recognises the correction of a failed line that names its person by employee number."""

from datetime import date

from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.training.employee_numbers.store import find_holders
from services.competency.training.store.failed_lines import is_superseded
from shared.common.number_references import PREFIX
from shared.contracts.feeds.failed_lines import FailedLine


async def is_superseded_for_holder(connection: AsyncConnection, vpd: str, line: FailedLine, today: date) -> bool:
    """Return whether a later file has the same record as a failed line, which may name its person by number."""
    reference = (vpd, line.key.removeprefix(f"{vpd}-"))
    if reference[1].startswith(PREFIX) and (holder := (await find_holders(connection, {reference})).get(reference)):
        line = line.model_copy(update={"key": f"{vpd}-{holder}"})
    return await is_superseded(connection, vpd, line, today)
