"""A migrated database has the tables that the code declares, and isolates services and trusts."""

import asyncio
from collections.abc import AsyncIterator, Mapping
from typing import Any, Final

import asyncpg
import pytest
from alembic.autogenerate import compare_metadata
from alembic.migration import MigrationContext
from sqlalchemy import (
    Connection,
    Table,
    insert,
    text,
    update,
)
from sqlalchemy import delete as delete_rows
from sqlalchemy.exc import DBAPIError, ProgrammingError
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from esrbridge.embedded import as_role
from shared.db.engine import TrustReader
from shared.db.migrate import migrate
from shared.db.releases import SERVICES
from tests.support.tables import (
    METADATA,
    TABLES,
    catalogue,
    engine_of,
    every_catalogue,
    sample_row,
)

each_service = pytest.mark.parametrize("service", SERVICES)


@pytest.fixture
async def admin(module_database: str) -> AsyncIterator[AsyncEngine]:
    async with engine_of(module_database) as engine:
        yield engine


# --- the schema matches the code ---


@each_service
async def test_autogenerate_finds_no_difference_after_migrating(admin: AsyncEngine, service: str) -> None:
    def difference(connection: Connection) -> list[Any]:
        options = {
            "include_schemas": True,
            "include_name": lambda name, kind, _: kind != "schema" or name == service,
            "version_table_schema": service,
            "compare_type": True,
            "compare_server_default": True,
        }
        return list(compare_metadata(MigrationContext.configure(connection, opts=options), METADATA[service]))

    async with admin.connect() as connection:
        assert await connection.run_sync(difference) == []


@each_service
async def test_migrations_create_exactly_the_declared_tables(
    admin: AsyncEngine, empty_database: str, service: str
) -> None:
    async with engine_of(empty_database) as declared:
        async with declared.begin() as connection:
            await connection.execute(text(f"CREATE SCHEMA {service}"))
            await connection.run_sync(METADATA[service].create_all)
        expected = await catalogue(declared, service)
    assert len(expected["columns"]) > 8
    assert await catalogue(admin, service) == expected


# --- migrating --------------------------------------------------------------------------------------------------


async def test_migrating_again_changes_nothing_and_keeps_the_rows(database: str, passwords: Mapping[str, str]) -> None:
    async with engine_of(database) as engine:
        before = await every_catalogue(engine)
        async with engine.begin() as connection:
            await connection.execute(
                insert(METADATA["people"].tables["people.deletions"]).values(row_for("people", "991"))
            )
        await migrate(engine, passwords)
        assert await every_catalogue(engine) == before
        async with engine.connect() as connection:
            assert await connection.scalar(text("SELECT count(*) FROM people.deletions")) == 1


def row_for(service: str, vpd: str) -> dict[str, Any]:
    return sample_row(METADATA[service].tables[f"{service}.deletions"], vpd)


async def test_two_hosts_may_migrate_an_empty_database_at_once(
    empty_database: str, passwords: Mapping[str, str], admin: AsyncEngine
) -> None:
    async with engine_of(empty_database) as first, engine_of(empty_database) as second:
        await asyncio.wait_for(asyncio.gather(migrate(first, passwords), migrate(second, passwords)), 60)
        assert await every_catalogue(first) == await every_catalogue(admin)


async def test_failed_migration_does_not_block_the_next(empty_database: str, passwords: Mapping[str, str]) -> None:
    async with engine_of(empty_database) as engine:
        incomplete = {service: password for service, password in passwords.items() if service != "people"}
        with pytest.raises(KeyError):
            await migrate(engine, incomplete)
        async with engine_of(empty_database) as next_engine:
            await asyncio.wait_for(migrate(next_engine, passwords), 60)


async def test_password_may_contain_any_character(database: str, passwords: Mapping[str, str]) -> None:
    password = 'it\'s "odd" \\ %s %(x)s :x $1 {y} ; -- é🙂'
    async with engine_of(database) as engine:
        try:
            await migrate(engine, {"console": password}, ["console"])
            async with engine_of(as_role(database, "console", password)) as console, console.connect() as connection:
                assert await connection.scalar(text("SELECT current_user")) == "esrbridge_console"
            await assert_login_refused(as_role(database, "console", passwords["console"]))
        finally:
            await migrate(engine, passwords, ["console"])


async def assert_login_refused(url: str) -> None:
    with pytest.raises(asyncpg.InvalidPasswordError):
        await asyncpg.connect(url)  # type: ignore[no-untyped-call]


# --- keys -------------------------------------------------------------------------------------------------------


