"""Stores what ``competency`` and ``outbound`` publish for this service."""

from collections.abc import Sequence
from typing import Final

from services.ingest.lms.read_requests import LINKS_DELAY, request_read
from services.ingest.lms.reader_store import save_mapped
from services.ingest.lms.readers import FeedPoller
from services.ingest.progress.cut_off import save_cut_off
from shared import events
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.messaging.message import Message

QUEUE: Final = "ingest.events"


async def on_events(
    work: UnitOfWorkFactory, messages: Sequence[Message], *, is_embedded: bool, pollers: Sequence[FeedPoller] = ()
) -> None:
    """Store each trust's cut-off, mapped certifications and requests to read its LMS.

    A folder's run reads only when it has nothing else to do, so it needs no delay.
    """
    received = [events.decode(message.type, message.body) for message in messages if message.type in events.TYPES]
    for event in received:
        async with work.engine.begin() as connection:
            if isinstance(event, events.CutOffSet):
                await save_cut_off(connection, event)
            elif isinstance(event, events.CertificationsMapped):
                await save_mapped(connection, event)
            elif isinstance(event, events.LinksChanged):
                await request_read(connection, event.vpd, None if is_embedded else LINKS_DELAY)
            elif isinstance(event, events.AssignmentsRequested):
                await request_read(connection, event.vpd)
        if isinstance(event, events.CertificationsMapped):
            for poller in pollers:
                poller.show_mappings_soon(event.vpd)
