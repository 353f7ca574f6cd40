"""The region's bridge: one folder, set up by ``init``. After go-live it gets only ``once``, and the team's answers."""

from contextlib import suppress
from pathlib import Path

import yaml

from tests.acceptance.trust import run_command
from tests.region import rates
from tests.region.hospital import Hospital
from tests.support.cli import run_cli
from tests.support.serving import UNTHROTTLED

WHY = ("--why", "agreed by the project board")


class Bridge:
    def __init__(self, folder: Path, clock) -> None:
        self._folder = folder
        self._clock = clock

    def configure(self, hospitals: list[Hospital], **changes: str) -> None:
        """Join what ``init`` writes for each trust, adding only the mappings and an unlimited rate of calls."""
        mappings = [
            {"competence_id": course.competence_id, "certification": name} for name, course in rates.COURSES.items()
        ]
        trusts = []
        for hospital in hospitals:
            settings = self._run_init(hospital)
            (trust,) = settings["trusts"]
            trust["lms"] |= UNTHROTTLED
            trusts.append(trust | {"mappings": mappings} | changes)
        (self._folder / "bridge.yaml").write_text(yaml.safe_dump(settings | {"trusts": trusts}), encoding="utf-8")

    def go_live(self, vpd: str) -> None:
        self._run("go-live plan", "--trust", vpd)
        for stage in ("accounts", "training", "completions"):
            self._run("go-live apply", "--trust", vpd, "--stage", stage, *WHY)
        self._run("go-live start", "--keep-leavers", "--trust", vpd, *WHY)

    def run_night(self) -> dict:
        return self._run("once")

    def list_changes(self, vpd: str) -> list[dict]:
        return self._run("mappings show", "--trust", vpd).get("changes", [])

    def list_keys(self, vpd: str) -> dict[str, str]:
        """Return what the bridge calls each certification, by its name."""
        return {item["name"]: item["idnumber"] for item in self._run("mappings certifications", "--trust", vpd)}

    def approve(self, vpd: str, hold: str) -> bool:
        """Return whether there were any."""
        try:
            checksum = self._run("approvals show", hold, "--trust", vpd)["checksum"]
            self._run("approvals approve", hold, "--checksum", checksum, "--trust", vpd, *WHY)
        except AssertionError:
            return False
        return True

    def repair(self, vpd: str, code: str) -> int:
        """Ask for the repair of the differences with this code, and return their number."""
        entries = [entry for entry in self._run("reconciliation list", "--trust", vpd) if entry["code"] == code]
        for entry in entries:
            self._run("reconciliation repair", entry["id"], "--trust", vpd, *WHY)
        return len(entries)

    def link(self, vpd: str, person_id: str, lms_id: int) -> bool:
        """Return whether the question was there to answer."""
        try:
            self._run("accounts link", person_id, str(lms_id), "--confirm", "--trust", vpd, *WHY)
        except AssertionError:
            return False
        return True

    def settle(self, vpd: str, answers: list[tuple[str, ...]]) -> str:
        """Put answers into the draft and apply it. Return the refusal, if there is one."""
        try:
            for answer in answers:
                self._run("mappings settle", *answer, "--trust", vpd, *WHY)
            self._run("mappings apply", "--trust", vpd, *WHY)
        except AssertionError as error:
            with suppress(AssertionError):  # there may be no draft
                self._run("mappings discard", "--trust", vpd, *WHY)
            return str(error)
        return ""

    def _run_init(self, hospital: Hospital) -> dict:
        folder = self._folder.with_name(f"init-{hospital.vpd}")
        options = ["--vpd", hospital.vpd, "--name", f"Trust {hospital.vpd}", "--requirements", "lms", "--no-ask"]
        run_cli(
            "init", folder, *options, "--lms-url", hospital.lms.site.lms_settings["url"], *hospital.lms.init_options
        )
        return yaml.safe_load((folder / "bridge.yaml").read_text(encoding="utf-8"))

    def _run(self, command: str, *options: str) -> dict:
        return run_command(self._folder, self._clock.now(), command, *options, "--json", code=None)
