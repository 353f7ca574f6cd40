"""Tables that several services have, each in its own schema. Every primary key starts with the trust."""

from typing import Final

from sqlalchemy import (
    BigInteger,
    Boolean,
    Column,
    Date,
    DateTime,
    Identity,
    Index,
    Integer,
    LargeBinary,
    MetaData,
    Table,
    Text,
    false,
    func,
    text,
)
from sqlalchemy.dialects.postgresql import INT4MULTIRANGE, JSONB

from shared.common.credentials import get_credential


def outbox(metadata: MetaData) -> Table:
    """Messages to publish. One row holds all of one trust's messages from one transaction."""
    return Table(
        "outbox",
        metadata,
        Column("vpd", Text, primary_key=True),
        Column("id", BigInteger, Identity(always=True), primary_key=True),
        Column("written_at", DateTime(timezone=True), nullable=False, server_default=func.now()),
        Column("published_at", DateTime(timezone=True)),
        Column("messages", LargeBinary, nullable=False),
    )


def line_fates(metadata: MetaData) -> Table:
    """Line outcomes in blocks; see ``shared.accounting``."""
    return Table(
        "line_fates",
        metadata,
        Column("vpd", Text, primary_key=True),
        Column("file", Text, primary_key=True),
        Column("block", Integer, primary_key=True),
        Column("cells", LargeBinary, nullable=False),
    )


FACTS_FILL_FACTOR: Final = 50
"""The percentage of a page that new facts fill.

A full file updates every fact's version. With room on the page no index has to change, which halves the work. Without
it the table would grow just as large, and be slower.
"""


def facts(metadata: MetaData) -> Table:
    """Records from ESR and the LMS, one row per fact, with the latest version (file number, line)."""
    return Table(
        "facts",
        metadata,
        Column("vpd", Text, primary_key=True),
        Column("entity", Text, primary_key=True),
        Column("key", Text, primary_key=True),
        Column("slice", Text, primary_key=True, comment="effective start of a date slice, else empty"),
        Column("owner", Text, nullable=False, comment="the person the fact is about, else empty"),
        Column("file", Text, nullable=False),
        Column("file_no", BigInteger, nullable=False),
        Column("line", Integer, nullable=False),
        Column("data", JSONB, nullable=False),
        Index("facts_by_owner", "vpd", "owner", "entity"),
        postgresql_with={"fillfactor": FACTS_FILL_FACTOR},
    )


def deletions(metadata: MetaData) -> Table:
    """Tombstones: facts of this key with an older version are deleted, whenever they arrive."""
    return Table(
        "deletions",
        metadata,
        Column("vpd", Text, primary_key=True),
        Column("entity", Text, primary_key=True),
        Column("key", Text, primary_key=True),
        Column("file_no", BigInteger, nullable=False),
        Column("line", Integer, nullable=False),
    )


def nights(metadata: MetaData, name: str = "nights") -> Table:
    """A service's scheduled steps, one row per step and day: see ``shared.platform.scheduler``."""
    return Table(
        name,
        metadata,
        Column("vpd", Text, primary_key=True),
        Column("step", Text, primary_key=True),
        Column("day", Date, primary_key=True),
        Column("due_at", DateTime(timezone=True), nullable=False),
        Column("next_at", DateTime(timezone=True), nullable=False, comment="not to be tried before"),
        Column("state", Text, nullable=False, comment="due, running, failed (tried again), done or covered"),
        Column("started_at", DateTime(timezone=True), comment="of the last attempt"),
        Column("ended_at", DateTime(timezone=True)),
        Column("late", Boolean, nullable=False, server_default=false(), comment="ended too long after it was due"),
        Column("attempts", Integer, nullable=False, server_default="0"),
        Column("result", JSONB, nullable=False, server_default="{}", comment="what was counted"),
        Column("code", Text, nullable=False, server_default="", comment="of the last failure"),
        Column("covered_by", Date, comment="a later day that was run for this one too"),
        Index(f"{name}_pending", "due_at", postgresql_where=text("state IN ('due', 'running', 'failed')")),
    )


