"""Turns on HR Import's flag for an account that the bridge has numbered, as soon as that is safe."""

import sqlite3
from typing import Final

from sandbox.totara import state
from sandbox.totara.state import TotaraSettings

_LOG_SECONDS: Final = 8 * 86_400


def offer(db: sqlite3.Connection, userid: int, idnumber: str) -> None:
    """Flag an account at once if the user feed removes nobody whom it does not list. Otherwise let it wait."""
    if state.find(db, "plugin_user_feed", removes_unlisted=0):
        state.update(db, "user", userid, {"totarasync": 1})
    else:
        db.execute("insert or replace into plugin_offer values (?, ?)", (userid, idnumber))


def note_user_feed(db: sqlite3.Connection, settings: TotaraSettings) -> None:
    """Store the settings that the user feed has run with. The real plugin reads them from Totara."""
    removes_unlisted = settings.all_records and settings.delete_mode != "keep"
    db.execute("insert or replace into plugin_user_feed values (1, ?)", (removes_unlisted,))


def accept_logged(db: sqlite3.Connection, now: int) -> None:
    """Flag the offered accounts whose idnumber the user feed has recently skipped or created."""
    offers = db.execute("select id, idnumber from plugin_offer join user using (id, idnumber)").fetchall()
    if not offers:
        return
    lines = db.execute(
        "select info from log where element = 'user' and action in ('checksanity', 'createuser') and time > ?",
        (now - _LOG_SECONDS,),
    )
    words = {word for line in lines for word in line["info"].rstrip(".").split()}
    for user in offers:
        if user["idnumber"] in words:
            state.update(db, "user", user["id"], {"totarasync": 1})
            db.execute("delete from plugin_offer where id = ?", (user["id"],))
