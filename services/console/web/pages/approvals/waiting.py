"""Collects everything that waits for a decision in a trust, from all services."""

import asyncio
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from services.console.web.context import PageRequest
from services.console.web.page_helpers import fetch_optional
from services.console.web.pages.accounts.questions import Question, fetch_questions
from services.console.web.pages.approvals.holds import fetch_hold
from shared.contracts.attention.issues import Issue, IssueKind
from shared.contracts.feeds import ingest
from shared.contracts.lms import approvals, plan
from shared.contracts.reporting import requirements
from shared.contracts.training import mappings, recalls

MAX_ROWS_SHOWN: Final = 20
MAX_HELD_FILES: Final = 1000
"""A trust normally has only a few."""

_OTHER_DECISIONS: Final = (IssueKind.DUPLICATES, IssueKind.DIFFERENCES, IssueKind.REPLAYS)
"""Each of these needs a page of its own to be understood."""


@dataclass(frozen=True, slots=True)
class Waiting:
    """What waits. The parts of the services in ``unavailable`` are missing."""

    holds: Sequence[approvals.HoldDetails]
    settled: Sequence[approvals.HoldDetails]
    stages: Sequence[approvals.Hold]
    plan: plan.PlanStatus | None
    questions: Sequence[Question]
    files: Sequence[ingest.FileDetail]
    mappings: mappings.Mappings | None
    requirements: requirements.RequirementVersions | None
    recalls: Sequence[recalls.Recall]
    others: Sequence[Issue]
    unavailable: Sequence[str]


async def collect_waiting(context: PageRequest) -> Waiting:
    """Return what waits, with the first rows of each list."""
    vpd = context.vpd
    listed, questions, files, mapped, required, report = await asyncio.gather(
        fetch_optional(context, approvals.LIST_HOLDS.at(vpd)),
        fetch_questions(context),
        _fetch_held_files(context),
        fetch_optional(context, mappings.GET_MAPPINGS.at(vpd)),
        fetch_optional(context, requirements.GET_REQUIREMENTS.at(vpd)),
        context.site.fetch_issues([context.trust]),
    )
    recalled = await fetch_optional(context, recalls.LIST_RECALLS.at(vpd))
    stages = [hold for hold in listed.holds if hold.kind == "go-live"] if listed else []
    names = [hold.id for hold in listed.holds if hold not in stages] if listed else []
    holds = await asyncio.gather(*(fetch_hold(context, name, MAX_ROWS_SHOWN) for name in names))
    is_planning = context.trust.is_planning
    status = await fetch_optional(context, plan.GET_PLAN_STATUS.at(vpd)) if is_planning else None
    answers = {
        "outbound": (listed, questions, *holds, *([status] if is_planning else [])),
        "ingest": (files,),
        "competency": (mapped, required, recalled),
    }
    return Waiting(
        holds=[hold for hold in holds if hold and hold.count and not hold.is_settled],
        settled=[hold for hold in holds if hold and hold.is_settled],
        stages=stages,
        plan=status,
        questions=questions or [],
        files=files or [],
        mappings=mapped if mapped and mapped.draft else None,
        requirements=required if required and required.draft else None,
        recalls=[recall for recall in recalled or () if recall.waiting],
        others=[issue for issue in report.of(vpd) if issue.what in _OTHER_DECISIONS],
        unavailable=sorted({*report.unread, *(name for name, parts in answers.items() if None in parts)}),
    )


async def _fetch_held_files(context: PageRequest) -> list[ingest.FileDetail] | None:
    """Return the held files that can be released. None if ``ingest`` is unavailable."""
    files = await fetch_optional(context, ingest.LIST_FILES.at(context.vpd), status="held", limit=MAX_HELD_FILES)
    if files is None:
        return None
    names = list(dict.fromkeys(file.name for file in files if file.status == "held"))
    arrivals = await asyncio.gather(*(fetch_optional(context, ingest.GET_FILE.at(context.vpd, name)) for name in names))
    return [file for arrival in arrivals for file in arrival or () if "release" in file.offers]
