"""The first version of the scheduler's tables. Frozen: a change needs a new migration."""

from datetime import datetime

import sqlalchemy as sa
from alembic import op
from sqlalchemy.dialects import postgresql


def create(schema: str, name: str = "nights") -> None:
    """Create a service's scheduler tables."""
    op.create_table(
        name,
        _text_column("vpd"),
        _text_column("step"),
        sa.Column("day", sa.Date(), nullable=False),
        _timestamp_column("due_at", nullable=False),
        _timestamp_column("next_at", nullable=False, comment="not to be tried before"),
        _text_column("state", comment="due, running, failed (tried again), done or covered"),
        _timestamp_column("started_at", comment="of the last attempt"),
        _timestamp_column("ended_at"),
        sa.Column(
            "late",
            sa.Boolean(),
            nullable=False,
            server_default=sa.false(),
            comment="ended too long after it was due",
        ),
        sa.Column("attempts", sa.Integer(), nullable=False, server_default="0"),
        _result_column(),
        _text_column("code", comment="of the last failure", default=""),
        sa.Column("covered_by", sa.Date(), comment="a later day that was run for this one too"),
        sa.PrimaryKeyConstraint("vpd", "step", "day", name=f"{name}_pkey"),
        schema=schema,
    )
    pending = sa.text("state IN ('due', 'running', 'failed')")
    op.create_index(f"{name}_pending", name, ["due_at"], schema=schema, postgresql_where=pending)
    op.create_table(
        "night_runs",
        _text_column("vpd"),
        sa.Column("id", sa.BigInteger(), sa.Identity(always=True), nullable=False),
        _text_column("step"),
        sa.Column("day", sa.Date(), nullable=False),
        _timestamp_column("asked_at", nullable=False),
        _text_column("who"),
        _text_column("why"),
        _timestamp_column("ended_at"),
        _result_column(),
        _text_column("code", comment="of the failure", default=""),
        sa.PrimaryKeyConstraint("vpd", "id", name="night_runs_pkey"),
        schema=schema,
    )
    op.create_index("night_runs_by_night", "night_runs", ["vpd", "step", "day"], schema=schema)


def drop(schema: str, name: str = "nights") -> None:
    """Drop the scheduler tables."""
    op.drop_table("night_runs", schema=schema)
    op.drop_table(name, schema=schema)


def _text_column(name: str, comment: str | None = None, default: str | None = None) -> sa.Column[str]:
    return sa.Column(name, sa.Text(), nullable=False, comment=comment, server_default=default)


def _timestamp_column(name: str, *, nullable: bool = True, comment: str | None = None) -> sa.Column[datetime]:
    return sa.Column(name, sa.DateTime(timezone=True), nullable=nullable, comment=comment)


def _result_column() -> sa.Column[object]:
    return sa.Column("result", postgresql.JSONB(), nullable=False, server_default="{}", comment="what was counted")
