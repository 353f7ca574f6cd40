"""Names of the files that the bridge builds from HTTP requests and from its LMS readers."""

import re
from typing import Final

from services.ingest.domain import HTTP_BATCH_PREFIX
from shared.lms.product import FeedContent
from shared.lms.registry import list_feeds

FEED_PREFIXES: Final = tuple(feed.file_prefix for feed in list_feeds() if feed.file_prefix)

OWN_PREFIXES: Final = (
    HTTP_BATCH_PREFIX,
    *(prefix for prefix in FEED_PREFIXES if not prefix.startswith(HTTP_BATCH_PREFIX)),
)
"""The name prefixes of all files that the bridge generates."""

FULL: Final = "full-"
HISTORY: Final = "history-"


def _match_prefixes(reads: FeedContent, *others: str) -> str:
    prefixes = [*others, *(feed.file_prefix for feed in list_feeds() if reads in feed.reads)]
    return f"(?:{'|'.join(map(re.escape, prefixes))})"


COMPLETIONS_NAME: Final = re.compile(
    rf"{_match_prefixes(FeedContent.COMPLETIONS, HTTP_BATCH_PREFIX)}[0-9a-f]{{32}}\.csv"
)
"""Matches generated completion files, which use the bridge's native format regardless of the trust's LMS."""

STATUSES_NAME: Final = re.compile(
    rf"(?:{_match_prefixes(FeedContent.STATUSES)}|{_match_prefixes(FeedContent.COMPLETIONS)}(?={HISTORY}))"
    rf"({FULL}|{HISTORY}|)[0-9a-f]{{32}}\.csv"
)
"""Matches certification status files, which hold a full snapshot, history or changes.

A feed of completions writes its corrections as history.
"""
