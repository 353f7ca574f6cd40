"""Keep a day's admitted changes only among those of four weeks."""

from alembic import op

revision = "outbound_0066"
down_revision = "outbound_0065"
branch_labels = None
depends_on = None

# The counter KIND_day has the day, as an ordinal, that the counters 'KIND' and 'KIND GROUP' are about.
MOVE_COUNTS = """
WITH moved AS (
    DELETE FROM outbound.counters c USING outbound.counters d, left(d.name, -4) AS kind
    WHERE d.vpd = c.vpd AND right(d.name, 4) = '_day' AND split_part(c.name, ' ', 1) IN (kind, d.name)
    RETURNING c.*, kind, date '0001-01-01' + CAST(d.value AS integer) - 1 AS day
)
INSERT INTO outbound.counters (vpd, name, value)
SELECT vpd, concat_ws(' ', 'week', replace(kind, '_', '-'), day, substr(name, length(kind) + 2)), value
FROM moved WHERE name <> kind || '_day' ON CONFLICT DO NOTHING
"""


def upgrade() -> None:
    op.execute(MOVE_COUNTS)
