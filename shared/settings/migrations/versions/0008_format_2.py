"""Stored settings get format 2, by the conversion that their files go through."""

import json

import sqlalchemy as sa
from alembic import op

from shared.config.migrations.format_2 import convert_console, convert_trust

revision = "settings_0008"
down_revision = "settings_0007"
branch_labels = None
depends_on = None

_SELECT = sa.text("SELECT revision, part, CAST(said AS text) AS said FROM settings.revisions WHERE said IS NOT NULL")
_UPDATE = sa.text("UPDATE settings.revisions SET said = CAST(CAST(:said AS text) AS jsonb) WHERE revision = :revision")


def upgrade() -> None:
    connection = op.get_bind()
    for row in connection.execute(_SELECT).all():
        said = json.loads(row.said)
        if row.part == "console":
            said = convert_console(said).section
        else:
            said["trust"] = convert_trust(said["trust"]).section
        connection.execute(_UPDATE, {"revision": row.revision, "said": json.dumps(said)})
