"""Finds the managers that cannot be written, because Totara refuses a job that would report to itself. No I/O."""

from collections import defaultdict
from collections.abc import Mapping

from services.outbound.model.jobs import ManagerObstacle, ReportingLines
from shared.common.circles import find_circles


def find_obstacles(new_managers: Mapping[str, str], lines: ReportingLines) -> dict[str, ManagerObstacle]:
    """Return what keeps some of these jobs from reporting to their new manager's job, all by idnumber.

    When two people change places, ESR has no circle, but the LMS would until the other's job has changed. An LMS may
    apply a batch in any order or in part, so a job counts with both its old and its new manager.
    """
    circles = {key: circle for circle in find_circles(lines.desired) for key in circle}
    possible: dict[str, set[str]] = defaultdict(set, {key: {manager} for key, manager in lines.written.items()})
    obstacles = {}
    for key, manager in sorted(new_managers.items()):
        if key in circles:
            obstacles[key] = ManagerObstacle(circles[key], is_in_esr=True)
            continue
        above = _list_above(manager, possible)
        if key in above:
            obstacles[key] = ManagerObstacle(frozenset(above), is_in_esr=False)
        else:
            possible[key].add(manager)
    return obstacles


def _list_above(start: str, managers: Mapping[str, set[str]]) -> set[str]:
    found = {start}
    pending = [start]
    while pending:
        further = managers.get(pending.pop(), set()) - found
        found |= further
        pending += further
    return found
