"""Stands in for ``outbound`` in the previews of a service that is tested alone."""

from shared import events
from shared.contracts.lms.effects import FoundEffects


class RecordingOutbound:
    """Keeps the events that it is asked about, and says that they do nothing."""

    def __init__(self):
        self.events = []

    async def call(self, operation, **fields):
        self.events += [events.decode(name, body.encode()) for name, body in fields["events"]]
        return FoundEffects(effects=[])
