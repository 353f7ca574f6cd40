"""An import puts back every row of one trust, or changes nothing."""

import asyncio
import json
from collections import defaultdict
from zipfile import ZipFile

import asyncpg
import pytest
from sqlalchemy import insert

from esrbridge.moving import importing, pausing
from esrbridge.moving.later_decisions import is_decision
from shared.catalogue import list_operations
from shared.db.engine import make_engine
from shared.db.export_trust import OMITTED_TABLES
from tests.support.cli import run_cli
from tests.support.databases import copied_database, execute_sql
from tests.support.tables import TABLES, sample_row

MOVES, STAYS = "991", "992"
COMPARED = [table.fullname for _, table in TABLES if table.name not in (*OMITTED_TABLES, "retellings")]
ADD_SETTINGS = "INSERT INTO settings.revisions (part, said, starts_at) VALUES ('991', '{}', now())"
ODD_TEXT = "a \\ \"b\"\t\x01\n\\.\n''é"


class Installation:
    def __init__(self, url, folder):
        self.url, self.folder = url, folder
        for disk in ("files", "archive"):
            (folder / disk / MOVES).mkdir(parents=True)
        self.disks = ("--files", folder / "files", "--archive", folder / "archive")

    def run(self, *arguments, code=0):
        return run_cli(
            "admin", *arguments, "--why", "moving", code=code, env={"ESRBRIDGE_ADMIN_DATABASE_URL": self.url}
        )

    def load(self, file, *options, vpd=MOVES, code=0):
        return self.run("import", vpd, file, *self.disks, *options, code=code)

    def fill(self, *vpds):
        async def fill():
            engine = make_engine(self.url, name="test")
            async with engine.begin() as connection:
                for table in (table for _, table in TABLES if table.name != "outbox"):
                    await connection.execute(insert(table), [sample_row(table, vpd) for vpd in vpds])
            await engine.dispose()

        asyncio.run(fill())

    def query(self, statement):
        async def query():
            connection = await asyncpg.connect(self.url)
            rows = await connection.fetch(statement)
            await connection.close()
            return [row[0] for row in rows]

        return asyncio.run(query())

    def read_rows(self, vpd):
        selects = (f"SELECT '{name}' || CAST(t.* AS text) FROM {name} t WHERE vpd = '{vpd}'" for name in COMPARED)
        return sorted(self.query(" UNION ALL ".join(selects)))

    def read_state(self):
        paused = self.query("SELECT vpd FROM settings.pauses WHERE is_importing OR reason <> ''")
        return self.read_rows(MOVES), self.read_rows(STAYS), sorted(self.folder.rglob("*")), paused


@pytest.fixture(scope="module")
def old(postgres_url, migrated_template, tmp_path_factory):
    with copied_database(postgres_url, migrated_template) as url:
        home = Installation(url, tmp_path_factory.mktemp("old"))
        home.fill(STAYS, MOVES)
        execute_sql(url, f"UPDATE outbound.accounts SET seen = 'null', awaited = NULL, person_id = '{ODD_TEXT}'")
        (home.folder / "archive" / MOVES / "abc.dat").write_text("a file")
        home.export = home.folder / "export.zip"
        home.run("export", MOVES, home.export, *home.disks)
        yield home


@pytest.fixture
def new(database, tmp_path):
    execute_sql(database, ADD_SETTINGS)
    return Installation(database, tmp_path / "new")


def test_every_table_arrives_unchanged_and_new_rows_get_free_numbers(old, new):
    new.fill(STAYS)
    others = new.read_rows(STAYS)

    new.run("pause", MOVES)
    assert "Import it" in new.run("resume", MOVES, code=2).stderr
    new.load(old.export, "--yes")
    new.run("resume", MOVES)

    assert len(new.read_rows(MOVES)) == len(COMPARED)
    assert (new.read_rows(MOVES), new.read_rows(STAYS)) == (old.read_rows(MOVES), others)
    assert new.query("SELECT nextval('outbound.plans_number_seq') > max(number) FROM outbound.plans") == [True]
    assert (new.folder / "archive" / MOVES / "abc.dat").read_text() == "a file"
    assert new.query("SELECT vpd FROM people.retellings WHERE why = 'an import'") == [MOVES]
    assert old.read_state()[-1] == new.read_state()[-1] == []


def test_existing_trust_is_shown_first_and_kept(old, new, tmp_path):
    new.fill(MOVES)
    before = new.read_state()

    assert "It replaces the trust's data here. People: 1." in new.load(old.export).stdout
    assert "--keep" in new.load(old.export, "--yes", code=2).stderr
    assert "already exists" in new.load(old.export, "--yes", "--keep", old.export, code=2).stderr
    assert "not 992" in new.load(old.export, "--yes", vpd=STAYS, code=2).stderr
    assert "no settings for trust 991" in old.load(old.export, code=2).stderr
    assert new.read_state() == before

    new.load(old.export, "--yes", "--keep", tmp_path / "kept.zip")
    assert new.read_rows(MOVES) != before[0]
    new.load(tmp_path / "kept.zip", "--yes", "--keep", tmp_path / "again.zip")
    assert new.read_rows(MOVES) == before[0]
    actions = [deed.split()[0] for deed in new.query("SELECT action FROM settings.audit ORDER BY id")]
    assert actions == ["exported", "imported", "exported", "imported"]


