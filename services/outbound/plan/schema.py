"""The tables of plan mode."""

from typing import Final

from sqlalchemy import BigInteger, Column, DateTime, Identity, Index, Integer, Table, Text, text
from sqlalchemy.dialects.postgresql import ARRAY, JSONB

from services.outbound.schema import METADATA

STAGES: Final = Table(
    "stages",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("stage", Text, primary_key=True, comment="accounts, training or completions"),
    Column("state", Text, nullable=False, comment="approved or rolling-back"),
    Column("organisations", ARRAY(Text), comment="whose people are covered; none: everyone"),
    Column("changed_at", DateTime(timezone=True), nullable=False),
)
"""The stages that an operator has approved. They matter only while the trust is in plan mode."""

OPEN_PLAN: Final = "state IN ('requested', 'matched')"
"""SQL condition: a plan has been requested and is not finished."""

PLANS: Final = Table(
    "plans",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("number", BigInteger, Identity(always=True), primary_key=True),
    Column("state", Text, nullable=False, comment="see shared.contracts.plan.PlanState"),
    Column("requested_at", DateTime(timezone=True), nullable=False),
    Column("finished_at", DateTime(timezone=True)),
    Column("failures", Integer, nullable=False, server_default="0"),
    Column("code", Text, nullable=False, server_default="", comment="why the last attempt failed"),
    Column("approval", JSONB(none_as_null=True), comment="the stage to approve if the plan has not changed"),
    Column("gaps", JSONB, nullable=False, server_default="{}", comment="what it could not know"),
    Index("plans_open", "vpd", postgresql_where=text(OPEN_PLAN)),
)

ITEM_COLUMNS: Final = ("stage", "kind", "person_id", "organisation_id", "subject", "before", "after")

PLAN_ITEMS: Final = Table(
    "plan_items",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("plan", BigInteger, primary_key=True),
    Column("position", Integer, primary_key=True),
    *(Column(name, Text, nullable=False) for name in ITEM_COLUMNS),
)
"""The changes that a plan lists. Only the trust's latest plan keeps them, because they hold personal values."""

PLAN_TOTALS: Final = Table(
    "plan_totals",
    METADATA,
    Column("vpd", Text, primary_key=True),
    Column("plan", BigInteger, primary_key=True),
    Column("stage", Text, primary_key=True),
    Column("organisation_id", Text, primary_key=True),
    Column("kind", Text, primary_key=True),
    Column("items", Integer, nullable=False),
    Column("digest", Text, nullable=False),
)
"""The number and digest of a plan's items, by which two plans are compared."""
