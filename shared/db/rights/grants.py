"""Grants on a service's tables, for its login role and for a reader role that sees one trust at a time.

Only missing grants are made. Changing row-level security or a policy takes an exclusive lock that blocks readers, so a
migration with nothing to do must not ask for one.
"""

from collections.abc import Iterator, Sequence
from typing import Any, Final

from sqlalchemy import Row, text
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.db.rights.roles import Roles, create_missing_roles


async def prepare_roles(connection: AsyncConnection, roles: Roles, service: str, password: str) -> None:
    """Create the roles and schema if they are missing, and set the login's password."""
    role, reader = roles.login(service), roles.reader(service)
    await create_missing_roles(connection, roles, service)
    quoted = await connection.scalar(text("SELECT quote_literal(CAST(:password AS text))"), {"password": password})
    await connection.exec_driver_sql(f"ALTER ROLE {role} PASSWORD {quoted}")
    if not await connection.scalar(text(f"SELECT pg_has_role('{role}', '{reader}', 'MEMBER')")):
        await connection.execute(text(f"GRANT {reader} TO {role}"))
    if await connection.scalar(text("SELECT to_regnamespace(:name)"), {"name": service}) is None:
        await connection.execute(text(f"CREATE SCHEMA {service}"))
    for name in (role, reader):
        if not await connection.scalar(text(f"SELECT has_schema_privilege('{name}', '{service}', 'USAGE')")):
            await connection.execute(text(f"GRANT USAGE ON SCHEMA {service} TO {name}"))


async def list_missing_grants(connection: AsyncConnection, roles: Roles, service: str) -> list[str]:
    """Return the statements that a service's schema needs.

    Every table of the schema is checked, so that a new one cannot be forgotten.
    """
    names = {"schema": service, "role": roles.login(service), "reader": roles.reader(service)}
    rows = await connection.execute(_STATE, names)
    return [statement for row in rows for statement in _grants_for_relation(roles, service, row)]


async def list_missing_shared_grants(
    connection: AsyncConnection, roles: Roles, schema: str, services: Sequence[str]
) -> list[str]:
    """Return the statements that give the services read and write access to a shared schema.

    Their readers may read only the tables that have row-level security, whose policy shows every trust to a role that
    may write, and one trust to the others.
    """
    names = {"roles": list(map(roles.login, services)), "readers": list(map(roles.reader, services))}
    return list(await connection.scalars(_SHARED, {"schema": schema} | names))


def _grants_for_relation(roles: Roles, service: str, row: Row[*tuple[Any, ...]]) -> Iterator[str]:
    name, role = f"{service}.{row.name}", roles.login(service)
    if row.is_sequence:
        if not row.usable:
            yield f"GRANT USAGE ON SEQUENCE {name} TO {role}"
    elif row.name == "alembic_version":
        if row.touched:
            yield f"REVOKE ALL ON {name} FROM {role}"
    else:
        yield from _grants_for_table(name, role, roles.reader(service), row)


def _grants_for_table(name: str, role: str, reader: str, row: Row[*tuple[Any, ...]]) -> Iterator[str]:
    if row.of_trusts:
        if not row.confined:
            yield f"ALTER TABLE {name} ENABLE ROW LEVEL SECURITY"
        if "work" not in row.policies:
            yield f"CREATE POLICY work ON {name} TO {role} USING (true) WITH CHECK (true)"
        if "one_trust" not in row.policies:
            yield (
                f"CREATE POLICY one_trust ON {name} FOR SELECT TO {reader} "
                "USING (vpd = current_setting('esrbridge.vpd', true))"
            )
        for policy in row.policies_of_others:  # the role prefix was changed
            yield f"ALTER POLICY {policy} ON {name} TO {role if policy == 'work' else reader}"
        if not row.readable:
            yield f"GRANT SELECT ON {name} TO {reader}"
    if not row.workable:
        yield f"GRANT SELECT, INSERT, UPDATE, DELETE ON {name} TO {role}"


_STATE: Final = text("""
SELECT c.relname AS name, c.relkind = 'S' AS is_sequence, c.relrowsecurity AS confined,
    EXISTS (SELECT FROM pg_attribute a WHERE a.attrelid = c.oid AND a.attname = 'vpd' AND NOT a.attisdropped)
        AS of_trusts,
    ARRAY(SELECT CAST(p.polname AS text) FROM pg_policy p WHERE p.polrelid = c.oid) AS policies,
    ARRAY(SELECT CAST(p.polname AS text) FROM pg_policy p WHERE p.polrelid = c.oid
        AND p.polname IN ('work', 'one_trust') AND NOT EXISTS (
            SELECT FROM pg_roles r WHERE r.oid = ANY(p.polroles) AND r.rolname IN (:role, :reader)
        )) AS policies_of_others,
    c.relkind = 'S' AND has_sequence_privilege(:role, c.oid, 'USAGE') AS usable,
    c.relkind <> 'S' AND has_table_privilege(:reader, c.oid, 'SELECT') AS readable,
    c.relkind <> 'S' AND has_table_privilege(:role, c.oid, 'SELECT, INSERT, UPDATE, DELETE') AS touched,
    c.relkind <> 'S' AND has_table_privilege(:role, c.oid, 'SELECT') AND has_table_privilege(:role, c.oid, 'INSERT')
        AND has_table_privilege(:role, c.oid, 'UPDATE') AND has_table_privilege(:role, c.oid, 'DELETE') AS workable
FROM pg_class c WHERE c.relnamespace = CAST(:schema AS regnamespace) AND c.relkind IN ('r', 'p', 'S') ORDER BY c.relname
""")

_SHARED: Final = text("""
SELECT format('GRANT USAGE ON SCHEMA %I TO %I', CAST(:schema AS text), r.rolname) FROM pg_roles r
WHERE r.rolname = ANY(CAST(:roles AS text[]) || CAST(:readers AS text[]))
    AND NOT has_schema_privilege(r.oid, CAST(:schema AS text), 'USAGE')
UNION ALL
SELECT format($$CREATE POLICY one_trust ON %s USING ((SELECT has_table_privilege(%L, 'INSERT'))
    OR vpd = current_setting('esrbridge.vpd', true))$$, CAST(c.oid AS regclass), CAST(c.oid AS regclass))
FROM pg_class c WHERE c.relnamespace = to_regnamespace(:schema) AND c.relrowsecurity
    AND NOT EXISTS (SELECT FROM pg_policy p WHERE p.polrelid = c.oid)
UNION ALL
SELECT format('GRANT SELECT ON %s TO %I', CAST(c.oid AS regclass), r.rolname) FROM pg_class c, pg_roles r
WHERE c.relnamespace = to_regnamespace(:schema) AND c.relrowsecurity
    AND r.rolname = ANY(CAST(:readers AS text[])) AND NOT has_table_privilege(r.oid, c.oid, 'SELECT')
UNION ALL
SELECT format('GRANT SELECT, INSERT, UPDATE, DELETE ON %s TO %I', CAST(c.oid AS regclass), r.rolname)
FROM pg_class c, pg_roles r
WHERE c.relnamespace = to_regnamespace(:schema) AND c.relkind = 'r' AND c.relname <> 'alembic_version'
    AND r.rolname = ANY(CAST(:roles AS text[])) AND NOT has_table_privilege(r.oid, c.oid, 'DELETE')
""")
