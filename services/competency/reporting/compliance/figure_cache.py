"""Caches a trust's figures for as long as nothing that they are counted from has changed."""

from collections import OrderedDict
from collections.abc import Awaitable, Callable
from typing import Final

from services.competency.reporting.compliance.loading import build_requirements
from services.competency.reporting.compliance.store.individuals import load_row_versions
from services.competency.reporting.statistics.figures import Figures
from services.competency.reporting.statistics.scope import ComplianceScope
from shared.config.compliance import ComplianceSettings
from shared.db.engine import Connection

MAX_ENTRIES: Final = 4
"""An entry takes several megabytes for 20,000 people."""


class FigureCache:
    """Keeps the most recently used figures.

    The whole trust's figures serve every grouping and filter, so a drill-down does not count again.
    """

    def __init__(self) -> None:
        self._entries: OrderedDict[object, tuple[object, Figures]] = OrderedDict()

    async def get(
        self,
        connection: Connection,
        vpd: str,
        settings: ComplianceSettings,
        scope: ComplianceScope,
        count: Callable[[], Awaitable[Figures]],
    ) -> Figures:
        """Return figures that cover the scope. ``count`` counts the scope's."""
        key, is_whole = (vpd, scope.day), scope == ComplianceScope(scope.day)
        if not is_whole and key not in self._entries:
            return await count()
        # Read before counting: if the data changes meanwhile, this version never matches again.
        requirements = await build_requirements(connection, vpd, settings, scope.day, person_ids=())
        row_versions = await load_row_versions(connection, vpd)
        sources = (requirements.from_esr, requirements.definitions, requirements.lms, requirements.period_sources)
        version = (settings, sources, row_versions)
        if key in self._entries and self._entries[key][0] == version:
            self._entries.move_to_end(key)
            return self._entries[key][1]
        self._entries.pop(key, None)
        figures = await count()
        if is_whole:
            self._entries[key] = (version, figures)
            while len(self._entries) > MAX_ENTRIES:
                self._entries.popitem(last=False)
        return figures
