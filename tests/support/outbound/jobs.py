"""Jobs, positions and organisations for outbound."""

from typing import Any

from shared import events
from shared.events import Job
from tests.service.outbound.bench import FEED, VPD

WITH_JOBS = {"jobs": True, "hierarchies": True}


def organisation(key: str, parent: str = "", revision: int = 1, **details: Any) -> events.HierarchyChanged:
    fields = {"name": f"Ward {key}"} | details
    return events.HierarchyChanged(
        vpd=VPD, cause=FEED, kind="organisation", key=key, revision=revision, parent=parent, **fields
    )


def position(key: str) -> events.HierarchyChanged:
    return events.HierarchyChanged(
        vpd=VPD, cause=FEED, kind="position", key=key, revision=1, name=f"{key}|Porter|Estates|Porter"
    )


def job(key: str, manager: str = "", manager_job: str = "", **details: Any) -> Job:
    return Job(
        assignment_id=key, primary=True, position_id="P1", position_name="P1|Porter|Estates|Porter",
        organisation_id="O1", start="2020-01-06", manager_person_id=manager, manager_assignment_id=manager_job,
        **details,
    )  # fmt: skip