@each_service
async def test_the_trust_leads_every_primary_key_and_every_unique_index(admin: AsyncEngine, service: str) -> None:
    query = text(
        "SELECT i.indexrelid::regclass::text, pg_get_indexdef(i.indexrelid, 1, true) AS first FROM pg_index i "
        "JOIN pg_class c ON c.oid = i.indrelid WHERE c.relnamespace = CAST(:schema AS regnamespace) AND i.indisunique "
        "AND c.relname <> 'alembic_version'"
    )
    async with admin.connect() as connection:
        indexes = (await connection.execute(query, {"schema": service})).all()
        tables = await connection.scalar(
            text("SELECT count(*) FROM pg_tables WHERE schemaname = :schema AND tablename <> 'alembic_version'"),
            {"schema": service},
        )
    assert [name for name, first in indexes if first != "vpd"] == []
    assert len(indexes) >= tables == len(METADATA[service].tables)


# --- isolation between services ---


@each_service
async def test_a_service_can_work_on_its_own_tables_and_on_no_other_services(
    module_database: str, passwords: Mapping[str, str], service: str
) -> None:
    connection = await asyncpg.connect(as_role(module_database, service, passwords[service]))  # type: ignore[no-untyped-call]
    try:
        for owner, table in TABLES:
            name = f"{owner}.{table.name}"
            if owner == service:
                await connection.execute(f"SELECT * FROM {name}")
                await connection.execute(f"DELETE FROM {name} WHERE false")
                await connection.execute(f"UPDATE {name} SET vpd = vpd WHERE false")
            else:
                for statement in (f"SELECT 1 FROM {name}", f"DELETE FROM {name}", f"INSERT INTO {name} DEFAULT VALUES"):
                    with pytest.raises(asyncpg.InsufficientPrivilegeError):
                        await connection.execute(statement)
    finally:
        await connection.close()


@each_service
async def test_a_services_schema_is_open_to_its_own_two_roles_only(admin: AsyncEngine, service: str) -> None:
    query = text(
        "SELECT rolname FROM pg_roles WHERE rolname LIKE 'esrbridge%' "
        "AND has_schema_privilege(rolname, :schema, CAST(:right AS text))"
    )
    async with admin.connect() as connection:
        users = set(await connection.scalars(query, {"schema": service, "right": "USAGE"}))
        creators = set(await connection.scalars(query, {"schema": service, "right": "CREATE"}))
    assert users == {f"esrbridge_{service}", f"esrbridge_{service}_reader"}
    assert creators == set()


FORBIDDEN: Final = [
    "SELECT * FROM {schema}.alembic_version",
    "UPDATE {schema}.alembic_version SET version_num = 'x'",
    "CREATE TABLE {schema}.mine (id int)",
    "ALTER TABLE {schema}.outbox ADD COLUMN mine int",
    "ALTER TABLE {schema}.outbox DISABLE ROW LEVEL SECURITY",
    "ALTER TABLE {schema}.outbox OWNER TO CURRENT_USER",
    "CREATE POLICY all_trusts ON {schema}.outbox FOR SELECT USING (true)",
    "DROP POLICY one_trust ON {schema}.outbox",
    "CREATE INDEX ON {schema}.outbox (messages)",
    "TRUNCATE {schema}.outbox",
    "DROP TABLE {schema}.outbox",
    "DROP SCHEMA {schema} CASCADE",
    "CREATE SCHEMA mine",
    "CREATE TABLE public.mine (id int)",
    "CREATE ROLE mine",
    "SET ROLE postgres",
    "SET ROLE esrbridge_{neighbour}",
    "SET ROLE esrbridge_{neighbour}_reader",
    "GRANT esrbridge_{neighbour} TO CURRENT_USER",
    "COPY {schema}.outbox TO '/tmp/stolen'",
    "SELECT pg_read_file('/etc/passwd')",
]


@each_service
async def test_a_service_cannot_change_its_schema_or_its_own_rights(
    module_database: str, passwords: Mapping[str, str], service: str
) -> None:
    neighbour = SERVICES[SERVICES.index(service) - 1]
    connection = await asyncpg.connect(as_role(module_database, service, passwords[service]))  # type: ignore[no-untyped-call]
    try:
        for statement in FORBIDDEN:
            with pytest.raises(asyncpg.InsufficientPrivilegeError):
                await connection.execute(statement.format(schema=service, neighbour=neighbour))
    finally:
        await connection.close()


async def test_roles_have_no_special_attributes(admin: AsyncEngine) -> None:
    async with admin.connect() as connection:
        roles = (
            await connection.execute(
                text(
                    "SELECT rolname, rolcanlogin FROM pg_roles WHERE rolname LIKE 'esrbridge%' AND NOT "
                    "(rolsuper OR rolbypassrls OR rolcreaterole OR rolcreatedb OR rolreplication OR rolinherit)"
                )
            )
        ).all()
    logins = {f"esrbridge_{service}": True for service in SERVICES}
    assert dict(map(tuple, roles)) == logins | {f"{login}_reader": False for login in logins}


