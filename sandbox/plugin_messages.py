"""Both plugins' memory of the last login e-mail of each kind, which the real ones keep in user preferences."""

import sqlite3
from collections.abc import Callable
from typing import Final, Literal

from sandbox import passwords

SCHEMA: Final = """
create table if not exists plugin_message (
    userid integer not null, kind text not null, said text not null, primary key (userid, kind));
"""


def send_once(
    db: sqlite3.Connection, user_id: int, kind: str, send: Callable[[], bool]
) -> Literal["sent", "skipped", "not-sent"]:
    """Send an invitation unless this address has had one, or a user name unless it was the last one sent."""
    email, username = db.execute('select email, username from "user" where id = ?', (user_id,)).fetchone()
    message = (user_id, kind, email.lower() if kind == "invitation" else username)
    if db.execute("select 1 from plugin_message where (userid, kind, said) = (?, ?, ?)", message).fetchone():
        return "skipped"
    if not send():
        return "not-sent"
    db.execute("insert or replace into plugin_message values (?, ?, ?)", message)
    if kind == "invitation":
        passwords.record_sent(db, user_id)
    return "sent"


def revoke(db: sqlite3.Connection, user_id: int) -> None:
    """Remove a password. The invitation that had it no longer holds."""
    passwords.remove(db, user_id)
    db.execute("delete from plugin_message where (userid, kind) = (?, 'invitation')", (user_id,))
