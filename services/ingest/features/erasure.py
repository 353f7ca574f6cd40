"""Keeps the record of erasures, which outlasts a restore of the database."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Final

from services.ingest import issue_store
from services.ingest.features.resources import build_reingester
from shared.contracts.attention.issues import IssueKind
from shared.platform.features.declaration import Erasure, Feature, IssueQuery
from shared.platform.service.component import BackgroundTask, Context, Parts

if TYPE_CHECKING:
    from services.ingest import erasure_record


def _build_recorder(context: Context) -> erasure_record.ErasureRecorder:
    from services.ingest import erasure_record

    vpds = [trust.vpd for trust in context.config.trusts]
    return erasure_record.ErasureRecorder(context.work, vpds, (context.archive, context.files))


def _build_parts(context: Context) -> Parts:
    from services.ingest import erasure_record

    recorder = context.share(_build_recorder)
    record = context.share(build_reingester).precede(recorder.run)
    task = BackgroundTask(
        erasure_record.JOB, record, lambda: recorder.waiting, seldom=True, when=recorder.get_condition
    )
    return Parts(jobs=(task,))


def _build_erasure(context: Context) -> Erasure:
    from services.ingest import erasure

    return Erasure(context.share(_build_recorder).erase_people, partial(erasure.inspect, context.config, context.files))


FEATURE: Final = Feature(
    build_parts=_build_parts,
    issues=(IssueQuery(IssueKind.FULL_FILE_NEEDED, issue_store.RETURNED_AFTER_ERASURE),),
    build_erasure=_build_erasure,
)
