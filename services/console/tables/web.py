"""Tables of the web console. Rows that belong to no trust have an empty VPD, so trust-scoped queries exclude them."""

from sqlalchemy import Column, DateTime, Index, Integer, MetaData, Table, Text
from sqlalchemy.dialects.postgresql import JSONB


def sessions(metadata: MetaData) -> Table:
    """Active sessions. The cookie value is stored hashed, so reading the table does not allow signing in."""
    return Table(
        "sessions",
        metadata,
        Column("vpd", Text, primary_key=True, comment="empty"),
        Column("id", Text, primary_key=True, comment="hash of the cookie's value"),
        Column("who", Text, nullable=False),
        Column("name", Text, nullable=False),
        Column("grants", JSONB, nullable=False, comment="all roles, and a manager's organisations, by trust"),
        Column("identity", JSONB, comment="the provider's issuer, groups and ID token"),
        Column("csrf", Text, nullable=False),
        Column("started_at", DateTime(timezone=True), nullable=False),
        Column("seen_at", DateTime(timezone=True), nullable=False),
        Index("sessions_by_seen", "vpd", "seen_at"),
    )


def sign_ins(metadata: MetaData) -> Table:
    """Sign-ins that have started and not yet returned from the identity provider."""
    return Table(
        "sign_ins",
        metadata,
        Column("vpd", Text, primary_key=True, comment="empty"),
        Column("id", Text, primary_key=True, comment="hash of the cookie's value"),
        Column("state", Text, nullable=False),
        Column("nonce", Text, nullable=False),
        Column("verifier", Text, nullable=False),
        Column("next", Text, nullable=False, comment="path to go on to"),
        Column("started_at", DateTime(timezone=True), nullable=False),
        Index("sign_ins_by_start", "vpd", "started_at"),
    )


def attempts(metadata: MetaData) -> Table:
    """Sign-in attempts, counted per time window."""
    return Table(
        "attempts",
        metadata,
        Column("vpd", Text, primary_key=True, comment="empty"),
        Column("id", Text, primary_key=True, comment="hash of the account or address"),
        Column("number", Integer, nullable=False),
        Column("since", DateTime(timezone=True), nullable=False),
        Index("attempts_by_since", "vpd", "since"),
    )
