"""Names an installation's roles and tracks which database owns them.

PostgreSQL roles are server-wide. Two databases sharing roles would overwrite each other's passwords and could read each
other's data, so each role's comment records its database.
"""

import re
from dataclasses import dataclass
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.db.releases import MIGRATION_PACKAGES, SERVICES
from shared.errors import ConfigurationError

PREFIX_VARIABLE: Final = "ESRBRIDGE_ROLE_PREFIX"
DEFAULT_PREFIX: Final = "esrbridge"

_VALID_PREFIX: Final = re.compile(r"(?!pg(_|$))[a-z][a-z0-9_]{0,39}")
"""A valid prefix needs no quoting and leaves room for ``_confirmations_reader`` in a 63-byte identifier."""

_COMMENT: Final = "ESR Bridge role of database "


@dataclass(frozen=True, slots=True)
class Roles:
    """The roles that share a prefix."""

    prefix: str = DEFAULT_PREFIX

    def __post_init__(self) -> None:
        if not _VALID_PREFIX.fullmatch(self.prefix):
            raise ConfigurationError(
                f"{PREFIX_VARIABLE} must be up to 40 lower-case letters, digits and underscores. It must start with a "
                "letter and must not start with 'pg_'"
            )

    def login(self, service: str) -> str:
        """Return the name of a service's login role."""
        return f"{self.prefix}_{service}"

    def reader(self, service: str) -> str:
        """Return the role that a service's read APIs switch to."""
        return f"{self.login(service)}_reader"

    @property
    def names(self) -> list[str]:
        """The names of all login and reader roles."""
        return [name for service in SERVICES for name in (self.login(service), self.reader(service))]


DEFAULT_ROLES: Final = Roles()


async def create_missing_roles(connection: AsyncConnection, roles: Roles, service: str) -> None:
    """Create a service's login and reader roles if they do not exist."""
    for name, option in ((roles.reader(service), "NOLOGIN"), (roles.login(service), "LOGIN")):
        if await connection.scalar(text("SELECT to_regrole(:name)"), {"name": name}) is None:
            await connection.execute(text(f"CREATE ROLE {name} {option} NOSUPERUSER NOBYPASSRLS NOINHERIT"))


async def claim_roles(connection: AsyncConnection, requested: Roles | None, *, take_over: bool) -> Roles:
    """Claim the roles for this database, and revoke privileges from roles with a previous prefix.

    If ``requested`` is None, the existing roles are kept. Raises ConfigurationError, before changing anything, if the
    roles belong to another database.
    """
    current = [Roles(prefix) for prefix in await connection.scalars(_PREFIXES) if _VALID_PREFIX.fullmatch(prefix)]
    roles = requested or next(iter(current), DEFAULT_ROLES)
    database = str(await connection.scalar(text("SELECT current_database()")))
    owner = await connection.scalar(_OWNER, {"names": roles.names, "comment": _COMMENT})
    if owner not in (None, database) and not take_over:
        raise ConfigurationError(
            f"the roles {roles.prefix}_* belong to the database '{owner}' on this server. Nothing was changed. "
            f"For a second installation, set {PREFIX_VARIABLE} to a different prefix. "
            f"If '{database}' replaces '{owner}', such as after a restore, run `esrbridge admin migrate "
            "--take-over-roles`. See docs/reference/postgresql.md"
        )
    for service in SERVICES:
        await create_missing_roles(connection, roles, service)
    await _execute_each(connection, _SET_COMMENTS, names=roles.names, comment=_COMMENT + database)
    for former in current:
        if former != roles:
            await _execute_each(connection, _REVOKE, names=former.names, schemas=list(MIGRATION_PACKAGES))
            await _execute_each(connection, _CLEAR_COMMENTS, names=former.names, comment=_COMMENT + database)
    return roles


async def _execute_each(connection: AsyncConnection, query: str, **parameters: object) -> None:
    """Execute each SQL statement that ``query`` returns."""
    for statement in (await connection.scalars(text(query), parameters)).all():
        await connection.exec_driver_sql(statement)


_PREFIXES: Final = text("""
SELECT DISTINCT left(role, -length(schemaname) - 1) FROM pg_policies, unnest(roles) AS role
WHERE policyname = 'work' AND right(role, length(schemaname) + 1) = '_' || schemaname ORDER BY 1
""")

# A restored role may have no comment. In that case, consider the databases that grant the roles any privilege:
# prefer one that the roles are connected to, and otherwise take the oldest. These catalogues are server-wide and
# readable by every user.
_OWNER: Final = text("""
SELECT d.datname FROM pg_database d CROSS JOIN pg_roles r CROSS JOIN LATERAL (
    SELECT coalesce(shobj_description(r.oid, 'pg_authid') = CAST(:comment AS text) || d.datname, false) AS is_named,
        EXISTS (SELECT FROM pg_shdepend s WHERE s.dbid = d.oid AND s.refobjid = r.oid) AS has_grants,
        EXISTS (SELECT FROM pg_stat_activity a WHERE a.datid = d.oid AND a.usesysid = r.oid) AS has_sessions
) AS signs
WHERE r.rolname = ANY(CAST(:names AS text[])) AND (is_named OR has_grants)
ORDER BY is_named DESC, has_sessions DESC, d.oid LIMIT 1
""")

_OUR_ROLES: Final = "rolname = ANY(CAST(:names AS text[]))"

_SET_COMMENTS: Final = f"""
SELECT format('COMMENT ON ROLE %I IS %L', rolname, CAST(:comment AS text)) FROM pg_roles
WHERE {_OUR_ROLES} AND shobj_description(oid, 'pg_authid') IS DISTINCT FROM :comment
"""

_CLEAR_COMMENTS: Final = f"""
SELECT format('COMMENT ON ROLE %I IS NULL', rolname) FROM pg_roles
WHERE {_OUR_ROLES} AND shobj_description(oid, 'pg_authid') = :comment
"""

_REVOKE: Final = f"""
SELECT format('REVOKE ALL ON %s %I FROM %I', kind, nspname, rolname)
FROM pg_roles, pg_namespace, unnest(ARRAY['ALL TABLES IN SCHEMA', 'ALL SEQUENCES IN SCHEMA', 'SCHEMA']) AS kind
WHERE {_OUR_ROLES} AND nspname = ANY(CAST(:schemas AS text[]))
"""
