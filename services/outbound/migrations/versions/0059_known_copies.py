"""Fill in the copies of the deliveries that were stored before a row listed them."""

from alembic import op

revision = "outbound_0059"
down_revision = "outbound_0058"
branch_labels = None
depends_on = None

_COPY = """jsonb_build_array(jsonb_build_object(
    'certification', CASE WHEN kind = 'certification' THEN COALESCE(content->>'certification', '') ELSE '' END,
    'completed_on', content->>'achieved_on'))"""
_HAS_CONTENT = "content->>'achieved_on' IS NOT NULL"
_IS_UNLISTED_WITHDRAWAL = "state IN ('withdrawing', 'held') AND withdrawals = '[]'"

# A release that did not know ``ended`` left it in place when ESR sent the achievement again.
REVIVE = """
UPDATE outbound.deliveries SET ended = ''
WHERE ended <> '' AND (state IN ('wanted', 'refused') OR state = 'delivered' AND code = '')
"""
LIST_WRITTEN = f"""
UPDATE outbound.deliveries SET written = written || {_COPY}, there = true
WHERE {_HAS_CONTENT} AND NOT written @> {_COPY}
    AND (written = '[]' AND (there OR state = 'delivered') OR {_IS_UNLISTED_WITHDRAWAL})
"""  # noqa: S608 - made of constants
LIST_WITHDRAWALS = f"""
UPDATE outbound.deliveries SET ended = 'withdrawn', there = true, withdrawals = written,
    retired = (SELECT jsonb_agg(DISTINCT copy) FROM jsonb_array_elements(retired || written) copy)
WHERE {_HAS_CONTENT} AND {_IS_UNLISTED_WITHDRAWAL}
"""  # noqa: S608 - made of constants
# Only the code told a refused withdrawal from a delivery.
END_REFUSED_WITHDRAWALS = """
UPDATE outbound.deliveries SET ended = 'withdrawn', retired = written
WHERE state = 'delivered' AND retired = '[]'
    AND (ended = 'withdrawn' OR ended = '' AND code IN ('cannot-withdraw', 'account-suspended', 'unknown-account'))
"""


def upgrade() -> None:
    for statement in (REVIVE, LIST_WRITTEN, LIST_WITHDRAWALS, END_REFUSED_WITHDRAWALS):
        op.execute(statement)