# --- isolation between trusts ---


async def test_every_table_of_every_service_has_a_trust_and_row_security(admin: AsyncEngine) -> None:
    assert [f"{service}.{table.name}" for service, table in TABLES if "vpd" not in table.columns] == []
    query = text(
        "SELECT relnamespace::regnamespace::text || '.' || relname FROM pg_class "
        "WHERE relkind = 'r' AND relrowsecurity AND relnamespace::regnamespace::text = ANY(:schemas)"
    )
    async with admin.connect() as connection:
        secured = set(await connection.scalars(query, {"schemas": list(SERVICES)}))
    assert secured == {f"{service}.{table.name}" for service, table in TABLES}


@each_service
async def test_a_reader_sees_the_rows_of_its_trust_only_and_can_change_none(
    module_database: str, passwords: Mapping[str, str], service: str
) -> None:
    tables = METADATA[service].sorted_tables
    async with engine_of(as_role(module_database, service, passwords[service]), pool=2) as engine:
        await fill_tables(engine, tables, "991", "992")
        reader = TrustReader(engine, service)
        for vpd, visible in (
            ("991", ["991"]),
            ("992", ["992"]),
            ("99", []),
            ("", []),
            ("99%", []),
            ("991' OR 'a'='a", []),
        ):
            async with reader.trust(vpd) as connection:
                await assert_trusts(connection, tables, visible)
                await assert_trusts(connection, tables, ["992"] if vpd == "992" else [], only="992")
        for table in tables:
            for change in (
                insert(table).values(sample_row(table, "991")),
                update(table).values(vpd="991"),
                delete_rows(table),
            ):
                with pytest.raises(ProgrammingError, match=f"permission denied for table {table.name}"):
                    await change_as_reader(reader, change)
        async with engine.connect() as connection:
            await assert_trusts(connection, tables, ["991", "992"])


async def fill_tables(engine: AsyncEngine, tables: list[Table], *vpds: str) -> None:
    async with engine.begin() as connection:
        for table in tables:
            await connection.execute(insert(table), [sample_row(table, vpd) for vpd in vpds])


async def assert_trusts(connection: AsyncConnection, tables: list[Table], expected: list[str], only: str = "") -> None:
    """Assert that each table shows one row for each expected trust. ``only`` asks for one trust's rows."""
    condition = f"WHERE vpd = '{only}'" if only else ""
    queries = (
        f"SELECT '{table.name}', ARRAY(SELECT vpd FROM {table.fullname} {condition} ORDER BY 1)" for table in tables
    )
    visible = await connection.execute(text(" UNION ALL ".join(queries)))
    assert dict(visible.all()) == {table.name: expected for table in tables}


async def change_as_reader(reader: TrustReader, change: Any) -> None:
    async with reader.trust("991") as connection:
        await connection.execute(change)


@each_service
async def test_a_reader_for_whom_no_trust_is_set_sees_nothing(
    module_database: str, passwords: Mapping[str, str], service: str
) -> None:
    tables = METADATA[service].sorted_tables
    async with engine_of(as_role(module_database, service, passwords[service]), pool=2) as engine:
        await fill_tables(engine, tables, "991")
        for _ in range(2):  # never set in this session, then left over from a transaction that has ended
            async with engine.begin() as connection:
                await connection.execute(text(f"SET LOCAL ROLE esrbridge_{service}_reader"))
                await assert_trusts(connection, tables, [])
            async with TrustReader(engine, service).trust("991") as connection:
                await assert_trusts(connection, tables, ["991"])


@each_service
async def test_reader_cannot_read_global_tables_or_other_services(
    module_database: str, passwords: Mapping[str, str], service: str
) -> None:
    neighbour = SERVICES[SERVICES.index(service) - 1]
    async with engine_of(as_role(module_database, service, passwords[service])) as engine:
        reader = TrustReader(engine, service)
        for forbidden in (f"{service}.alembic_version", f"{neighbour}.outbox"):
            with pytest.raises(DBAPIError, match="permission denied"):
                await change_as_reader(reader, text(f"SELECT * FROM {forbidden}"))


async def test_a_readers_role_and_trust_end_with_its_transaction(
    module_database: str, passwords: Mapping[str, str]
) -> None:
    async with engine_of(as_role(module_database, "people", passwords["people"]), pool=2) as engine:
        async with TrustReader(engine, "people").trust("991") as connection:
            assert await connection.scalar(text("SELECT current_user")) == "esrbridge_people_reader"
        async with engine.connect() as connection:
            assert await connection.scalar(text("SELECT current_user")) == "esrbridge_people"
            assert not await connection.scalar(text("SELECT current_setting('esrbridge.vpd', true)"))
