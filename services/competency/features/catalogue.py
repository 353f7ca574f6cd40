"""The changes of the LMS's catalogue that concern ESR's subjects."""

from __future__ import annotations

from datetime import datetime
from typing import TYPE_CHECKING, Final

from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.features.translation import build_handlers
from services.competency.training import issue_store
from services.competency.training.mappings.catalogue_changes.store import build_due_query
from services.competency.training.renewal.periods import uk_day
from shared.config import TrustConfig
from shared.config.mappings import mappings_from_config
from shared.contracts.attention.issues import IssueKind
from shared.platform.features.declaration import Feature, IssueQuery
from shared.platform.service.component import BackgroundTask, Context, Parts, Phase

if TYPE_CHECKING:
    from shared.contracts.attention.tasks import TaskCause


def _build_parts(context: Context) -> Parts:
    handlers = context.share(build_handlers)
    if not handlers.deriver.vpds:
        return Parts()
    is_due = f"EXISTS ({build_due_query(handlers.deriver.vpds)})"
    check = handlers.mapping_commands.check_catalogues
    return Parts(jobs=(BackgroundTask("catalogue", check, seldom=True, phase=Phase.ANNOUNCE, when=is_due),))


async def _find_changes(connection: AsyncConnection, trust: TrustConfig, now: datetime) -> list[TaskCause]:
    from services.competency.training.mappings.catalogue_changes.views import load_open_changes
    from services.competency.training.store.definitions import load_catalogue
    from services.competency.training.store.mapping_versions import load_mappings
    from services.competency.versioning.store import MAPPINGS

    active = await MAPPINGS.get_active(connection, trust.vpd)
    mappings = await load_mappings(connection, trust.vpd, active.version, lambda: mappings_from_config(trust))
    catalogue = await load_catalogue(connection, trust.vpd, mappings, trust.base_framework)
    changes = await load_open_changes(connection, trust.vpd, catalogue, uk_day(now))
    return changes.list_tasks()


FEATURE: Final = Feature(
    build_parts=_build_parts,
    issues=(IssueQuery(IssueKind.CATALOGUE_CHANGED, issue_store.CATALOGUE_CHANGED),),
    task_causes=(_find_changes,),
)
