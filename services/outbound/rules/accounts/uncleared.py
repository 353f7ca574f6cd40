"""Finds the values that ESR has cleared but that stay in the LMS, because its channel ignores empty values."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping
from datetime import date
from typing import Any, Final, Literal

from services.outbound.model.drift import EditedValue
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


def compare_values(changes: Iterable[tuple[str, Values, Values]], day: date) -> dict[str, dict[str, Any]]:
    """Return by person ID the names that were ``cleared``, with the day, and those that were ``filled`` again."""
    found: defaultdict[str, dict[str, Any]] = defaultdict(lambda: {"cleared": {}, "filled": []})
    for person_id, before, after in changes:
        for name, value in after.items():
            if before and value and not before.get(name):
                found[person_id]["filled"].append(name)
            elif before.get(name) and not value:
                found[person_id]["cleared"][name] = day
    return found


def drop_uncleared(edits: Iterable[EditedValue], uncleared: Collection[str], job: str = "") -> tuple[EditedValue, ...]:
    """Return the edits to an account or one of its jobs, without the old values that are a task of their own."""
    remaining = []
    for edit in edits:
        if job:
            name = f"job {job} {edit.name.removesuffix('_job')}"
        else:
            name = "middle names" if edit.name == "middle_names" else f"field {edit.name}"
        if edit.written or name not in uncleared:
            remaining.append(edit)
    return tuple(remaining)
