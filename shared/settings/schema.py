"""The configuration tables, shared by all services. The first to see a change writes it."""

from typing import Final

from sqlalchemy import BigInteger, Column, DateTime, Identity, Index, MetaData, Table, Text
from sqlalchemy.dialects.postgresql import JSONB

SCHEMA: Final = "settings"
METADATA: Final = MetaData(schema=SCHEMA)

REVISIONS: Final = Table(
    "revisions",
    METADATA,
    Column("revision", BigInteger, Identity(always=True), primary_key=True),
    Column("part", Text, nullable=False, comment="a trust's VPD, or console"),
    Column("said", JSONB, comment="the settings with their profiles; none: the trust has left"),
    Column("starts_at", DateTime(timezone=True), nullable=False, comment="in force from then on, everywhere"),
    Index("revisions_by_part", "part", "revision"),
    Index("revisions_by_start", "starts_at", "revision"),
)
"""The history of active configurations. Append-only."""

FAULTS: Final = Table(
    "faults",
    METADATA,
    Column("part", Text, primary_key=True),
    Column("faults", JSONB, nullable=False, comment="what is wrong with what the files say now"),
    Column("since", DateTime(timezone=True), nullable=False),
)
"""Parts that keep their previous configuration because their files are invalid."""

LEASES: Final = Table(
    "leases",
    METADATA,
    Column("part", Text, primary_key=True),
    Column("revision", BigInteger, primary_key=True, comment="0: the lease is on the part's faults"),
    Column("expires_at", DateTime(timezone=True), nullable=False),
)
"""Leases on the revisions that match a running process's files."""

REMOVALS: Final = Table(
    "removals",
    METADATA,
    Column("part", Text, primary_key=True),
    Column("removed_at", DateTime(timezone=True), nullable=False),
)
"""Trusts removed from the configuration. A row is kept until the trust is restored or its data is purged."""
