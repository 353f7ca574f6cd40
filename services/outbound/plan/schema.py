"""The tables of plan mode."""

from typing import Final

from sqlalchemy import Column, DateTime, Table, Text
from sqlalchemy.dialects.postgresql import ARRAY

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
