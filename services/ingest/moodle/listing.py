"""Asks Moodle which competencies the trust's framework has: they are what a mapping can name as a certification."""

from collections.abc import Mapping, Sequence
from functools import partial
from typing import Any, Final
from urllib.parse import urlsplit

import httpx2

from services.ingest.lms.certification_list import tell_changed
from shared.config import TrustConfig
from shared.config.secret_file import secret
from shared.db.unit import Work
from shared.errors import LmsUnavailableError
from shared.lms.throttle import Throttled
from shared.lms.web_services.client import MoodleCall
from shared.network.http_client import create_external_transport
from shared.transport.rounds import Done, Line, Pace, Rounds

JOB: Final = "moodle-competencies"
FOLDER: Final = "moodle"
EVERY: Final = 3600.0
_LIST: Final = "core_competency_list_competencies"


class CompetencyReader:
    """Asks the site of every trust that rates competencies. ``transport`` stands in for the network."""

    def __init__(
        self,
        work: Work,
        trusts: Sequence[TrustConfig],
        *,
        pace: Pace | None = None,
        transport: httpx2.AsyncBaseTransport | None = None,
    ) -> None:
        self._work = work
        visits = {}
        for trust in trusts:
            if trust.lms.learning_driver == "moodle-rest" and trust.lms.moodle.framework:
                line = Line(trust.vpd, FOLDER, urlsplit(trust.lms.url).hostname or "")
                visits[line] = partial(self._visit, trust, transport)
        self._rounds = Rounds(JOB, visits, pace or Pace(at_work=2), work.metrics)

    @property
    def waiting(self) -> Mapping[str, str]:
        """Code of the last failure of each trust whose site waits."""
        return self._rounds.waiting

    async def run(self) -> int:
        """Ask the sites that are due; return at least 1 while one is asked."""
        return await self._rounds.run()

    async def _visit(self, trust: TrustConfig, transport: httpx2.AsyncBaseTransport | None) -> Done:
        lms = trust.lms
        way = Throttled(transport or create_external_transport(), lms.calls_per_minute)
        call = MoodleCall(
            lms.url,
            secret(trust.vpd, lms.token_file),
            timeout=lms.timeout_seconds,
            variables=lms.moodle.variables,
            transport=way,
        )
        try:
            async with self._rounds.at_work:
                column = ("filters[0][column]", "competencyframeworkid")
                rows = await call.ask(_LIST, [column, ("filters[0][value]", str(lms.moodle.framework))])
        finally:
            await call.close()
        async with self._work.unit() as unit:
            listed = [one for one in _listed(rows) if one["idnumber"] != lms.moodle.evidence_competency]
            await tell_changed(unit, trust.vpd, listed)
        return Done(0, EVERY)


def _listed(rows: Any) -> list[dict[str, str]]:  # noqa: ANN401 - any JSON
    """Return competencies as certifications; how long they last, Moodle does not say."""
    try:
        named = {str(row["idnumber"]): str(row["shortname"]) for row in rows if row["idnumber"]}
    except (KeyError, TypeError) as error:
        raise LmsUnavailableError(f"Moodle sent competencies of another shape ({type(error).__name__})") from None
    unsaid = {"renewal": "", "active_period": "", "window_period": "", "minimum_active_period": ""}
    return [{"idnumber": idnumber, "name": name, **unsaid} for idnumber, name in sorted(named.items())]
