"""Compares a user's completions with those that the plugin last saw, and updates the change feed."""

import sqlite3
import time
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Final

from sandbox.plugin_feed import NO_DATES, create_token, update_feed
from sandbox.site_calendar import SiteCalendar
from sandbox.totara import state
from sandbox.totara.certifications import state as certs
from sandbox.totara.plugin.bases import is_prior_learning, update_bases
from sandbox.totara.plugin.tables import PRESENT, REMOVED, SELECT_COMPLETIONS, WITHDRAWN, calculate_expiry
from shared.common.json_types import Json

_STATUS: Final = {
    certs.ASSIGNED: "assigned",
    certs.CERTIFIED: "certified",
    certs.WINDOW_OPEN: "window-open",
    certs.EXPIRED: "expired",
}

Days = dict[str, Json]


@dataclass(frozen=True, slots=True)
class BridgeChange:
    """A day that the bridge has just recorded or withdrawn, and the user's record before that."""

    certifid: int
    day: str
    before: certs.CertificationRecord


@dataclass(frozen=True, slots=True)
class Comparison:
    """Compares users within one transaction. ``now`` is the site's time."""

    db: sqlite3.Connection
    calendar: SiteCalendar
    now: int

    def compare_user(self, user: sqlite3.Row, change: BridgeChange | None = None) -> None:
        """Bring a user's days and feed rows up to date, in every certification or only the one that changed."""
        scope = {"userid": user["id"]} | ({"certifid": change.certifid} if change else {})
        condition = " and ".join(f"{name} = :{name}" for name in scope)
        records: defaultdict[int, list[sqlite3.Row]] = defaultdict(list)
        stored: defaultdict[int, Days] = defaultdict(dict)
        for row in self.db.execute(SELECT_COMPLETIONS.format(condition), scope).fetchall():
            records[row["certifid"]].append(row)
        for row in state.find(self.db, "plugin_day", **scope):
            stored[row["certifid"]][row["day"]] = dict(row)
        idnumbers = dict(self.db.execute("select id, idnumber from certif").fetchall())
        statuses: list[Json] = []
        for certifid in sorted(records.keys() | stored.keys()):
            key = {"userid": user["id"], "certifid": certifid}
            exists = not user["deleted"] and certifid in idnumbers
            days = self._update_days(key, records[certifid], stored[certifid], change) if exists else {}
            self._save_days(key, stored[certifid], days)
            if exists and user["key"] and idnumbers[certifid]:
                names = key | {"user": user["key"], "certification": idnumbers[certifid]}
                statuses += [names | status for status in self._list_statuses(key, records[certifid], days)]
        reported = state.find(self.db, "plugin_status", **scope)
        if user["deleted"]:
            self.db.execute("delete from plugin_link where userid = ?", (user["id"],))
        if update_feed(self.db, user, reported, statuses, self.now - user["timemodified"] if user["deleted"] else 0):
            create_token(self.db)
        update_bases(self.db, self.calendar, user["id"], self._read_log)

    def _update_days(self, key: Json, records: list[sqlite3.Row], stored: Days, change: BridgeChange | None) -> Days:
        observed = self._observe_days(records)
        purges = state.find(self.db, "cert_event", name=certs.PURGE_EVENT, **key) if stored.keys() - observed else []
        purged_at = max((int(purge["text"]) for purge in purges), default=-1)
        stored = {
            day: old
            for day, old in stored.items()
            if day in observed or old["state"] != PRESENT or old["noticed"] > purged_at
        }
        days = {day: dict(row) for day, row in stored.items()}
        added = [day for day in sorted(observed) if day not in stored or stored[day]["state"] != PRESENT]
        for day, values in observed.items():
            days[day] = days.get(day, {}) | values | {"state": PRESENT}
        for day in added:
            days[day] |= _describe_new_day(stored.get(day), change if change and change.day == day else None)
            days[day]["noticed"] = time.time_ns()
        present = {day: old for day, old in stored.items() if old["state"] == PRESENT}
        missing = {day: old for day, old in present.items() if day not in observed}
        # The bridge's own change is never half of a person's edit.
        bridge_day = change.day if change else ""
        removed = {day: old for day, old in missing.items() if day != bridge_day}
        entered = {day: days[day] for day in added if day != bridge_day}
        edits = self._find_edits(key, present, removed, entered) if removed else {}
        for day, old in missing.items():
            # The site's clock may be a test's fixed one, which could not order removals and cursors.
            days[day] |= {"state": REMOVED if day in removed else WITHDRAWN, "noticed": time.time_ns()}
            if day in edits:
                days[edits[day]] |= {"origin": old["origin"], "replaces": day}
            elif days[day]["state"] == REMOVED and self._has_lapsed(old, records):
                del days[day]
        for row in days.values():
            if row["replaces"] in observed:
                row["replaces"] = ""
        return days

    def _observe_days(self, records: list[sqlite3.Row]) -> Days:
        """Merge the rows of each day. The current record's dates count, or else those with the latest expiry."""
        days: Days = {}
        for row in sorted(records, key=lambda row: (row["is_current"], row["expires"])):
            if row["completed"]:
                day = days.setdefault(self.calendar.to_day(row["completed"]), {"historyid": 0})
                day |= {name: row[name] for name in ("completed", "is_current")}
                day["expires"] = calculate_expiry(row)
                day["window_open"] = int(row["is_current"] and row["state"] == certs.WINDOW_OPEN)
                if not row["is_current"]:
                    day["historyid"] = row["id"]
        return days

    def _find_edits(self, key: Json, present: Days, removed: Days, added: Days) -> dict[str, str]:
        """Return the added days that are edits, by the removed day that each had before."""
        by_history_id = {old["historyid"]: day for day, old in removed.items() if old["historyid"]}
        edits = {
            by_history_id[new["historyid"]]: day for day, new in added.items() if new["historyid"] in by_history_id
        }
        earlier_days = self._read_log(key)
        for day in [day for day in added if day not in edits.values()]:
            old_day = next((earlier for earlier in earlier_days.get(day, ()) if earlier in present), "")
            if old_day in removed:
                edits.setdefault(old_day, day)
        return edits

    def _read_log(self, key: Json) -> dict[str, list[str]]:
        """Return the days that each edited day had before, the latest first. A reset record's day is empty."""
        earlier_days: dict[str, list[str]] = {}
        for event in state.find(self.db, "cert_event", **key):
            if event["name"] == certs.EDIT_EVENT:
                old, new = (self.calendar.to_day(int(seconds)) for seconds in event["text"].split())
                earlier_days[new] = [old, *earlier_days.get(old, ())]
            elif event["name"] == certs.COMPLETED_EVENT:
                earlier_days |= {"": [], self.calendar.to_day(event["time"]): []}
        return earlier_days

    def _has_lapsed(self, old: Json, records: list[sqlite3.Row]) -> bool:
        """Whether expiry or a renewal overwrote the only row of a day, whose copy in the history had been deleted."""
        current = next((row for row in records if row["is_current"]), None)
        if current is None or old["historyid"] or not old["window_open"]:
            return False
        has_expired = current["state"] == certs.EXPIRED and old["expires"] <= self.now
        return bool(has_expired or current["completed"] > old["completed"])

    def _save_days(self, key: Json, stored: Days, days: Days) -> None:
        for day in stored.keys() - days.keys():
            self.db.execute("delete from plugin_day where id = ?", (stored[day]["id"],))
        for day, row in days.items():
            if day not in stored:
                state.insert(self.db, "plugin_day", key | row | {"day": day})
            elif row != stored[day]:
                state.update(self.db, "plugin_day", row["id"], row)

    def _list_statuses(self, key: Json, records: list[sqlite3.Row], days: Days) -> Iterator[Json]:
        for row in sorted(records, key=lambda row: (not row["is_current"], row["completed"], row["expires"])):
            day = days.get(self.calendar.to_day(row["completed"]), NO_DATES)
            values = {"completed": row["completed"], "expires": calculate_expiry(row), "noticed": 0}
            values |= {"origin": day["origin"], "replaces": day["replaces"]}
            if row["is_current"]:
                yield values | {"status": _STATUS[row["state"]], "opens": row["opens"]}
            elif row["completed"]:
                yield values | {"status": "history", "opens": 0}
        for day in days.values():
            is_rejected = day["state"] == WITHDRAWN and is_prior_learning(self.db, key, day["completed"])
            if day["state"] != PRESENT and not is_rejected:
                values = {name: day[name] for name in ("completed", "origin", "replaces", "noticed")}
                yield NO_DATES | values | {"status": "removed"}


def _describe_new_day(old: Json | None, change: BridgeChange | None) -> Json:
    if change:
        return {"origin": "bridge", "replaces": "", "prior_state": change.before.state, "prior_due": change.before.due}
    origin = old["origin"] if old and old["state"] == REMOVED else "lms"  # a person may be undoing a removal
    return {"origin": origin, "replaces": "", "prior_state": "", "prior_due": 0}
