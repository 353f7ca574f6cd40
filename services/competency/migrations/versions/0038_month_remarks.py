"""Store with each month end of releases 0.2 and 0.3 the caveats that it was published with. No count changes."""

# ruff: noqa: S608 - statements are built from constants

import json
from datetime import date
from typing import Any

import sqlalchemy as sa
from alembic import op

revision = "competency_0038"
down_revision = "competency_0037"
branch_labels = None
depends_on = None

KEYS = {"month_ends": ("vpd", "day"), "month_entries": ("vpd", "day", "number")}

IS_EARLIER = """figures -> 'remarks' IS NULL
    AND (figures ->> 'has_levels' IS DISTINCT FROM 'true' OR figures ->> 'silent_since' IS NOT NULL)"""


def upgrade() -> None:
    connection = op.get_bind()
    for table, columns in KEYS.items():
        listed = f"SELECT {', '.join(columns)} FROM competency.{table} WHERE figures IS NOT NULL AND {IS_EARLIER}"
        is_row = " AND ".join(f"{name} = :{name}" for name in columns)
        read = sa.text(f"""
SELECT CAST(figures AS text), CAST(stored_at AT TIME ZONE 'Europe/London' AS date) > day
FROM competency.{table} WHERE {is_row}""")
        write = sa.text(f"UPDATE competency.{table} SET figures = CAST(CAST(:figures AS text) AS json) WHERE {is_row}")
        # A large trust's month takes megabytes. It is converted here because jsonb would reorder the subjects.
        for key in connection.execute(sa.text(listed)).mappings().all():
            content, is_late = connection.execute(read, dict(key)).one()
            figures = _add_remarks(json.loads(content), is_late=is_late)
            connection.execute(write, {**key, "figures": json.dumps(figures)})


def downgrade() -> None:
    """The remarks stay."""


def _add_remarks(figures: dict[str, Any], *, is_late: bool) -> dict[str, Any]:
    remarks = []
    if not figures.setdefault("has_levels", False):
        remarks.append("This month was stored before the bridge counted levels, so it shows whole subjects.")
        if is_late:
            remarks.append("It was counted from the staff of the day on which it was stored.")
    if silent_since := figures.pop("silent_since", None):
        day = date.fromisoformat(silent_since)
        remarks.append(f"ESR's last file was dated {day.day} {day:%B %Y}, so later changes are missing.")
    return figures | {"remarks": remarks}
