"""Records, previews and withdraws completions and evidence."""

from collections.abc import Callable
from functools import partial
from typing import Final

from sandbox.moodle import badges
from sandbox.moodle.courses import is_enrolled
from sandbox.moodle.plugin import competencies
from sandbox.moodle.plugin.comparison import apply_ledger, compare_users
from sandbox.moodle.plugin.context import Context, build_outcome, refuse
from sandbox.moodle.plugin.criteria import UNKNOWN
from sandbox.moodle.plugin.ledger import HISTORY, RESET, WITHDRAWN, Ledger, Record
from sandbox.moodle.plugin.work import reset_course
from sandbox.site_calendar import is_day
from shared.common.json_types import Json

_MAX_REFERENCE_LENGTH: Final = 255


def record_completions(context: Context, rows: list[Json], *, is_preview: bool = False) -> list[Json]:
    """Complete courses, enrolling users if need be. A preview also accepts users who have no account yet."""
    record = partial(_record_day, enrolled=set(), is_preview=is_preview)
    if is_preview:
        record = partial(_count_badge_emails, preview=record, gains={})
    defaults = {"enrols": False, "emails": 0} if is_preview else {"enrols": False}
    return [defaults | outcome for outcome in _run_rows(context, rows, record, is_preview=is_preview)]


def withdraw_completions(context: Context, rows: list[Json]) -> list[Json]:
    """Withdraw completions. An earlier one that is still valid becomes current again."""
    return _run_rows(context, rows, _withdraw_day, is_preview=False)


def remove_record(ledger: Ledger, record: Record, state: str) -> None:
    """Remove a record. If it is what the user's work had completed, the course is reset."""
    is_earned = record.origin != "bridge" and record.state != RESET
    ledger.remove(record, state)
    earlier = ledger.own
    if record.basis == UNKNOWN and earlier and earlier.state == RESET and not ledger.is_due(earlier):
        earlier.state = HISTORY  # what looked like its reset was a recalculation
    if is_earned and ledger.shown and not ledger.has_own_work:
        reset_course(ledger, record)
    apply_ledger(ledger)


def add_evidence(context: Context, rows: list[Json]) -> list[Json]:
    """Add items. An existing reference is updated."""
    outcomes = []
    for row in rows:
        user, completed = context.find_user(row["user"]), context.calendar.to_midnight(row["completed"])
        if isinstance(user, str):
            outcomes.append(refuse(user))
        elif completed <= 0 or len(row["reference"]) > _MAX_REFERENCE_LENGTH:
            outcomes.append(refuse("date-invalid" if completed <= 0 else "write-failed"))
        else:
            item = (user["id"], row["reference"], row["name"], completed, context.calendar.to_midnight(row["expires"]))
            context.db.execute("insert or replace into plugin_evidence values (?, ?, ?, ?, ?)", item)
            outcomes.append(build_outcome("added"))
    return outcomes


def withdraw_evidence(context: Context, rows: list[Json]) -> list[Json]:
    """Delete items by their reference."""
    users = [context.find_user(row["user"]) for row in rows]
    items = [(user["id"], row["reference"]) for user, row in zip(users, rows, strict=True) if not isinstance(user, str)]
    context.db.executemany("delete from plugin_evidence where user = ? and reference = ?", items)
    return [refuse(user) if isinstance(user, str) else build_outcome("withdrawn") for user in users]


def _run_rows(
    context: Context, rows: list[Json], write: Callable[[Ledger, Json], Json], *, is_preview: bool
) -> list[Json]:
    """Compare the rows' users first, so that a person's earlier change is not taken for the bridge's."""
    users: dict[str, int | str] = {}
    for index, key in enumerate(dict.fromkeys(row["user"] for row in rows)):
        user = context.find_user(key)
        is_awaited = is_preview and user == "unknown-account"
        users[key] = -1 - index if is_awaited else user if isinstance(user, str) else user["id"]
    ledgers = compare_users(context, (user for user in users.values() if isinstance(user, int)))
    outcomes = []
    for row in rows:
        user_id, course = users[row["user"]], context.courses_by_idnumber.get(row["course"])
        if isinstance(user_id, str):
            outcomes.append(refuse(user_id))
        elif not course or not _has_valid_dates(context, row):
            outcomes.append(refuse("date-invalid" if course else "unknown-certification"))
        else:
            outcomes.append(write(ledgers[user_id].setdefault(course.id, Ledger(context, user_id, course)), row))
    return outcomes


