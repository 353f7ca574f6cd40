"""The places where work waits in ``outbound``."""

from datetime import timedelta
from typing import Final

from services.outbound.store.conditions import ACCOUNT_BARRIER, IS_TRAINING_HELD, build_stage_condition
from services.outbound.store.reports.report_store import MAX_COUNTED
from shared.contracts.attention.issues import IssueKind
from shared.platform.progress.model import Backlog, Direction

MAX_PENDING_TIME: Final = timedelta(days=1)
"""A first load, or an import that the LMS runs once a night, may take this long."""

_IS_PLANNING: Final = "a.vpd = ANY(CAST(:planning AS text[]))"

# Work that is neither an account nor training, such as a job or a check, counts as one item.
_PENDING: Final = f"""
SELECT site.vpd, count(*) AS number, site.pending_since AS since, NULL AS latest
FROM outbound.sites site LEFT JOIN LATERAL (
    SELECT a.seen IS NULL AS lacks_account FROM outbound.accounts a
    WHERE a.vpd = site.vpd AND (a.dirty OR a.look_on <= :day)
        AND (a.seen IS NOT NULL OR (a.closes_on <= :day) IS NOT TRUE)
        AND {ACCOUNT_BARRIER} AND {build_stage_condition("accounts", "a", _IS_PLANNING)}
    UNION ALL SELECT false FROM outbound.deliveries d JOIN outbound.accounts a USING (vpd, person_id)
    WHERE d.vpd = site.vpd AND d.state IN ('wanted', 'withdrawing') AND a.seen IS NOT NULL AND NOT {IS_TRAINING_HELD}
        AND {build_stage_condition("training", "a", _IS_PLANNING)} LIMIT {MAX_COUNTED}
) pending ON true WHERE site.pending_since IS NOT NULL
"""
_MISSING_ACCOUNTS: Final = f"{_PENDING} AND lacks_account GROUP BY site.vpd"
_OTHER_CHANGES: Final = f"{_PENDING} AND lacks_account IS NOT TRUE GROUP BY site.vpd"

_UNSENT: Final = """
SELECT vpd, count(*) AS number, min(current_run) AT TIME ZONE 'Europe/London' AS since,
    max(current_run) AT TIME ZONE 'Europe/London' AS latest
FROM outbound.outfiles WHERE NOT announced GROUP BY vpd
"""

_TO_LMS: Final = (Direction.TO_LMS,)

MISSING_ACCOUNTS: Final = Backlog(
    "outbound", "accounts", _TO_LMS, _MISSING_ACCOUNTS, MAX_PENDING_TIME, IssueKind.ACCOUNTS_MISSING
)
OTHER_CHANGES: Final = Backlog(
    "outbound", "changes", _TO_LMS, _OTHER_CHANGES, MAX_PENDING_TIME, IssueKind.CHANGES_OVERDUE
)
UNSENT_FILES: Final = Backlog("outbound", "files-not-sent", (Direction.TO_ESR,), _UNSENT)
