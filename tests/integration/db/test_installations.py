"""Several installations on one server, and the manual's backup and restore with an owner that has only CREATEROLE."""

import asyncio
from dataclasses import dataclass, replace

import asyncpg
import pytest
from sqlalchemy import text
from sqlalchemy.engine import make_url

from shared.db.engine import TrustReader, make_engine
from shared.db.releases import SERVICES
from tests.support.cli import run_cli
from tests.support.databases import execute_sql, tune_for_tests
from tests.support.manual import create_owned_database, read_commands, run_shell
from tools.servers import postgres

pytestmark = pytest.mark.sweep(3)

ADD_ROW = "INSERT INTO console.letter_staff VALUES ('{vpd}', '', '')"
LIST_ROWS = "SELECT vpd FROM console.letter_staff ORDER BY vpd"


def change_url(url, **parts):
    return make_url(url).set(**parts).render_as_string(hide_password=False)


@dataclass
class Installation:
    owner_url: str
    password: str
    prefix: str = ""

    @property
    def settings(self):
        passwords = {f"ESRBRIDGE_{service.upper()}_PASSWORD": self.password for service in SERVICES}
        return passwords | {"ESRBRIDGE_ADMIN_DATABASE_URL": self.owner_url, "ESRBRIDGE_ROLE_PREFIX": self.prefix}

    @property
    def service_url(self):
        return change_url(self.owner_url, username=f"{self.prefix or 'esrbridge'}_console", password=self.password)

    def migrate(self, *options, code=0):
        return run_cli("admin", "migrate", *options, code=code, env=self.settings).stderr

    def run_manual(self, heading, folder, **options):
        return run_shell(read_commands("reference/postgresql.md", heading), folder, **options, **self.settings)

    def add_row(self, vpd):
        execute_sql(self.service_url, ADD_ROW.format(vpd=vpd))

    def list_rows(self):
        """Return the rows as the service sees them, having checked that its reader sees one trust only."""

        async def read():
            engine = make_engine(self.service_url, name="test")
            try:
                async with TrustReader(engine, "console").trust("991") as connection:
                    assert (await connection.scalars(text(LIST_ROWS))).all() == ["991"]
                async with engine.connect() as connection:
                    return (await connection.scalars(text(LIST_ROWS))).all()
            finally:
                await engine.dispose()

        return asyncio.run(read())

    def assert_cannot_read(self, other):
        with pytest.raises(asyncpg.InsufficientPrivilegeError):
            execute_sql(change_url(self.service_url, database=make_url(other.owner_url).database), LIST_ROWS)


@pytest.fixture
def server(tmp_path):
    """A server of the test's own, because roles belong to the whole server."""
    with postgres(tmp_path / "server", prefer_wheel=True) as server:
        tune_for_tests(server.url)
        yield server.url


@pytest.fixture
def live(server):
    installation = Installation(create_owned_database(server, "live"), "live password")
    installation.migrate()
    installation.add_row("991")
    installation.add_row("992")
    return installation


def remove_role_comments(server):
    """Leave the roles as earlier releases did."""
    roles = [f"esrbridge_{service}{suffix}" for service in SERVICES for suffix in ("", "_reader")]
    execute_sql(server, *(f"COMMENT ON ROLE {role} IS NULL" for role in roles))


def test_a_second_installation_is_refused_until_it_has_a_prefix(server, live):
    second = Installation(create_owned_database(server, "second"), "second password")
    assert "belong to the database 'live'" in second.migrate(code=2)
    remove_role_comments(server)
    assert "set ESRBRIDGE_ROLE_PREFIX" in second.migrate(code=2)
    execute_sql(second.owner_url, "CREATE SCHEMA ingest", "DROP SCHEMA ingest")  # the refusal created nothing

    second.prefix = "staging"
    second.migrate()
    second.add_row("991")
    replace(second, prefix="").migrate()  # a database keeps its prefix
    live.migrate()
    assert (live.list_rows(), second.list_rows()) == (["991", "992"], ["991"])
    second.assert_cannot_read(live)
    live.assert_cannot_read(second)


def test_a_copy_that_shares_the_roles_is_refused_and_a_prefix_separates_it(server, live):
    remove_role_comments(server)
    execute_sql(server, "CREATE DATABASE copy TEMPLATE live OWNER esrbridge")
    copy = Installation(change_url(live.owner_url, database="copy"), "copy password")
    assert "belong to the database 'live'" in copy.migrate(code=2)
    live.migrate()
    copy.prefix = "copy"
    copy.migrate()
    assert live.list_rows() == copy.list_rows() == ["991", "992"]
    live.assert_cannot_read(copy)


def test_running_installation_upgrades_despite_an_older_copy(server, live):
    remove_role_comments(server)
    execute_sql(server, "CREATE DATABASE restored TEMPLATE live OWNER esrbridge")
    restored = replace(live, owner_url=change_url(live.owner_url, database="restored"))

    async def migrate_beside_a_service():
        connection = await asyncpg.connect(restored.service_url)
        try:
            await asyncio.to_thread(restored.migrate)
        finally:
            await connection.close()

    asyncio.run(migrate_beside_a_service())
    restored.migrate()


@pytest.mark.parametrize("prefix", ["Staging", "a-b", "a;b", "1a", "pg", "pg_a", "a" * 41])
def test_invalid_prefix_is_refused(empty_database, prefix):
    assert "ESRBRIDGE_ROLE_PREFIX must be" in Installation(empty_database, "password", prefix).migrate(code=2)


def test_the_owner_restores_in_place_and_a_damaged_dump_changes_nothing(live, tmp_path):
    live.run_manual("### Back up", tmp_path)
    dump = tmp_path / "bridge.dump"
    assert dump.stat().st_mode & 0o077 == 0
    live.add_row("993")
    content = dump.read_bytes()
    for damaged in (content[:-200], content[:1000]):
        dump.write_bytes(damaged)
        live.run_manual("### Restore", tmp_path, succeeds=False)
        assert live.list_rows() == ["991", "992", "993"]
    dump.write_bytes(content)
    live.run_manual("### Restore", tmp_path)
    assert live.list_rows() == ["991", "992"]


def test_a_restore_under_another_name_takes_the_roles_over_only_when_asked(server, live, tmp_path):
    live.run_manual("### Back up", tmp_path)
    restored = Installation(create_owned_database(server, "restored"), "new password")
    assert "--take-over-roles" in restored.run_manual("### Restore", tmp_path, succeeds=False)
    assert live.list_rows() == ["991", "992"]
    restored.migrate("--take-over-roles")
    restored.migrate()
    assert restored.list_rows() == ["991", "992"]
    assert "belong to the database 'restored'" in live.migrate(code=2)


def test_objects_created_by_a_superuser_are_transferred_to_the_owner(server, tmp_path):
    installation = Installation(create_owned_database(server, "live"), "password")
    superuser_url = change_url(server, database="live")
    execute_sql(server, "ALTER DATABASE live OWNER TO postgres")
    replace(installation, owner_url=superuser_url).migrate()
    installation.add_row("991")
    assert "See 'Migration is denied'" in installation.migrate(code=2)
    installation.run_manual("### Migration is denied", tmp_path, SUPERUSER_URL=superuser_url)
    installation.migrate()
    execute_sql(
        superuser_url, "CREATE TABLE public.of_the_platform (id int)", "GRANT SELECT ON of_the_platform TO PUBLIC"
    )
    installation.run_manual("### Back up", tmp_path)
    installation.run_manual("### Restore", tmp_path)
    assert installation.list_rows() == ["991"]
