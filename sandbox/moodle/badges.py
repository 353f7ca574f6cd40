"""Badges for courses and competencies, which the simulated Moodle's cron awards with an e-mail."""

import json
import sqlite3
from collections.abc import Sequence, Set
from typing import Final

from sandbox.moodle import mail

SCHEMA: Final = """
create table if not exists badge (id integer primary key, kind text not null, idnumbers text not null);
create table if not exists badge_award (badge integer not null, user integer not null, primary key (user, badge));
"""

COURSE: Final = "course"
COMPETENCY: Final = "competency"

Attainment = tuple[str, str]
"""``COURSE`` or ``COMPETENCY``, and its idnumber."""

_ATTAINMENTS: Final = """
select 'course', idnumber from completion join course c on c.id = course where user = :user and completed union
select 'competency', idnumber from rating join competency c on c.id = competency where user = :user and grade > 1"""


def add_badge(db: sqlite3.Connection, kind: str, idnumbers: Sequence[str]) -> None:
    """Add a badge that needs all of some courses, or any but the lowest rating in all of some competencies."""
    db.execute("insert into badge values (null, ?, ?)", (kind, json.dumps(idnumbers)))


def list_earned(db: sqlite3.Connection, user: int, gains: Set[Attainment] = frozenset()) -> set[int]:
    """Return the badges that a user lacks and has earned, or would earn with ``gains``."""
    query = "select * from badge where id not in (select badge from badge_award where user = ?)"
    lacking = db.execute(query, (user,)).fetchall()
    if not lacking:
        return set()
    attained = {*gains, *map(tuple, db.execute(_ATTAINMENTS, {"user": user}))}
    earned = set()
    for badge in lacking:
        if all((badge["kind"], idnumber) in attained for idnumber in json.loads(badge["idnumbers"])):
            earned.add(badge["id"])
    return earned


def award_badges(db: sqlite3.Connection) -> None:
    """Give everyone the badges that they have earned."""
    for (user,) in db.execute("select id from user where not deleted").fetchall():
        for badge in list_earned(db, user):
            db.execute("insert into badge_award values (?, ?)", (badge, user))
            mail.send(db, user, mail.BADGE_AWARDED)
