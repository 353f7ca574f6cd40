"""The lists of mappings that both simulated plugins store for their pages, one for each trust."""

import hashlib
import json
import sqlite3
from typing import Final

from shared.common.json_types import Json

SCHEMA: Final = "create table if not exists plugin_mappings (prefix text primary key, content text not null);"


def save_list(db: sqlite3.Connection, prefix: str, content: str) -> None:
    """Replace a trust's list."""
    db.execute("insert or replace into plugin_mappings values (?, ?)", (prefix, content))


def load_list(db: sqlite3.Connection, prefix: str) -> str:
    """Return a trust's list as JSON, or an empty text if it has sent none."""
    row = db.execute("select content from plugin_mappings where prefix = ?", (prefix,)).fetchone()
    return str(row["content"]) if row else ""


def list_mappings(db: sqlite3.Connection, prefix: str) -> list[Json]:
    """Return the mappings in a trust's list."""
    content = load_list(db, prefix)
    return json.loads(content)["mappings"] if content else []


def load_digest(db: sqlite3.Connection, prefix: str) -> str:
    """Return the digest that the feed reports."""
    content = load_list(db, prefix)
    return content and hashlib.sha256(content.encode()).hexdigest()
