"""The tables of account matching."""

from typing import Final

from sqlalchemy import BigInteger, Column, DateTime, Index, Table, Text, text
from sqlalchemy.dialects.postgresql import ARRAY, JSONB

from services.outbound.schema import METADATA

IS_QUESTION: Final = "(state = 'asked' OR state = 'linked' AND reason = 'doubtful-link')"

MATCHES: Final = Table(
    "matches",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("person_id", Text, primary_key=True),
    Column("revision", BigInteger, nullable=False),
    Column("state", Text, nullable=False, comment="asked, linked, new, returning"),
    Column("reason", Text, nullable=False),
    Column("candidates", JSONB, nullable=False, comment="accounts as the LMS held them when it was asked"),
    Column("lms_id", Text, nullable=False, server_default="", comment="the account that is linked"),
    Column("idnumber_before", Text, nullable=False, server_default="", comment="what it was called, to undo a link"),
    Column("excluded", ARRAY(Text), nullable=False, server_default="{}", comment="accounts said not to be theirs"),
    Column("changed_at", DateTime(timezone=True), nullable=False),
    Column("next_lms_id", Text, nullable=False, server_default="", comment="to link after an unlink"),
    Column("evidence", JSONB, nullable=False, server_default="{}", comment="by candidate"),
    Index("matches_asked", "vpd", postgresql_where=text("state = 'asked'")),
    Index("matches_doubtful", "vpd", postgresql_where=text("reason = 'doubtful-link'")),
    Index("matches_linked", "vpd", "lms_id", unique=True, postgresql_where=text("lms_id <> ''")),
)
"""One more state, ``chosen``, comes before ``linked``: the link is decided, but the LMS has not confirmed it."""

UNMATCHED_ACCOUNTS: Final = Table(
    "unmatched_accounts",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("lms_id", Text, primary_key=True),
    Column("account", JSONB, nullable=False, comment="as last listed, without profile fields"),
    Column("person_id", Text, nullable=False, comment="a leaver whose account it may be, or empty"),
)
