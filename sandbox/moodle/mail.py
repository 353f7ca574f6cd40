"""The e-mails that the simulated Moodle sends."""

import sqlite3
from typing import Final

SCHEMA: Final = "create table if not exists mail (address text not null, subject text not null);"

BADGE_AWARDED: Final = "Badge awarded"
NEW_ACCOUNT: Final = "Invented Learning: New user account"
NEW_USERNAME: Final = "Invented Learning: your user name has changed"
COURSE_RESET: Final = "{course}: please take this course again"
WELCOME: Final = "Welcome to the course"
COURSE_COMPLETED: Final = "Course completed"


def send(db: sqlite3.Connection, user: int, subject: str) -> bool:
    """E-mail a user, and return whether anything was sent. Moodle skips suspended users and ``.invalid`` addresses."""
    cursor = db.execute(
        'insert into mail select email, ? from "user" '
        "where id = ? and not suspended and not deleted and email like '%@%' and email not like '%.invalid'",
        (subject, user),
    )
    return cursor.rowcount > 0
