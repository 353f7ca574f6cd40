"""The mappings between ESR's competences and the LMS's certifications."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import datetime
from functools import partial
from typing import TYPE_CHECKING, Final

from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.features.translation import build_handlers
from services.competency.training import issue_store
from services.competency.training.renewal.periods import uk_day
from shared.config import TrustConfig
from shared.config.mappings import mappings_from_config
from shared.contracts.attention.issues import Issue, IssueKind
from shared.platform.features.declaration import Feature, IssueCheck, IssueQuery
from shared.platform.service.component import BackgroundTask, Context, Parts
from shared.platform.task_causes import TaskQuery

if TYPE_CHECKING:
    from fastapi import APIRouter

    from shared.contracts.attention.tasks import TaskCause


def _build_parts(context: Context) -> Parts:
    from services.competency.training.mappings import publisher
    from services.competency.training.mappings.store import HAS_NEWLY_MAPPED

    publish = partial(publisher.publish_changes, context.work, context.config.get_framework)
    return Parts(jobs=(BackgroundTask("mapped", publish, seldom=True, when=HAS_NEWLY_MAPPED),))


def _list_configured(trusts: Sequence[TrustConfig], now: datetime) -> dict[str, object]:
    return {"configured": [trust.vpd for trust in trusts if trust.mappings]}


async def _check_active(connection: AsyncConnection, trusts: Sequence[TrustConfig], now: datetime) -> list[Issue]:
    from services.competency.training.mappings.active import count_settings_faults, load_active
    from services.competency.training.mappings.framework_checks import find_unknown_names

    by_vpd = {trust.vpd: trust for trust in trusts}
    issues = []
    for active in await load_active(connection, trusts):
        faults = count_settings_faults(active, mappings_from_config(by_vpd[active.vpd]))
        issues.append(Issue(active.vpd, IssueKind.SUBJECTS_DIFFER, len(active.list_unconfirmed())))
        issues.append(Issue(active.vpd, IssueKind.MAPPINGS_INVALID, faults))
        unknown = find_unknown_names(active.catalogue, uk_day(now))
        issues.append(Issue(active.vpd, IssueKind.NAME_UNKNOWN, len(unknown)))
    return issues


async def _find_doubtful_names(connection: AsyncConnection, trust: TrustConfig, now: datetime) -> list[TaskCause]:
    """Return the findings about the names in the active mappings, which quote those names."""
    from services.competency.training.mappings.active import load_active
    from services.competency.training.mappings.framework_checks import find_unknown_names
    from shared.contracts.attention.tasks import TaskCause, TaskItem

    causes = []
    for active in await load_active(connection, [trust]):
        by_kind = {
            IssueKind.SUBJECTS_DIFFER: active.list_unconfirmed(),
            IssueKind.NAME_UNKNOWN: find_unknown_names(active.catalogue, uk_day(now)),
        }
        for kind, findings in by_kind.items():
            items = [TaskItem(detail=finding.message) for finding in findings]
            if items:
                causes.append(TaskCause(what=kind, number=len(items), items=items))
    return causes


def _add_routes(router: APIRouter, context: Context) -> None:
    from services.competency.reporting.draft_holds import DraftKind, add_hold_routes
    from services.competency.training.decisions.api import add_draft_routes, add_mapping_routes
    from services.competency.training.mappings.preview import MappingPreviewer
    from shared.platform.service.peers import create_peer_client

    handlers = context.share(build_handlers)
    commands = handlers.mapping_commands
    previewer = MappingPreviewer(context.work, commands, handlers.deriver, context.share(create_peer_client))
    requirements = handlers.requirement_commands
    add_mapping_routes(router, context.reader, commands)
    add_draft_routes(router, commands, previewer)
    add_hold_routes(router, DraftKind(commands, previewer.preview), DraftKind(requirements, requirements.preview))


FEATURE: Final = Feature(
    build_parts=_build_parts,
    issues=(
        TaskQuery(IssueKind.MAPPING_DRAFT, issue_store.MAPPING_DRAFT),
        TaskQuery(IssueKind.MAPPING_REPLACED, issue_store.MAPPING_REPLACED),
        IssueQuery(IssueKind.NOTHING_MAPPED, issue_store.NOTHING_MAPPED, _list_configured),
        TaskQuery(IssueKind.CERTIFICATION_MISSING, issue_store.CERTIFICATION_MISSING),
        IssueCheck(_check_active),
    ),
    task_causes=(_find_doubtful_names,),
    add_routes=_add_routes,
)
