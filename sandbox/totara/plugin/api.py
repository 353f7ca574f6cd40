"""The plugin's installation and its operations."""

import sqlite3
from collections import Counter
from collections.abc import Callable, Mapping
from functools import partial
from pathlib import Path
from typing import Final

from sandbox import database, plugin_mappings
from sandbox.plugin_feed import create_token
from sandbox.site_calendar import SiteCalendar
from sandbox.totara import state
from sandbox.totara.certifications import state as certs
from sandbox.totara.certifications.rules import UnusableSettingsError, shift_timestamp
from sandbox.totara.engine import RefusedError
from sandbox.totara.plugin import catalogue, feed, jobs, links, listing, own_assignments, requirements, tables
from sandbox.totara.plugin.comparison import Comparison
from sandbox.totara.plugin.records import RecordingOptions
from sandbox.totara.plugin.renewals import OwnWork
from sandbox.totara.plugin.writes import UserWriter, build_outcome
from sandbox.totara.state import TotaraSettings
from shared.common.json_types import Json

NAME: Final = "local_esrbridge"
REFUSED: Final = (
    "Sorry, but you do not currently have permissions to do that (Exchange training records with ESR Bridge)"
)

_VERSIONS: Final = {
    1: "2026121800",
    2: "2026122600",
    3: "2026122601",
    4: "2026122900",
    5: "2026122902",
    6: "2026123101",
    7: "2027010101",
    8: "2027010400",
    9: "2027010500",
}
_FIRST_PROTOCOL: Final = {
    **dict.fromkeys(("changes", "account_list", "training_list"), 2),
    **dict.fromkeys(("site_accounts", "link_accounts", "unlink_accounts", "set_idnumbers", "job_list"), 3),
    **dict.fromkeys(("adopt_jobs", "restore_jobs", "send_login_messages", "preview_completions"), 3),
    "health": 4,
    "deleted_accounts": 5,
    **dict.fromkeys(("assignment_list", "remove_assignments", "requirement_list"), 6),
    "catalogue": 8,
    "set_mappings": 9,
}

Handler = Callable[[Comparison, Json], Json]


