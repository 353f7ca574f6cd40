"""Republish people and organisations, because ``competency`` now stores more of them."""

from alembic import op

revision = "people_0011"
down_revision = "people_0010"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.execute(
        "INSERT INTO people.retellings (vpd, part, after, asked_at, who, why) "
        "SELECT vpd, part, '', now(), 'esrbridge', 'upgrade' FROM (SELECT DISTINCT vpd FROM people.people) trusts, "
        "unnest(ARRAY['people', 'places']) AS part ON CONFLICT (vpd, part) DO UPDATE SET after = ''"
    )
    # People with several assignments gain the staff group and role of each.
    op.execute(
        "INSERT INTO people.again (vpd, person_id, file, file_no) SELECT vpd, person_id, '', 0 FROM people.people "
        "WHERE jsonb_array_length(person -> 'jobs') > 1 ORDER BY 1, 2 ON CONFLICT DO NOTHING"
    )


def downgrade() -> None:
    """Both queues empty by themselves."""
