"""Records each process's release in its database sessions' names, and follows those of the other processes.

A session ends with its process, so nothing has to be renewed or cleared. Releases before 0.3 name only the service.
"""

import re
import time
from collections.abc import Iterable
from typing import Any, Final

from sqlalchemy.event import listen
from sqlalchemy.ext.asyncio import AsyncEngine

from shared.common.upgrade import NO_UPGRADE, RELEASE, UNRECORDED, Upgrade, is_earlier
from shared.db.releases import SERVICES

_SESSION_NAME: Final = re.compile(rf"esrbridge-({'|'.join(SERVICES)})(?: (\d+(?:\.\d+)*))?")

SELECT_SESSION_NAMES: Final = (
    "SELECT DISTINCT application_name FROM pg_stat_activity WHERE datname = current_database() "
    "AND starts_with(application_name, 'esrbridge-') "
    "AND (state = 'idle' AND state_change < now() - interval '5 minutes') IS NOT TRUE"
)
"""The sessions of a lost machine stay open for hours, so silent ones do not count.

PostgreSQL shows the state only to the same role. That is enough for a service to take over from its own predecessor.
"""


def record_release(engine: AsyncEngine) -> None:
    """Add this release to the name of every session that a service's engine opens."""

    def rename(_dialect: object, _record: object, _arguments: object, options: dict[str, Any]) -> None:
        settings = options["server_settings"]
        name = settings["application_name"].partition(" ")[0]
        options["server_settings"] = settings | {"application_name": f"{name} {RELEASE}"}

    listen(engine.sync_engine, "do_connect", rename)


class UpgradeTracker:
    """Works out the state of an upgrade from successive lists of session names."""

    def __init__(self, grace_seconds: float) -> None:
        """A process counts until it has had no session for ``grace_seconds``, because it may be reconnecting."""
        self.upgrade = NO_UPGRADE
        self._grace_seconds = grace_seconds
        self._missing_since: dict[str, float] = {}

    def observe(self, session_names: Iterable[str], *, has_stored_settings: bool) -> None:
        """Update ``upgrade``. Every release from 0.2 on stores its settings before it starts work."""
        now, older = time.monotonic(), dict[str, str]()
        for match in filter(None, map(_SESSION_NAME.fullmatch, session_names)):
            service, release = match[1], match[2] or UNRECORDED
            if is_earlier(release, older.get(service, RELEASE)):
                older[service] = release
        missing = self.upgrade.older.keys() - older.keys()
        self._missing_since = {service: self._missing_since.get(service, now) for service in missing}
        for service, since in self._missing_since.items():
            if now - since < self._grace_seconds:
                older[service] = self.upgrade.older[service]
        noticed_at = self.upgrade.noticed_at if self.upgrade.is_unfinished else now
        self.upgrade = Upgrade(older, not has_stored_settings, noticed_at) if older else NO_UPGRADE
