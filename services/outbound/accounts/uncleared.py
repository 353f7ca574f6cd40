"""Records the values that ESR has cleared but that stay in the LMS, because its channel ignores empty values."""

from collections.abc import Mapping, Sequence
from datetime import date
from typing import Final, Literal

import msgspec
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.lms.writer_port import Account, JobAssignment, MayIgnoreEmptyValues

Values = Mapping[str, str]
"""Values that can be empty, by a name that tells an administrator where to find them."""

_JOB_FIELDS: Final = ("start", "end", "organisation", "position", "manager")


def keeps_old_values(driver: object, part: Literal["accounts", "jobs"]) -> bool:
    """Whether the LMS keeps its old value when this driver sends an empty one."""
    return isinstance(driver, MayIgnoreEmptyValues) and driver.ignores_empty_values(part)


def list_account_values(account: Account | None) -> Values:
    """Return an account's optional values."""
    if account is None:
        return {}
    return {"middle names": account.middle_names} | {f"field {field.name}": field.value for field in account.fields}


def list_job_values(job: JobAssignment | None) -> Values:
    """Return a job assignment's optional values."""
    return {f"job {job.idnumber} {name}": getattr(job, name) for name in _JOB_FIELDS} if job else {}


async def record_changes(
    connection: AsyncConnection, vpd: str, day: date, changes: Sequence[tuple[str, Values, Values]]
) -> None:
    """Record accepted changes: a person ID, and the values before and after. Those set again are dropped."""
    cleared: dict[str, dict[str, date]] = {}
    filled: dict[str, list[str]] = {}
    for person_id, before, after in changes:
        for name, value in after.items():
            if before and bool(value) != bool(before.get(name)):
                cleared.setdefault(person_id, {}).update({} if value else {name: day})
                filled.setdefault(person_id, []).extend([name] if value else [])
    if people := sorted(cleared):
        params = {
            "person_id": people,
            "cleared": [msgspec.json.encode(cleared[person_id]).decode() for person_id in people],
            "filled": [msgspec.json.encode(filled[person_id]).decode() for person_id in people],
        }
        await connection.execute(_SAVE, params | {"vpd": vpd})


_SAVE: Final = text("""
UPDATE outbound.accounts a
SET uncleared = (a.uncleared - ARRAY(SELECT jsonb_array_elements_text(CAST(t.filled AS jsonb))))
    || CAST(t.cleared AS jsonb)
FROM unnest(CAST(:person_id AS text[]), CAST(:cleared AS text[]), CAST(:filled AS text[]))
    AS t(person_id, cleared, filled)
WHERE (a.vpd, a.person_id) = (:vpd, t.person_id)
""")
