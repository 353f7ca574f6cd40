"""A simulated Totara 17.3 site: its GraphQL API, HR Import and certifications, as observed in the product.

All state is in one SQLite file. ``settings`` holds the administrator's options and the faults that can be injected.
"""

import secrets
import sqlite3
import threading
import time
from collections import deque
from collections.abc import Callable
from pathlib import Path
from typing import Final

from sandbox import database
from sandbox.totara import jobs, users
from sandbox.totara.certifications.catalogue import TotaraCatalogue
from sandbox.totara.engine import ComplexityMeter, GraphQlEngine, RefusedError
from sandbox.totara.hr_import import task as totara_import
from sandbox.totara.plugin import import_offers
from sandbox.totara.plugin.api import SandboxPlugin
from sandbox.totara.state import TotaraSettings
from shared.common.json_types import Json

BAD_TOKEN: Final = "Missing, expired or invalid access token."  # noqa: S105 - a text
NO_HEADER: Final = "The request did not contain the required Authorization header."


class SandboxTotara(TotaraCatalogue):
    """One simulated site with all its interfaces. ``settings`` may be changed while it runs."""

    def __init__(
        self, path: Path, settings: TotaraSettings | None = None, *, clock: Callable[[], float] = time.time
    ) -> None:
        super().__init__(path, settings, clock=clock)
        self.prepare_certifications()
        self._tokens: set[str] = set()
        self._points_spent: deque[tuple[float, int]] = deque()
        self._lock = threading.Lock()
        self.plugin = SandboxPlugin(path, self.settings, self._now)
        self._engine = GraphQlEngine(
            self.settings,
            {
                **self.plugin.resolvers,
                "totara_webapi_status": lambda: {"status": "ok", "timestamp": int(clock())},
                "core_user_users": self._list_users,
                "core_user_create_user": self._create_user,
                "core_user_update_user": self._update_user,
                "totara_job_create_job_assignment": self._create_job,
                "totara_job_update_job_assignment": self._update_job,
                "totara_job_delete_job_assignment": self._delete_job,
            },
        )

    def _follow_assignment(self, db: sqlite3.Connection, userid: int, certifid: int, now: int) -> None:
        self.plugin.follow_assignment(db, userid, certifid, now)

    def _run_plugin_tasks(self, db: sqlite3.Connection, now: int) -> None:
        self.plugin.run_task(db, now)

    # The API

    def token(self, client_id: str, client_secret: str, grant: str) -> Json:
        """Return the token endpoint's response. A suspended service account still gets a token."""
        is_known_client = (client_id, client_secret) == (self.settings.client_id, self.settings.client_secret)
        if grant != "client_credentials":
            return {"error": "unsupported_grant_type", "error_description": "The grant type is not supported"}
        if not is_known_client or self.settings.client_disabled:
            return {"error": "invalid_client", "error_description": "Client authentication failed"}
        if not self.settings.api_enabled:
            return {"error": "access_denied", "hint": "'totara_api' feature is not enabled."}
        access_token = secrets.token_urlsafe(24)
        self._tokens.add(access_token)
        return {"token_type": "Bearer", "expires_in": 86400, "access_token": access_token}

    def revoke_tokens(self) -> None:
        """Invalidate every token issued so far."""
        self._tokens.clear()

    def admit(self) -> bool:
        """Whether the rate limit has points left for this minute. An admitted request may exceed them."""
        with self._lock:
            now = self._clock()
            while self._points_spent and now - self._points_spent[0][0] >= 60:
                self._points_spent.popleft()
            return sum(points for _, points in self._points_spent) < self.settings.points_per_minute

    def call(self, authorization: str, body: object) -> Json | list[Json]:
        """Execute one document, or each document of a list independently."""
        scheme, _, token = authorization.partition(" ")
        if not authorization:
            return self._engine.failure(NO_HEADER)
        if scheme != "Bearer" or token not in self._tokens or self.settings.client_disabled:
            return self._engine.failure(BAD_TOKEN)
        if self.settings.service_suspended:
            return self._engine.failure("API user is invalid.")
        if isinstance(body, list):
            return [self._execute_metered(document) for document in body]
        return self._execute_metered(body)

    def _execute_metered(self, body: object) -> Json:
        meter = ComplexityMeter(self.settings.points_per_request)
        response = self._engine.run(body, meter)
        with self._lock:
            self._points_spent.append((self._clock(), meter.used))
        return response

    def _list_users(self, query: Json | None = None) -> Json:
        with database.transaction(self._path) as db:
            return users.list_users(db, self.settings, query)

    def _create_user(self, input: Json) -> Json:  # noqa: A002 - the name in Totara's schema
        with database.transaction(self._path) as db:
            row = users.create_user(db, self.settings, input, self._now())
            payload = users.serialise_user(db, self.settings, row)
            if self.settings.write_errors and self.settings.write_errors % 2:
                db.execute("delete from user where id = ?", (row["id"],))
        if self.settings.write_errors:
            self.settings.write_errors -= 1
            raise RefusedError("Error writing to database")
        return {"user": payload}

    def _update_user(self, target_user: Json, input: Json) -> Json:  # noqa: A002
        with database.transaction(self._path) as db:
            row = users.update_user(db, self.settings, target_user, input, self._now())
            return {"user": users.serialise_user(db, self.settings, row)}

    def _create_job(self, input: Json) -> Json:  # noqa: A002
        with database.transaction(self._path) as db:
            return jobs.create_job(db, self.settings, input)

    def _update_job(self, target_job: Json, input: Json) -> Json:  # noqa: A002
        with database.transaction(self._path) as db:
            return jobs.update_job(db, self.settings, target_job, input)

    def _delete_job(self, target_job: Json) -> Json:
        with database.transaction(self._path) as db:
            return jobs.delete_job(db, self.settings, target_job)

    # HR Import

    def run_hr_import(self, files: Path, settings: TotaraSettings | None = None) -> None:
        """Import the files in ``<files>/csv/ready``, as the scheduled task does. The results are in ``log``."""
        with database.transaction(self._path) as db:
            if (files / "csv" / "ready" / "user.csv").exists():
                import_offers.note_user_feed(db, settings or self.settings)
            totara_import.run(db, settings or self.settings, files, self._now())
            import_offers.accept_logged(db, self._now())