class SandboxPlugin:
    """Resolves the plugin's queries for the site stored in the SQLite file ``path``."""

    def __init__(self, path: Path, settings: TotaraSettings, now: Callable[[], int]) -> None:
        self._path = path
        self._settings = settings
        self._now = now
        database.create_database(path, tables.SCHEMA, {})
        self._install()

    def upgrade(self) -> None:
        """Upgrade to the newest protocol. Cursors stay valid. From protocol 1, completions get an unknown origin."""
        earlier_protocol, self._settings.plugin_protocol = self._settings.plugin_protocol, 9
        if earlier_protocol > 1:
            return
        with database.transaction(self._path) as db:
            db.execute("delete from plugin_day")
            db.execute("delete from plugin_evidence")
            db.execute("delete from plugin_status where status = 'removed'")
            db.execute("update plugin_status set origin = '', replaces = ''")
            tables.record_existing_days(db, SiteCalendar(self._settings.zone), were_reported=True)

    def reinstall(self) -> None:
        """Uninstall the plugin, which drops its tables, and install it again."""
        with database.transaction(self._path) as db:
            for table in ("day", "evidence", "status", "token", "link", "assignment", "mappings", "reason"):
                db.execute(f"delete from plugin_{table}")  # noqa: S608
        self._install()

    def follow_assignment(self, db: sqlite3.Connection, userid: int, certifid: int, now: int) -> None:
        """Observe that Totara has assigned a user."""
        OwnWork(Comparison(db, SiteCalendar(self._settings.zone), now), userid, certifid).protect(was_uncertified=True)

    def run_task(self, db: sqlite3.Connection, now: int) -> None:
        """Run the scheduled task that keeps unfinished work."""
        comparison = Comparison(db, SiteCalendar(self._settings.zone), now)
        for row in db.execute("select distinct userid, certifid from course_work where not is_archived").fetchall():
            OwnWork(comparison, row["userid"], row["certifid"]).keep_unfinished()

    def _install(self) -> None:
        with database.transaction(self._path) as db:
            if not db.execute("select 1 from plugin_token").fetchone():
                create_token(db)
                tables.record_existing_days(db, SiteCalendar(self._settings.zone))

    @property
    def resolvers(self) -> Mapping[str, Callable[..., Json]]:
        """The resolver of each field in the schema."""
        handlers: Mapping[str, Handler] = {
            "site": lambda comparison, _: self._describe_site(comparison.db),
            "health": partial(check_site, self._settings),
            "certifications": catalogue.list_certifications,
            "catalogue": catalogue.list_all,
            "accounts": listing.find_accounts,
            "deleted_accounts": listing.find_deleted_accounts,
            "account_list": listing.list_accounts,
            "site_accounts": listing.list_site_accounts,
            "link_accounts": links.link_accounts,
            "unlink_accounts": links.unlink_accounts,
            "set_idnumbers": links.set_idnumbers,
            "job_list": jobs.list_jobs,
            "adopt_jobs": partial(_process_rows, jobs.adopt_job),
            "restore_jobs": partial(_process_rows, jobs.restore_job),
            "send_login_messages": partial(_write_rows, UserWriter.send_login_message),
            "preview_completions": partial(_preview_completions, self._settings),
            "assignment_list": own_assignments.list_page,
            "remove_assignments": partial(_process_rows, own_assignments.remove),
            "requirement_list": partial(requirements.list_page, self._settings),
            "training_list": listing.list_training,
            "standings": partial(feed.read_page, with_removals=False),
            "changes": self._read_changes,
            "set_mappings": _set_mappings,
            "record_completions": partial(_record_completions, self._settings),
            "withdraw_completions": partial(_withdraw, self._settings, UserWriter.withdraw_completion),
            "add_evidence": partial(_add_evidence, self._settings),
            "withdraw_evidence": partial(_withdraw, self._settings, UserWriter.withdraw_evidence),
        }
        return {f"{NAME}_{name}": partial(self._run, name, handler) for name, handler in handlers.items()}

    def _run(self, operation: str, handler: Handler, **arguments: Json) -> Json:
        if "local/esrbridge:exchange" not in self._settings.capabilities:
            if operation == "health" and arguments["input"].get("capabilities") and self._settings.plugin_protocol >= 9:
                missing = _list_missing_capabilities(self._settings, arguments["input"])
                return {"problems": [{"code": "capability-missing", "subject": name} for name in missing]}
            raise RefusedError(REFUSED)
        if self._settings.plugin_protocol < _FIRST_PROTOCOL.get(operation, 1):
            raise RefusedError(f"There is no such operation: {operation}")
        if "renew" in arguments.get("input", {}) and self._settings.plugin_protocol < 7:
            raise RefusedError('Field "renew" is not defined')
        with database.transaction(self._path) as db:
            if "catalogue" in arguments.get("input", {}):
                catalogue.require_unchanged(db, arguments["input"]["catalogue"])
            reports_extensions = self._settings.plugin_protocol < 4
            comparison = Comparison(db, SiteCalendar(self._settings.zone), self._now(), reports_extensions)
            return handler(comparison, arguments.get("input", {}))

    def _read_changes(self, comparison: Comparison, params: Json) -> Json:
        page = feed.read_page(comparison, params, with_removals=True)
        if self._settings.plugin_protocol >= 9:
            page["mappings_digest"] = plugin_mappings.load_digest(comparison.db, params.get("prefix") or "")
        return page

    def _describe_site(self, db: sqlite3.Connection) -> Json:
        protocol, zone = self._settings.plugin_protocol, self._settings.zone
        may_add_evidence = "totara/evidence:manageanyevidenceonothers" in self._settings.capabilities
        versions = {"protocol": protocol, "plugin": _VERSIONS[protocol], "totara": "17.3"}
        idnumbers = {"idnumbers": catalogue.list_idnumbers(db)} if protocol >= 8 else {}
        return versions | idnumbers | {"time_zone": zone, "lacks": [] if may_add_evidence else ["evidence-refused"]}


def _write_rows(write: Callable[[UserWriter, Json], Json], comparison: Comparison, params: Json) -> Json:
    """Process each input row separately, oldest first. A row with an unknown user is refused."""
    outcomes = {}
    for index, row in sorted(enumerate(params["rows"]), key=lambda item: item[1].get("completed_on") or ""):
        user = tables.find_user(comparison.db, row["user"])
        outcomes[index] = (
            write(UserWriter(comparison, user), row) if user else build_outcome("refused", "unknown-account")
        )
    return {"outcomes": [outcomes[index] for index in sorted(outcomes)]}


def _add_evidence(settings: TotaraSettings, comparison: Comparison, params: Json) -> Json:
    add = partial(UserWriter.add_evidence, shortens_name=settings.plugin_protocol >= 9)
    return _write_rows(add, comparison, params)


