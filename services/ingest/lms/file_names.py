"""Names of the files that the bridge builds from HTTP requests and from its LMS readers."""

import re
from typing import Final

from services.ingest.domain import BY_REQUEST
from shared.lms.product import Reads
from shared.lms.registry import list_feeds

FEED_PREFIXES: Final = tuple(feed.file_prefix for feed in list_feeds() if feed.file_prefix)

OWN_PREFIXES: Final = (BY_REQUEST, *(prefix for prefix in FEED_PREFIXES if not prefix.startswith(BY_REQUEST)))
"""Every such file starts with one of these."""

FULL: Final = "full-"
HISTORY: Final = "history-"


def _match_prefixes(reads: Reads, *others: str) -> str:
    prefixes = [*others, *(feed.file_prefix for feed in list_feeds() if reads in feed.reads)]
    return f"(?:{'|'.join(map(re.escape, prefixes))})"


COMPLETIONS_NAME: Final = re.compile(rf"{_match_prefixes(Reads.COMPLETIONS, BY_REQUEST)}[0-9a-f]{{32}}\.csv")
"""Completions. They are always in the bridge's own format, whatever the trust's LMS exports."""

STATUSES_NAME: Final = re.compile(rf"{_match_prefixes(Reads.STATUSES)}({FULL}|{HISTORY}|)[0-9a-f]{{32}}\.csv")
"""Certification statuses: all of them, earlier completions, or changes."""