def credential_column() -> Column[str]:
    """Return the column that accompanies ``who`` in audit tables. It defaults to the current credential."""
    return Column("credential", Text, nullable=False, server_default="", default=get_credential)


def night_runs(metadata: MetaData) -> Table:
    """Steps that an operator ran again for a date, with who and why."""
    return Table(
        "night_runs",
        metadata,
        Column("vpd", Text, primary_key=True),
        Column("id", BigInteger, Identity(always=True), primary_key=True),
        Column("step", Text, nullable=False),
        Column("day", Date, nullable=False),
        Column("asked_at", DateTime(timezone=True), nullable=False),
        Column("who", Text, nullable=False),
        credential_column(),
        Column("why", Text, nullable=False),
        Column("ended_at", DateTime(timezone=True)),
        Column("result", JSONB, nullable=False, server_default="{}", comment="what was counted"),
        Column("code", Text, nullable=False, server_default="", comment="of the failure"),
        Index("night_runs_by_night", "vpd", "step", "day"),
    )


def retellings(metadata: MetaData) -> Table:
    """The parts of a trust's state that are waiting to be republished: see ``shared.platform.republish``."""
    return Table(
        "retellings",
        metadata,
        Column("vpd", Text, primary_key=True),
        Column("part", Text, primary_key=True, comment="of the service's state"),
        Column("after", Text, nullable=False, comment="where the next page begins"),
        Column("asked_at", DateTime(timezone=True), nullable=False),
        Column("who", Text, nullable=False),
        Column("why", Text, nullable=False),
    )


def told(metadata: MetaData) -> Table:
    """Sequence counters for the events derived from each file: see ``shared.db.sequencing.sequencer``."""
    return Table(
        "told",
        metadata,
        Column("vpd", Text, primary_key=True),
        Column("stream", Text, primary_key=True),
        Column("file_no", BigInteger, primary_key=True),
        Column("shard", Integer, primary_key=True, comment="counters of one file, so that replicas need not wait"),
        Column("file", Text, nullable=False, comment="its name, empty while only its number is known"),
        Column("count", Integer, nullable=False),
        Column("marked", Integer, comment="the count when everything was asked to be told again"),
        Column("again", Integer, nullable=False, server_default="0", comment="up to here, all was told again later"),
        Column("told_at", DateTime(timezone=True), nullable=False, server_default=func.now()),
        Index("told_marked", "vpd", postgresql_where=text("marked IS NOT NULL")),
    )


def gates(metadata: MetaData) -> Table:
    """The newest file of each stream whose events have all been received: see ``shared.db.sequencing.barrier``."""
    return Table(
        "gates",
        metadata,
        Column("vpd", Text, primary_key=True),
        Column("stream", Text, primary_key=True),
        Column("upto", BigInteger, nullable=False, comment="newest file of the stream that is wholly accounted for"),
    )


def waiting(metadata: MetaData) -> Table:
    """Complete files whose barriers are still closed."""
    return Table(
        "waiting",
        metadata,
        Column("vpd", Text, primary_key=True),
        Column("stream", Text, primary_key=True),
        Column("file_no", BigInteger, primary_key=True),
        Column("previous", BigInteger, nullable=False, comment="the file before it, whose gate opens first"),
        Column("heard_at", DateTime(timezone=True), nullable=False, server_default=func.now()),
    )


def heard(metadata: MetaData) -> Table:
    """The sequence numbers received, and the totals expected, for files whose barriers are closed."""
    return Table(
        "heard",
        metadata,
        Column("vpd", Text, primary_key=True),
        Column("stream", Text, primary_key=True),
        Column("file_no", BigInteger, primary_key=True),
        Column("service", Text, primary_key=True, comment="that told them"),
        Column("shard", Integer, primary_key=True),
        Column("numbers", INT4MULTIRANGE, nullable=False),
        Column("told", Integer, nullable=False, comment="how many there are; 0 while that is not known"),
        Column("heard_at", DateTime(timezone=True), nullable=False, server_default=func.now()),
    )
