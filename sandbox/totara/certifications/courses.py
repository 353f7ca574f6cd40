"""Learners' work. Each certification has one course, on both paths, which is a seminar or has two activities."""

import sqlite3
from typing import Final

from sandbox.totara import state
from sandbox.totara.certifications import state as certs
from sandbox.totara.certifications.rules import calculate_renewal
from sandbox.totara.certifications.state import CertificationRecord

CLASS: Final = "class"
NO_SHOW: Final = "no-show"
UPLOAD: Final = "upload"
HALVES: Final = frozenset({"first-half", "second-half"})
SCORM: Final = "scorm"
BLENDED: Final = frozenset({CLASS, SCORM})


def has_scorm(db: sqlite3.Connection, certifid: int) -> bool:
    """Whether the course needs a SCORM package as well as a class, which it does once anyone has used one."""
    return bool(state.find(db, "course_work", certifid=certifid, route=SCORM))


def record_work(db: sqlite3.Connection, userid: int, certifid: int, at: int, route: str) -> None:
    """Record some work, or correct a class's register. A complete course keeps its date, except in an upload."""
    key = {"userid": userid, "certifid": certifid}
    current = state.find(db, "course_work", is_archived=0, **key)
    parts = BLENDED if route == SCORM or (route == CLASS and has_scorm(db, certifid)) else HALVES
    is_whole = route != NO_SHOW and (route not in parts or {route, *(row["route"] for row in current)} >= parts)
    completed_at = certs.find_course_completion(db, userid, certifid)
    completes = is_whole and (not completed_at or (route == UPLOAD and at > completed_at))
    entries = [row for row in state.find(db, "course_work", time=at, **key) if row["route"] in (CLASS, NO_SHOW)]
    if entries and route in (CLASS, NO_SHOW):
        values = {"route": route, "completes": completes or entries[0]["completes"]}
        state.update(db, "course_work", entries[0]["id"], values)
    else:
        state.insert(db, "course_work", key | {"time": at, "route": route, "completes": completes})
    if completes or route in BLENDED:
        certs.record_event(db, at, certs.COURSE_EVENT, userid, certifid, "activity" if route in HALVES else route)


def is_followed(db: sqlite3.Connection, userid: int, certifid: int) -> bool:
    """Whether Totara certifies a user from their course, which needs an assignment without an exception."""
    key = {"userid": userid, "certifid": certifid}
    return bool(state.find(db, "certif_assignment", **key)) and not state.find(db, "certif_exception", **key)


def to_course_id(certifid: int) -> int:
    """Return the ID of a certification's course, which is far from those of the other courses."""
    return 10_000 * certifid


def certify_all_complete(db: sqlite3.Connection, zone: str) -> None:
    """Run the daily task that certifies those whose course is complete."""
    for userid, certifid in db.execute("select distinct userid, certifid from course_work").fetchall():
        certify_if_complete(db, userid, certifid, zone)


def certify_if_complete(db: sqlite3.Connection, userid: int, certifid: int, zone: str) -> None:
    """Certify an assigned user from their course."""
    completed_at = certs.find_course_completion(db, userid, certifid)
    if completed_at and is_followed(db, userid, certifid):
        certify(db, userid, certifid, completed_at, zone)


def certify(db: sqlite3.Connection, userid: int, certifid: int, at: int, zone: str) -> bool:
    """Certify a user, unless they are certified and their window is not open."""
    current = certs.get_record(db, userid, certifid)
    if current.state == certs.CERTIFIED:
        return False
    expires, opens = calculate_renewal(certs.get_terms(db, certifid, zone), at, current.expires, current.due)
    record = CertificationRecord(certs.CERTIFIED, at, opens, expires, expires, expires)
    certs.put_record(db, userid, certifid, record, at)
    certs.record_event(db, at, certs.COMPLETED_EVENT, userid, certifid)
    return True