def test_every_kind_of_decision_is_listed_and_no_reading_is():
    for operation in list_operations():
        if operation.audit:
            action = operation.audit.action.format_map(defaultdict(lambda: "accept"))
            assert is_decision(action) == operation.is_decision, action
    assert is_decision("people: erase by force")


def test_a_restore_keeps_a_rollback_of_completions_and_a_move_back_keeps_nothing(new, tmp_path):
    new.fill(MOVES)
    execute_sql(new.url, "UPDATE outbound.stages SET stage = 'completions', state = 'approved'")
    execute_sql(new.url, "UPDATE outbound.completions SET barred = false")
    new.run("export", MOVES, tmp_path / "export.zip", *new.disks, "--hand-over")

    def withdraw_and_import(keep):
        execute_sql(new.url, "DELETE FROM outbound.stages; UPDATE outbound.completions SET barred = true")
        new.load(tmp_path / "export.zip", "--yes", "--keep", tmp_path / keep)
        approved = new.query("SELECT stage FROM outbound.stages WHERE state = 'approved'")
        return approved, new.query("SELECT barred FROM outbound.completions")

    assert withdraw_and_import("moved.zip") == (["completions"], [False])
    new.run("resume", MOVES)
    entry = "'991', now(), 'sam', 'plan: roll back', 'completions', '', ''"
    execute_sql(new.url, f"INSERT INTO settings.audit (vpd, at, who, action, subject, key, why) VALUES ({entry})")
    assert withdraw_and_import("restored.zip") == ([], [True])


def rewrite(source, target, changes):
    with ZipFile(source) as original, ZipFile(target, "w") as copy:
        for name, content in ({name: original.read(name) for name in original.namelist()} | changes).items():
            if content is not None:
                copy.writestr(name, content)
    return target.read_bytes()


def test_damaged_export_changes_nothing(old, new, tmp_path):
    whole, file, people = old.export.read_bytes(), tmp_path / "bad.zip", "tables/people.people.jsonl"
    with ZipFile(old.export) as bundle:
        manifest, person = json.loads(bundle.read("manifest.json")), bundle.read(people)
    later = manifest | {"revisions": manifest["revisions"] | {"people": "people_9999"}}
    del manifest["rows"]["people.people"]
    unchecked = {"contents.json": "{}"}
    edits = [
        ("is missing", {"raw/abc.dat": None}),
        ("has been changed", {people: person.replace(b'"x"', b'"y"')}),
        ("has been changed", unchecked | {people: b""}),
        ("does not fit", unchecked | {people: person.replace(b'"991"', b'"992"')}),
        ("does not fit", unchecked | {people: b"{\n"}),
        ("does not fit", unchecked | {"manifest.json": json.dumps(manifest)}),
        ("Upgrade both", unchecked | {"manifest.json": json.dumps(later)}),
    ]
    cases = [("damaged", content) for content in (b"", whole[:-200], whole[:100] + bytes(50) + whole[150:])]
    cases += [(message, rewrite(old.export, file, changes)) for message, changes in edits]
    before = new.read_state()
    for message, content in cases:
        file.write_bytes(content)
        assert message in new.load(file, "--yes", code=2).stderr
    assert new.read_state() == before


def test_import_blocks_no_other_trust_and_an_interruption_changes_nothing(old, new, tmp_path, monkeypatch):
    new.fill(MOVES)
    rows, _, files, _ = new.read_state()
    seen = []

    async def interrupt(*_):
        """Runs when every table has been replaced, just before the commit."""
        async with asyncio.timeout(30):
            await asyncio.to_thread(new.fill, STAYS)
        seen.append(await asyncio.to_thread(new.run, "resume", MOVES, code=2))
        raise ConnectionResetError

    monkeypatch.setattr(importing, "list_superseded", interrupt)
    new.load(old.export, "--yes", "--keep", tmp_path / "kept.zip", code=2)

    assert "another command is moving" in seen[0].stderr
    assert new.read_state() == (rows, new.read_rows(STAYS), files, [])


def test_handover_that_cannot_finish_leaves_the_trust_served(new, tmp_path, monkeypatch):
    new.fill(MOVES)
    before = new.read_state()

    def hand_over(vpd):
        return new.run("export", vpd, tmp_path / "export.zip", *new.disks, "--hand-over", code=2).stderr

    assert "nothing is stored" in hand_over("919")
    execute_sql(new.url, "INSERT INTO people.outbox (vpd, messages) VALUES ('991', '')")
    assert "work in progress" in hand_over(MOVES)
    monkeypatch.setattr(pausing, "STOP_TIMEOUT_SECONDS", 0.01)
    execute_sql(new.url, "INSERT INTO settings.leases VALUES ('991', 1, 'infinity')")
    assert "has not stopped" in hand_over(MOVES)
    assert new.read_state() == before
