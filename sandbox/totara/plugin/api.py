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
from sandbox.totara.plugin.renewals import OwnWork
from sandbox.totara.plugin.writes import UserWriter, build_outcome
from sandbox.totara.state import TotaraSettings
from shared.common.json_types import Json

NAME: Final = "local_esrbridge"
REFUSED: Final = (
    "Sorry, but you do not currently have permissions to do that (Exchange training records with ESR Bridge)"
)

_VERSION: Final = "2027010800"

Handler = Callable[[Comparison, Json], Json]


class SandboxPlugin:
    """Resolves the plugin's queries for the site stored in the SQLite file ``path``."""

    def __init__(self, path: Path, settings: TotaraSettings, now: Callable[[], int]) -> None:
        self._path = path
        self._settings = settings
        self._now = now
        database.create_database(path, tables.SCHEMA, {})
        self._install()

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
            "preview_completions": _preview_completions,
            "assignment_list": own_assignments.list_page,
            "remove_assignments": partial(_process_rows, own_assignments.remove),
            "requirement_list": requirements.list_page,
            "training_list": listing.list_training,
            "changes": feed.read_page,
            "set_mappings": _set_mappings,
            "record_completions": _record_completions,
            "withdraw_completions": partial(_withdraw, UserWriter.withdraw_completion),
            "add_evidence": partial(_write_rows, UserWriter.add_evidence),
            "withdraw_evidence": partial(_withdraw, UserWriter.withdraw_evidence),
        }
        return {f"{NAME}_{name}": partial(self._run, name, handler) for name, handler in handlers.items()}

    def _run(self, operation: str, handler: Handler, **arguments: Json) -> Json:
        if "local/esrbridge:exchange" not in self._settings.capabilities:
            if operation == "health" and arguments["input"].get("capabilities"):
                missing = _list_missing_capabilities(self._settings, arguments["input"])
                return {"problems": [{"code": "capability-missing", "subject": name} for name in missing]}
            raise RefusedError(REFUSED)
        with database.transaction(self._path) as db:
            if "catalogue" in arguments.get("input", {}):
                catalogue.require_unchanged(db, arguments["input"]["catalogue"])
            comparison = Comparison(db, SiteCalendar(self._settings.zone), self._now())
            return handler(comparison, arguments.get("input", {}))

    def _describe_site(self, db: sqlite3.Connection) -> Json:
        may_add_evidence = "totara/evidence:manageanyevidenceonothers" in self._settings.capabilities
        return {
            "protocol": self._settings.plugin_protocol,
            "plugin": _VERSION,
            "totara": "17.3",
            "time_zone": self._settings.zone,
            "lacks": [] if may_add_evidence else ["evidence-refused"],
            "idnumbers": catalogue.list_idnumbers(db),
        }


def _write_rows(write: Callable[[UserWriter, Json], Json], comparison: Comparison, params: Json) -> Json:
    """Process each input row separately, oldest first. A row with an unknown user is refused."""
    outcomes = {}
    for index, row in sorted(enumerate(params["rows"]), key=lambda item: item[1].get("completed_on") or ""):
        user = tables.find_user(comparison.db, row["user"])
        outcomes[index] = (
            write(UserWriter(comparison, user), row) if user else build_outcome("refused", "unknown-account")
        )
    return {"outcomes": [outcomes[index] for index in sorted(outcomes)]}


def _withdraw(write: Callable[[UserWriter, Json], Json], comparison: Comparison, params: Json) -> Json:
    """The simulated site has no pages, so it only logs the reasons that it is given."""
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


def _record_completions(comparison: Comparison, params: Json) -> Json:
    record = partial(UserWriter.record_completion, may_assign=bool(params.get("assign")))
    return _write_rows(record, comparison, params)


def _preview_completions(comparison: Comparison, params: Json) -> Json:
    """Follow the completions, on new accounts where need be, and roll everything back."""
    db = comparison.db
    db.execute("savepoint preview")
    for key in {row["user"] for row in params["rows"]}:
        if not tables.find_user(db, key):
            state.insert(db, "user", {"idnumber": key, "username": f"preview {key}"})
    store = partial(UserWriter.store_completion, may_assign=bool(params.get("assign")))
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
