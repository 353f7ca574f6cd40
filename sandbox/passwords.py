"""Who knows each account's password, for both simulated products. No password itself is stored."""

import sqlite3
from typing import Final

SCHEMA: Final = "create table if not exists password (id integer primary key, known_to text);"
"""``known_to`` is the address to which it was sent, empty if it was sent to nobody, and null if there is none."""


def record_sent(db: sqlite3.Connection, user_id: int) -> None:
    """Give an account a new password, which went to its present address."""
    db.execute('insert or replace into password select id, lower(email) from "user" where id = ?', (user_id,))


def record_set(db: sqlite3.Connection, user_id: int) -> None:
    """Give an account a new password without sending it."""
    db.execute("insert or replace into password values (?, '')", (user_id,))


def remove(db: sqlite3.Connection, user_id: int) -> None:
    """Leave an account without a password."""
    db.execute("insert or replace into password values (?, null)", (user_id,))


def is_removed(db: sqlite3.Connection, user_id: int) -> bool:
    """Whether an account has been left without a password."""
    return bool(db.execute("select 1 from password where id = ? and known_to is null", (user_id,)).fetchone())
