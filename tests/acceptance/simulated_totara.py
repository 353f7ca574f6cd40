"""The simulated Totara, served on loopback."""

from collections.abc import Iterator
from contextlib import contextmanager
from itertools import count
from pathlib import Path

from sandbox.totara.http import create_app
from sandbox.totara.site import SandboxTotara
from shared.common.clock import Clock, SystemClock
from tests.acceptance.site_interface import (
    Site,
    SiteEvidence,
    SiteRecord,
    build_lms_settings,
    to_account,
    to_day,
    to_timestamp,
)
from tests.support.serving import serve_app


class SimulatedSite(Site):
    is_real = False

    def __init__(self, totara: SandboxTotara, url: str, folder: Path, clock: Clock) -> None:
        self.totara = totara
        self._folder = folder
        self._clock = clock
        self._backup_numbers = count(1)
        secret_file = folder / "totara-secret"
        secret_file.write_text(totara.settings.client_secret, encoding="utf-8")
        secret_file.chmod(0o600)
        self.lms_settings = build_lms_settings(url, totara.settings.client_id, str(secret_file))
        super().__init__()

    def account(self, idnumber):
        user = self.totara.user(idnumber)
        return to_account(user) if user else None

    def delete_account(self, idnumber):
        username = self._username(idnumber)
        self.totara.edit_user(username, deleted=1, idnumber="", email="", username=f"deleted_{username}")

    def redate(self, idnumber, certification, old_day, new_day, rows="all"):
        self.totara.redate_completion(
            self._username(idnumber), certification, old_day, to_timestamp(new_day), **_select_rows(rows)
        )

    def remove(self, idnumber, certification, day, rows="all"):
        self.totara.remove_completion(self._username(idnumber), certification, day, **_select_rows(rows))

    def remove_evidence(self, idnumber, reference):
        self.totara.remove_evidence(self._username(idnumber), f"ESR-{reference}")

    def assign(self, idnumber, certification):
        self.totara.assign(self._username(idnumber), certification)

    def unassign(self, idnumber, certification):
        self.totara.unassign(self._username(idnumber), certification)

    def run_cron(self, days_ahead=0):
        self.totara.cron(int(self._clock.now().timestamp()) + days_ahead * 86_400)

    def record(self, idnumber, certification):
        for row in self.totara.completions(certification):
            if row["user_idnumber"] == idnumber:
                return SiteRecord(row["state"], to_day(row["completed"]), to_day(row["expires"]), to_day(row["due"]))
        return None

    def completions(self, idnumber, certification):
        rows = self.totara.completions(certification) + self.totara.history(certification)
        return {to_day(row["completed"]) for row in rows if row["user_idnumber"] == idnumber and row["completed"]}

    def evidence(self, idnumber):
        user = self.totara.user(idnumber)
        rows = [row for row in self.totara.evidence() if user and row["userid"] == user["id"]]
        return sorted(SiteEvidence(row["name"], to_day(row["completiondate"])) for row in rows)

    def back_up(self):
        name = f"totara-backup-{next(self._backup_numbers)}.sqlite"
        self.totara.back_up(self._folder / name)
        return name

    def restore(self, backup):
        self.totara.restore(self._folder / backup)
        self.totara.revoke_tokens()

    def _add_certification(self, idnumber, years, renewal):
        self.totara.add_certification(idnumber, renewal, f"{years} year", minimum="6 month" * (renewal == "fixed"))

    def _add_account(self, values):
        self.totara.add_user(**values)

    def _edit_account(self, idnumber, values):
        self.totara.edit_user(self._username(idnumber), **values)

    def _complete(self, idnumber, certification, at):
        username = self._username(idnumber)
        self.totara.assign(username, certification)
        current = self.certified_on(idnumber, certification)
        if current is None or current < to_day(at):
            self.totara.open_window(username, certification)
            self.totara.learner_completes(username, certification, at)
        elif to_day(at) not in self.completions(idnumber, certification):
            self.totara.add_completion(username, certification, at, history=True)

    def _username(self, idnumber: str) -> str:
        account = self.account(idnumber)
        assert account, f"the site has no account {idnumber}"
        return account.username


@contextmanager
def open_simulated_site(folder: Path, clock: Clock | None = None) -> Iterator[SimulatedSite]:
    site_clock = clock or SystemClock()
    totara = SandboxTotara(folder / "totara.sqlite", clock=lambda: site_clock.now().timestamp())
    with serve_app(create_app(totara)) as url:
        yield SimulatedSite(totara, url, folder, site_clock)


def _select_rows(rows: str) -> dict[str, bool]:
    return {"current": rows != "history", "history": rows != "current"}
