"""Checks that sent training appears in ESR's full files, and uploaded training in the LMS."""

from collections.abc import Sequence
from datetime import datetime
from typing import Final

from services.competency.features.translation import build_handlers
from services.competency.schema import DIFFERENCES, UPLOADS
from services.competency.training import issue_store
from shared.config import TrustConfig
from shared.contracts.attention.issues import IssueKind
from shared.platform.features.declaration import Feature, IssueQuery
from shared.platform.service.component import BackgroundTask, Context, Parts
from shared.platform.subject_access import KEPT_WHILE_CURRENT, PersonalDataTable, by_person
from shared.platform.task_causes import TaskQuery


def _build_parts(context: Context) -> Parts:
    from services.competency.training.full_file_check import store as comparisons
    from services.competency.training.uploads import store as uploads

    competency = context.share(build_handlers)
    comparer = competency.comparer
    return Parts(
        jobs=(
            BackgroundTask("gates", comparer.open_barriers, when=comparer.barrier.has_closed),
            BackgroundTask("compare", comparer.run, when=comparisons.HAS_PENDING),
            BackgroundTask("uploads", competency.uploads.run, when=uploads.HAS_DUE),
        )
    )


def _name_warning(trusts: Sequence[TrustConfig], now: datetime) -> dict[str, object]:
    from services.competency.training.renewal.renewal_warnings import NOT_SHOWN_WARNING

    return {"not_shown": NOT_SHOWN_WARNING}


FEATURE: Final = Feature(
    build_parts=_build_parts,
    issues=(
        IssueQuery(IssueKind.MISSING_IN_ESR, issue_store.MISSING_IN_ESR),
        TaskQuery(IssueKind.MISSING_IN_LMS, issue_store.MISSING_IN_LMS, parameters=_name_warning),
    ),
    personal_data=(
        PersonalDataTable(
            DIFFERENCES, "differences found in ESR's last full file", KEPT_WHILE_CURRENT, by_person(DIFFERENCES)
        ),
        PersonalDataTable(
            UPLOADS,
            "uploaded certifications that have not yet appeared in the LMS",
            "until they appear in the LMS",
            by_person(UPLOADS),
        ),
    ),
)
