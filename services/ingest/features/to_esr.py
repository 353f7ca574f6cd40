"""Confirms to ESR what was loaded, and asks it for full files."""

from typing import Final

from services.ingest import backlogs, issue_store
from services.ingest.features.resources import build_archive, load_usable_profiles
from services.ingest.to_esr import full_file_requests
from shared.common.json_types import Json
from shared.contracts.attention.issues import IssueKind
from shared.platform.features.declaration import Feature, IssueQuery, StatusPart, StatusRequest
from shared.platform.progress.model import Direction
from shared.platform.service.component import BackgroundTask, Context, Parts, Phase

DOWNSTREAM_GRACE_SECONDS: Final = 30.0
"""Time for other services to consume a completed file's events, unless there is a large backlog."""


def build_requester(context: Context) -> full_file_requests.FullFileRequester:
    """Build what asks ESR for a full file."""
    return full_file_requests.FullFileRequester(context.work, context.share(load_usable_profiles), context.files)


def _build_parts(context: Context) -> Parts:
    from services.ingest.to_esr.confirmation_writer import ConfirmationWriter
    from services.ingest.to_esr.store import HAS_UNCONFIRMED

    grace_seconds = 0.0 if context.embedded else DOWNSTREAM_GRACE_SECONDS  # a folder's run ends as soon as it is idle
    profiles = context.share(load_usable_profiles)
    writer = ConfirmationWriter(context.work, profiles, context.files, context.share(build_archive).path, grace_seconds)
    requests = context.share(build_requester)
    return Parts(
        jobs=(
            BackgroundTask(
                "answers",
                writer.run,
                lambda: writer.waiting,
                direction=Direction.TO_ESR,
                prompt=True,
                phase=Phase.DEADLINES,  # a parked line counts as failed, but its person may be on the way
                when=HAS_UNCONFIRMED,
            ),
            BackgroundTask(
                "requests",
                requests.deliver,
                lambda: requests.waiting,
                direction=Direction.TO_ESR,
                when=full_file_requests.HAS_UNDELIVERED,
            ),
        )
    )


async def _list_requests(request: StatusRequest) -> Json:
    return {"requests": await full_file_requests.list_requests(request.connection, request.vpd)}


FEATURE: Final = Feature(
    build_parts=_build_parts,
    issues=(IssueQuery(IssueKind.FULL_FILE_NEEDED, issue_store.FULL_FILE_NEEDED, issue_store.collect_unrelated_kinds),),
    backlogs=(backlogs.UNSENT_FILES,),
    status=(StatusPart(_list_requests, full_file_requests.HAS_REQUESTS, {"requests": []}),),
)