def _has_valid_dates(context: Context, row: Json) -> bool:
    return context.calendar.to_midnight(row["completed"]) > 0 and (not row.get("expires") or is_day(row["expires"]))


def _record_day(ledger: Ledger, row: Json, *, enrolled: set[tuple[int, int]], is_preview: bool) -> Json:
    """Record a day, or give a copy of that day a new expiry. ``enrolled`` holds this call's enrolments."""
    db, to_midnight, key = ledger.context.db, ledger.context.calendar.to_midnight, (ledger.course.id, ledger.user)
    if existing := ledger.present.get(row["completed"]):
        if _change_expiry(ledger, existing, to_midnight(row["expires"])) and not is_preview:
            apply_ledger(ledger)
        return build_outcome("held")
    record = ledger.create_record(to_midnight(row["completed"]), "bridge", to_midnight(row["expires"]))
    enrols = key not in enrolled and not is_enrolled(db, *key)
    if code := _check_record(ledger, record, enrols=enrols):
        return refuse(code)
    ledger.add(record)
    enrolled.add(key)
    if not is_preview:
        if enrols:
            values = (*key, ledger.context.tick() // 1_000_000)
            db.execute("insert into enrolment values (?, ?, 'manual', ?)", values)
            db.execute("replace into plugin_enrolment (course, user, created) values (?, ?, ?)", values)
        apply_ledger(ledger)
    return build_outcome("certified" if ledger.choose_valid() is record else "history") | {"enrols": enrols}


def _count_badge_emails(
    ledger: Ledger, row: Json, *, preview: Callable[[Ledger, Json], Json], gains: dict[int, set[badges.Attainment]]
) -> Json:
    """Add to a row's preview the e-mails that it causes. ``gains`` holds what this call gives each user."""
    outcome = preview(ledger, row)
    if outcome["outcome"] not in ("certified", "history"):
        return outcome
    db = ledger.context.db
    gained = gains.setdefault(ledger.user, set())
    earlier = badges.list_earned(db, ledger.user, gained)
    if ledger.choose_valid():
        gained.add((badges.COURSE, ledger.course.idnumber))
    if ledger.context.framework and ledger.leading and not ledger.has_expired(ledger.leading):
        gained.add((badges.COMPETENCY, ledger.course.idnumber))
    return outcome | {"emails": len(badges.list_earned(db, ledger.user, gained) - earlier)}


def _change_expiry(ledger: Ledger, record: Record, esr_expires: int) -> bool:
    if record.origin != "bridge" or record.esr_expires == esr_expires:
        return False
    record.esr_expires = esr_expires
    ledger.update_expiry(record)
    return True


def _check_record(ledger: Ledger, record: Record, *, enrols: bool) -> str:
    is_newest = not ledger.newest or record.completed > ledger.newest.completed
    refusals = {
        "date-in-future": record.completed > ledger.context.caller.now,
        "run-out": is_newest and ledger.has_expired(record),
        "completion-off": not ledger.course.tracks_completion,
        "cannot-enrol": enrols and not ledger.course.has_manual_enrolment,
    }
    return next((code for code, applies in refusals.items() if applies), "")


def _withdraw_day(ledger: Ledger, row: Json) -> Json:
    competencies.delete_notes(ledger, row["completed"])
    if not (record := ledger.present.get(row["completed"])):
        return build_outcome("absent")
    remove_record(ledger, record, WITHDRAWN)
    db, key = ledger.context.db, (ledger.course.id, ledger.user)
    is_used = ledger.present or db.execute("select 1 from visit where course = ? and user = ?", key).fetchone()
    if not is_used and db.execute("delete from plugin_enrolment where course = ? and user = ?", key).rowcount:
        db.execute("delete from enrolment where course = ? and user = ? and method = 'manual'", key)
    return build_outcome("withdrawn")
