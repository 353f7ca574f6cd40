"""Counts the list of tasks for the metrics."""

from collections import Counter
from collections.abc import Sequence
from datetime import datetime

from sqlalchemy.ext.asyncio import AsyncConnection

from services.console.issues.acknowledgements import load_all
from services.console.tasks.rules import select_tasks
from shared.common.metrics.snapshot import ACKNOWLEDGED, TASKS, GaugeReading
from shared.config import TrustConfig
from shared.contracts.attention.declaration import Category
from shared.contracts.attention.issues import IssueKind
from shared.contracts.attention.tasks import OperatorTask

_Counts = Counter[tuple[str, ...]]


class TaskGauges:
    """Keeps the counts of the last reading of each trust's list, because reading it asks every service."""

    def __init__(self) -> None:
        self._open: dict[str, _Counts] = {}
        self._silenced: dict[str, _Counts] = {}

    def note(self, vpd: str, tasks: Sequence[OperatorTask]) -> None:
        """Take all of a trust's tasks."""
        open_tasks = select_tasks(tasks)
        self._open[vpd] = Counter((vpd, task.what, task.owner.value) for task in open_tasks)
        # An issue has its tasks' code, or none.
        open_kinds = {task.what for task in open_tasks}
        silenced = [task for task in tasks if task.what not in open_kinds and not _is_incident(task)]
        self._silenced[vpd] = Counter((vpd, task.what, code) for task in silenced for code in {"", task.code})

    async def read(self, connection: AsyncConnection, _: Sequence[TrustConfig], __: datetime) -> GaugeReading:
        """Return the open tasks, and what the alert rules are to leave out."""
        acknowledged: dict[tuple[str, ...], float] = {
            cause: item.number for cause, item in (await load_all(connection)).items()
        }
        silenced: _Counts = sum(self._silenced.values(), Counter())
        return {TASKS: sum(self._open.values(), Counter()), ACKNOWLEDGED: {**silenced, **acknowledged}}


def _is_incident(task: OperatorTask) -> bool:
    """A held file can be both, and only an acknowledgement silences an incident."""
    return IssueKind(task.what).get_category(task.code) is Category.INCIDENT
