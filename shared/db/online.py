"""Non-blocking changes to large tables, for migrations."""

from collections.abc import Sequence

import sqlalchemy as sa
from alembic import op


def create_index(
    name: str,
    table: str,
    columns: Sequence[str | sa.TextClause],
    *,
    schema: str,
    where: str = "",
    unique: bool = False,
    using: str | None = None,
) -> None:
    """Build an index concurrently with reads and writes.

    It commits the migration's earlier work, and starts over if it was interrupted, so give it a migration of its own.
    """
    lock_timeout = op.get_bind().scalar(sa.text("SHOW lock_timeout"))
    with op.get_context().autocommit_block():
        # The build waits for older transactions, but does not block other sessions.
        op.execute("SET lock_timeout = 0")
        # An interrupted attempt leaves an invalid index under this name.
        op.drop_index(name, table, schema=schema, if_exists=True, postgresql_concurrently=True)
        op.create_index(
            name,
            table,
            list(columns),
            schema=schema,
            unique=unique,
            postgresql_using=using,
            postgresql_where=sa.text(where) if where else None,
            postgresql_concurrently=True,
        )
        op.execute(f"SET lock_timeout = '{lock_timeout}'")
