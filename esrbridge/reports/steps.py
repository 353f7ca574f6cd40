"""Maps each kind of issue to the command that shows its details, so that reports can suggest it."""

import shlex
from collections.abc import Mapping
from typing import Final

from esrbridge.targets.address import is_url
from shared.attention.matters import What

SHOWN_BY: Final[Mapping[What, tuple[str, str]]] = {
    What.FILE_LATE: ("files alarms", "ingest"),
    What.FEED_SILENT: ("files alarms", "ingest"),
    What.FILE_HELD: ("files list", "ingest"),
    What.FILE_QUARANTINED: ("files list", "ingest"),
    What.FILE_STUCK: ("files list", "ingest"),
    What.FILE_LOST: ("files list", "ingest"),
    What.STEP_LATE: ("nights show", "ingest"),
    What.SUSPENSIONS: ("accounts held", "outbound"),
    What.MATCHES: ("accounts matches", "outbound"),
    What.COMPLETIONS: ("completions cases", "outbound"),
    What.ANSWERS_OVERDUE: ("completions files", "confirmations"),
    What.ANSWERS_ODD: ("completions unmatched", "confirmations"),
    What.DEAD_LETTERS: ("dead groups", "console"),
    What.REPLAYS: ("dead runs", "console"),
    What.DUPLICATES: ("people duplicates", "people"),
    What.FULL_FILE_NEEDED: ("files request", "ingest"),
    What.COMPLETIONS_PARKED: ("files list", "ingest"),
    What.NOTHING_MAPPED: ("mappings proposal", "competency"),
    What.MAPPING_DRAFT: ("mappings preview", "competency"),
    What.MISSING_IN_ESR: ("completions differences", "competency"),
    What.RESTRICTION: ("people restriction show", "people"),
}
"""The command and the service that handles it. The report itself shows other kinds of issue."""


def next_step(what: str, target: str, vpd: str) -> str:
    """Return the command to run next, or an empty string. An unknown service URL is a placeholder in capitals."""
    if what not in SHOWN_BY:
        return ""
    command, service = SHOWN_BY[What(what)]
    where = service.upper() if is_url(target) and service != "console" else shlex.quote(target)
    reason = " --why REASON" if what == What.FULL_FILE_NEEDED else ""
    return f"esrbridge {command} {where} --trust {vpd}{reason}"
