"""The tables that all services share: the configuration, the erased people, the marks and the audit trail."""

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
    MetaData,
    Table,
    Text,
    false,
    func,
    text,
)
from sqlalchemy.dialects.postgresql import JSONB

from shared.audit import schema as audit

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

LIVE_TRUSTS: Final = Table(
    "live_trusts",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("since", DateTime(timezone=True), nullable=False),
)
"""Trusts that went live by an approval, while their files still say ``mode: plan``."""

LEAVER_PERIODS: Final = Table(
    "leaver_periods", METADATA, Column("vpd", Text, primary_key=True), Column("days", Integer)
)
"""How long the trusts keep leavers whose files do not say. Without ``days`` they have chosen to keep them."""

PAUSES: Final = Table(
    "pauses",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("reason", Text, nullable=False),
    Column("is_importing", Boolean, nullable=False),
    Column("since", DateTime(timezone=True)),
    Column("replaced_at", DateTime(timezone=True)),
)
"""Trusts that are paused, or have been; see ``shared.common.pause``."""

RELAY_KEY: Final = Table("relay_key", METADATA, Column("key", Text, primary_key=True))
"""One row: the key with which the console vouches for a caller to the other services."""

ERASED_PEOPLE: Final = Table(
    "erased_people",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("person_id", Text, primary_key=True),
    Column("erased_on", Date, nullable=False),
    Column("file_no", BigInteger, nullable=False, comment="the newest file that had data about the person"),
    Column("identity", Text, nullable=False, server_default="", comment="check digits; may be empty"),
    Index("erased_people_folded", "vpd", text("lower(person_id)")),
)
"""People whose records are ignored until they come back; see ``shared.platform.erasure``."""

ERASURE_TASKS: Final = Table(
    "erasure_tasks",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("person_id", Text, primary_key=True),
    Column("service", Text, primary_key=True),
    Column("repeat_at", DateTime(timezone=True), comment="null until the first pass is done"),
    Column("details", JSONB, nullable=False, server_default="[]", comment="until the first pass is done"),
)
"""The erasures that each service has not finished. ``details`` finds the person in typed text."""

ERASURES: Final = Table(
    "erasures",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("digest", Text, primary_key=True, comment="of the person ID"),
    Column("state", Text, nullable=False, comment="erased, returned, restored or rejected"),
    Column("erased_on", Date, nullable=False, comment="the day of the request"),
    Column("finished_on", Date),
    Column("returned_in", BigInteger, comment="the ESR file that showed that the person is back"),
    Column("changed_at", DateTime(timezone=True), nullable=False, server_default=func.now()),
    Column("is_recorded", Boolean, nullable=False, server_default=false(), comment="outside the database"),
)
"""Everyone who was ever erased; see ``shared.platform.erasure.history``."""

MARKS: Final = Table(
    "marks",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("service", Text, primary_key=True),
    Column("direction", Text, primary_key=True),
    Column("checked_at", DateTime(timezone=True), nullable=False),
    Column("complete_up_to", DateTime(timezone=True)),
    Column("failing_since", DateTime(timezone=True)),
    Column("causes", JSONB, nullable=False),
    Column("expires_at", DateTime(timezone=True), comment="on the database's clock; none in a folder"),
)
"""How far each service's work is complete; see ``shared.platform.progress``."""

for _table in audit.METADATA.tables.values():
    _table.to_metadata(METADATA)
