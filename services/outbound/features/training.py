"""ESR's training on its way into the LMS."""

from functools import partial
from typing import Final

from services.outbound.store import schema
from services.outbound.store.personal_data import declare_by_person
from services.outbound.store.reports import cause_store
from shared.platform.features.declaration import Feature
from shared.platform.service.component import BackgroundTask, Context, Parts, Phase
from shared.platform.subject_access import KEPT_WHILE_CURRENT


def _build_parts(context: Context) -> Parts:
    from services.outbound.sync.history_reread import HistoryRereader

    if not context.embedded:
        return Parts()
    rereader = HistoryRereader(context.work, partial(_make_feeds_due, context))
    task = BackgroundTask("reread-feeds", rereader.run, phase=Phase.REREAD, gives_way=True, when=rereader.get_condition)
    return Parts(jobs=(task,))


def _make_feeds_due(context: Context) -> None:
    for component in context.components.values():
        for reset in component.feed_resets:
            reset()


FEATURE: Final = Feature(
    build_parts=_build_parts,
    issues=(cause_store.TRAINING,),
    personal_data=(
        declare_by_person(schema.DELIVERIES, "training sent to the LMS", KEPT_WHILE_CURRENT),
        declare_by_person(
            schema.TRAINING_HISTORY,
            "training completed in the LMS, and work there that may have been a renewal",
            KEPT_WHILE_CURRENT,
        ),
    ),
)
