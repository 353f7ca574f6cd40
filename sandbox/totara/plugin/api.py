"""The plugin's installation and its operations."""

from collections.abc import Callable, Mapping
from functools import partial
from pathlib import Path
from typing import Final

from sandbox import database
from sandbox.totara import state
from sandbox.totara.certifications.rules import METHODS
from sandbox.totara.engine import RefusedError
from sandbox.totara.plugin import feed, listing, tables
from sandbox.totara.plugin.comparison import Comparison, create_token
from sandbox.totara.plugin.writes import UserWriter, build_outcome
from sandbox.totara.state import TotaraSettings
from shared.common.json_types import Json

NAME: Final = "local_esrbridge"
REFUSED: Final = (
    "Sorry, but you do not currently have permissions to do that (Exchange training records with ESR Bridge)"
)

_RENEWALS: Final = {number: name for name, number in METHODS.items()}
_VERSIONS: Final = {1: "2026121800", 2: "2026122600"}
_ADDED_IN_PROTOCOL_2: Final = frozenset({"changes", "account_list", "training_list"})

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
        """Upgrade from protocol 1. Cursors stay valid, and existing completions get an unknown origin."""
        self._settings.plugin_protocol = 2
        with database.transaction(self._path) as db:
            db.execute("delete from plugin_day")
            db.execute("delete from plugin_evidence")
            db.execute("delete from plugin_status where status = 'removed'")
            db.execute("update plugin_status set origin = '', replaces = ''")
            tables.record_existing_days(db, tables.SiteCalendar(self._settings.zone))

    def reinstall(self) -> None:
        """Uninstall the plugin, which drops its tables, and install it again."""
        with database.transaction(self._path) as db:
            for table in ("plugin_day", "plugin_evidence", "plugin_status", "plugin_token"):
                db.execute(f"delete from {table}")  # noqa: S608
        self._install()

    def _install(self) -> None:
        with database.transaction(self._path) as db:
            if not db.execute("select 1 from plugin_token").fetchone():
                create_token(db)
                tables.record_existing_days(db, tables.SiteCalendar(self._settings.zone))

    @property
    def resolvers(self) -> Mapping[str, Callable[..., Json]]:
        """The resolver of each field in the schema."""
        handlers: Mapping[str, Handler] = {
            "site": lambda *_: self._describe_site(),
            "certifications": lambda comparison, _: _list_certifications(comparison),
            "accounts": lambda comparison, params: listing.find_accounts(comparison.db, params),
            "account_list": lambda comparison, params: listing.list_accounts(comparison.db, params),
            "training_list": listing.list_training,
            "standings": partial(feed.read_page, with_removals=False),
            "changes": partial(feed.read_page, with_removals=True),
            "record_completions": partial(_write_rows, UserWriter.record_completion),
            "withdraw_completions": partial(_write_rows, UserWriter.withdraw_completion),
            "add_evidence": partial(_write_rows, UserWriter.add_evidence),
            "withdraw_evidence": partial(_write_rows, UserWriter.withdraw_evidence),
        }
        return {f"{NAME}_{name}": partial(self._run, name, handler) for name, handler in handlers.items()}

    def _run(self, operation: str, handler: Handler, **arguments: Json) -> Json:
        if self._settings.plugin_refused:
            raise RefusedError(REFUSED)
        if self._settings.plugin_protocol == 1 and operation in _ADDED_IN_PROTOCOL_2:
            raise RefusedError(f"There is no such operation: {operation}")
        with database.transaction(self._path) as db:
            comparison = Comparison(db, tables.SiteCalendar(self._settings.zone), self._now())
            return handler(comparison, arguments.get("input", {}))

    def _describe_site(self) -> Json:
        protocol, zone = self._settings.plugin_protocol, self._settings.zone
        return {"protocol": protocol, "plugin": _VERSIONS[protocol], "totara": "17.3", "time_zone": zone, "lacks": []}


def _list_certifications(comparison: Comparison) -> Json:
    return {
        "items": [
            {
                "idnumber": row["idnumber"],
                "name": row["shortname"],
                "renewal": _RENEWALS[row["method"]],
                "active_period": row["active"],
                "minimum_active_period": row["minimum"],
                "window_period": row["window"],
            }
            for row in comparison.db.execute("select * from certif where idnumber <> '' order by idnumber, id")
        ]
    }


def _write_rows(write: Callable[[UserWriter, Json], Json], comparison: Comparison, params: Json) -> Json:
    """Process each input row separately, oldest first. A row with an unknown user is refused."""
    outcomes = {}
    for index, row in sorted(enumerate(params["rows"]), key=lambda item: item[1].get("completed_on") or ""):
        users = state.find(comparison.db, "user", idnumber=row["user"], deleted=0)
        is_known = len(users) == 1
        outcomes[index] = (
            write(UserWriter(comparison, users[0]), row) if is_known else build_outcome("refused", "unknown-account")
        )
    return {"outcomes": [outcomes[index] for index in sorted(outcomes)]}
