"""Fetches a story's tables, and follows its feed, as a trust's own systems would."""

import csv
import re
from pathlib import Path

import duckdb

from shared.warehouse.tables import TABLES

GUIDE = Path(__file__).parents[3] / "docs/connecting/warehouse.md"


def fetch(trust, set_id="latest"):
    """Return a set's description, and its tables as lists of rows. The files stay in ``get_folder``."""
    found = trust.run("reports tables fetch", "--set", set_id, "--reveal", "--output", get_folder(trust), "--json")
    tables = {}
    for name in found["tables"]:
        with (get_folder(trust) / f"{name}.csv").open(encoding="utf-8-sig", newline="") as file:
            tables[name] = list(csv.DictReader(file))
        keys = [tuple(row[column] for column in TABLES[name].key) for row in tables[name]]
        assert len(set(keys)) == len(keys), f"{name} repeats a key"
        assert {(row["trust"], row["day"]) for row in tables[name]} <= {(trust.vpd, found["day"])}
    return found, tables


def get_folder(trust):
    return trust.folder.parent / "tables"


def run_guide_sql(folder, column="subject"):
    """Return (valid, required, percent) by group, from the guide's query. The guide says to replace ``subject``."""
    (sql,) = re.findall(r"```sql\n(.*?)```", GUIDE.read_text(encoding="utf-8"), re.DOTALL)
    with duckdb.connect(config={"file_search_path": str(folder)}) as database:
        rows = database.sql(re.sub(r"\bsubject\b", column, sql)).fetchall()
    return {name: (valid, required, percent) for name, valid, required, percent, _ in rows}


class FeedReader:
    """Keeps a copy of the people, as docs/reference/feed.md says."""

    def __init__(self, trust):
        self._trust = trust
        self._after = ""
        self.people = {}

    def read(self):
        """Apply the new events, and return them as (type, person ID)."""
        told = []
        while events := self._trust.run("reports feed", "--json", "--limit", 7, "--after", self._after):
            for event in events:
                told.append((event["type"], event["subject"]))
                self.people.pop(event["subject"], None)
                if row := event["data"]["person"]:
                    self.people[event["subject"]] = {name: _to_cell(value) for name, value in row.items()}
            self._after = events[-1]["id"]
        return told


def index_people(tables):
    """Return the table ``people`` in the form of ``FeedReader.people``."""
    columns = TABLES["people"].row.__struct_fields__
    return {row["person_id"]: {name: row[name] for name in columns} for row in tables["people"]}


def _to_cell(value):
    return str(value).lower() if isinstance(value, bool) else value or ""
