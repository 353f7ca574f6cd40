"""Bookings on seminars that are still to take place, which a suspension cancels."""

import sqlite3
from typing import Final

from sandbox.totara import state

_PAST_SECONDS: Final = 30 * 86_400


def book(db: sqlite3.Connection, userid: int, seminar: str, starts: int) -> None:
    """Book a user on a seminar's event."""
    state.insert(db, "booking", {"userid": userid, "seminar": seminar, "starts": starts})


def cancel_future(db: sqlite3.Connection, userid: int, now: int) -> None:
    """Cancel the bookings of a user who has been suspended. Nobody is told."""
    db.execute("update booking set cancelled = 1 where userid = ? and starts > ?", (userid, now))


def list_lost(db: sqlite3.Connection, now: int) -> list[sqlite3.Row]:
    """Return the recent and future cancelled bookings of open accounts that have not booked that seminar again."""
    return db.execute(
        "select b.* from booking b join user u on u.id = b.userid and not u.suspended "
        "where cancelled and starts > ? and not exists "
        "(select 1 from booking n where (n.userid, n.seminar) = (b.userid, b.seminar) and n.id > b.id) order by b.id",
        (now - _PAST_SECONDS,),
    ).fetchall()