def _withdraw(
    settings: TotaraSettings, write: Callable[[UserWriter, Json], Json], comparison: Comparison, params: Json
) -> Json:
    """The simulated site has no pages, so it only logs the reasons that it is given."""
    if settings.plugin_protocol < 9 and any("reason" in row for row in params["rows"]):
        raise RefusedError('Field "reason" is not defined')
    response = _write_rows(write, comparison, params)
    for row, outcome in zip(params["rows"], response["outcomes"], strict=True):
        if outcome["outcome"] == "withdrawn" and row.get("reason"):
            state.insert(comparison.db, "plugin_reason", {"user": row["user"], "reason": row["reason"]})
    return response


def _set_mappings(comparison: Comparison, params: Json) -> Json:
    plugin_mappings.save_list(comparison.db, params["prefix"], params["content"])
    return {"outcomes": [build_outcome("updated")]}


def _process_rows(process: Handler, comparison: Comparison, params: Json) -> Json:
    return {"outcomes": [process(comparison, row) for row in params["rows"]]}


def _read_options(settings: TotaraSettings, params: Json) -> RecordingOptions:
    if "assign" in params and settings.plugin_protocol < 6:
        raise RefusedError('Field "assign" is not defined')
    return RecordingOptions(params.get("assign", True), counts_early_renewals=settings.plugin_protocol >= 6)


def _record_completions(settings: TotaraSettings, comparison: Comparison, params: Json) -> Json:
    record = partial(UserWriter.record_completion, options=_read_options(settings, params))
    return _write_rows(record, comparison, params)


def _preview_completions(settings: TotaraSettings, comparison: Comparison, params: Json) -> Json:
    """Follow the completions, on new accounts where need be, and roll everything back."""
    db = comparison.db
    db.execute("savepoint preview")
    for key in {row["user"] for row in params["rows"]}:
        if not tables.find_user(db, key):
            state.insert(db, "user", {"idnumber": key, "username": f"preview {key}"})
    store = partial(UserWriter.store_completion, options=_read_options(settings, params))
    response = _write_rows(store, comparison, params)
    db.execute("rollback to preview")
    return response


TASKS: Final = frozenset(
    {
        r"\totara_certification\task\update_certification_task",
        r"\totara_program\task\completions_task",
        r"\totara_program\task\user_assignments_task",
    }
)


def check_site(settings: TotaraSettings, comparison: Comparison, params: Json) -> Json:
    """Return the site's problems, each as a code and the task, capability or certification concerned."""
    rows = [row for row in state.find(comparison.db, "certif") if row["idnumber"]]
    subjects = {
        "cron-stopped": [""] * settings.cron_stopped,
        "task-disabled": sorted(settings.disabled_tasks & TASKS),
        "certification-duplicated": [name for name, n in Counter(row["idnumber"] for row in rows).items() if n > 1],
        "certification-unusable": [row["idnumber"] for row in rows if not _can_expire(settings, comparison, row["id"])],
        "exception-unresolved": _list_exceptions(comparison, params["prefix"]) if "prefix" in params else [],
        "capability-missing": _list_missing_capabilities(settings, params),
    }
    return {"problems": [{"code": code, "subject": name} for code, names in subjects.items() for name in names]}


def _list_missing_capabilities(settings: TotaraSettings, params: Json) -> list[str]:
    harmless = () if settings.hides_suspension else ("moodle/user:viewhiddendetails",)
    return [name for name in params.get("capabilities") or () if name not in {*settings.capabilities, *harmless}]


def _list_exceptions(comparison: Comparison, prefix: str) -> list[str]:
    rows = comparison.db.execute(
        "select u.key, c.idnumber as certification from certif_exception e join plugin_user u on u.id = e.userid "
        "join certif c on c.id = e.certifid where u.suspended = 0 and u.deleted = 0 and c.idnumber <> ''"
    )
    return sorted({row["certification"] for row in rows if row["key"].startswith(prefix)})


def _can_expire(settings: TotaraSettings, comparison: Comparison, certifid: int) -> bool:
    terms = certs.get_terms(comparison.db, certifid, settings.zone)
    try:
        expires = shift_timestamp(comparison.now, terms.active, 1, terms.zone)
        return shift_timestamp(expires, terms.window, -1, terms.zone) >= comparison.now
    except UnusableSettingsError:
        return False
