"""The list of who must do what, which the plugins of both LMSs page in the same way."""

import json
import re
import sqlite3
from collections.abc import Callable
from typing import Final

from shared.common.json_types import Json

USERS_PER_PAGE: Final = 1_000


def has_person(db: sqlite3.Connection, userid: int) -> bool:
    """Whether an account has the key of someone in any trust."""
    (key,) = db.execute("select key from plugin_user where id = ?", (userid,)).fetchone()
    return re.match(r"\d{3,4}-", key) is not None


def list_page(db: sqlite3.Connection, cursor: str, describe: Callable[[int], Json]) -> Json:
    """Return a page of users. ``describe`` gives a user's assignments and ends. A deletion is not dated."""
    query = "select * from plugin_user where id > ? and not deleted order by id limit ?"
    users = db.execute(query, (int(cursor or 0), USERS_PER_PAGE)).fetchall()
    records = [
        {
            "id": user["id"],
            "key": user["key"],
            "name": f"{user['firstname']} {user['lastname']}",
            "is_suspended": bool(user["suspended"]),
            "deleted_on": None,
            **describe(user["id"]),
        }
        for user in users
    ]
    last = str(users[-1]["id"]) if users else cursor
    return {"records": json.dumps(records), "cursor": last, "more": len(users) == USERS_PER_PAGE}
