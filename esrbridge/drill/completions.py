"""Completion incidents: ESR never confirmed a file, or rejected all of it."""

from collections.abc import Iterable, Mapping
from typing import Any, ClassVar

from esrbridge.drill.incidents import Files, Incident, Shell, Verdict
from esrbridge.drill.stage import CERTIFICATION, PROFILE, DrillTrust, TrustState, at, day
from shared.esr.writer import write_file


class _MissingCompletions(Incident):
    """Learners' completions are missing from ESR."""

    reported_on: ClassVar[int]

    def __init__(self, place: DrillTrust, seed: int) -> None:
        super().__init__(place, seed)
        self._learners = self.people[5 : 5 + self.rng.randrange(4, 9)]

    def section(self) -> dict[str, Any]:
        """Return the trust's section of ``bridge.yaml``."""
        return super().section() | {"completions": {"resend_after_days": 1, "resends": 1}}

    def afternoon(self, number: int) -> None:
        if number != self.reported_on:
            return
        totara = self.place.open_totara(at(number, 14))
        usernames = {user["idnumber"]: user["username"] for user in totara.users()}
        for person_id in self._learners:
            totara.learner_completes(usernames[f"{self.vpd}-{person_id}"], CERTIFICATION)

    def check(self, seen: TrustState) -> Verdict:
        """Check that the incident was resolved correctly."""
        verdict = Verdict()
        newest = _find_latest(seen.items)
        number = len(self._learners)
        verdict.require("completions" not in seen.report["tasks"]["kinds"], "no completion needs a decision")
        all_resent = len(newest) == number and all(item["sent"]["change"] == "resend" for item in newest.values())
        verdict.require(all_resent, f"all {number} completions were sent again, marked as resends")
        files = {item["sent"]["sent_file"] for item in newest.values()}
        verdict.require(not files & self._earlier_files(), "they are in a file that ESR has not received before")
        verdict.require(not seen.find_decisions("settle", "withdraw"), "none were abandoned or withdrawn")
        verdict.require(seen.is_complete(), "every line has an outcome and nothing is pending")
        verdict.require_reasons(seen.find_decisions("resend"))
        return verdict

    def solve(self, shell: Shell) -> None:
        """Resolve the incident by following the runbook."""
        shell.esrbridge("tasks", "list", "FOLDER", "--kind", "completions", *self.trust)
        items = shell.esrbridge("completions", "list", "FOLDER", *self.trust)
        for file in sorted({item["sent"]["sent_file"] for item in _find_latest(items).values()}):
            why = ("--file", file, "--why", "fixed in ESR, confirmed by its service desk")
            shell.esrbridge("completions", "resend", "FOLDER", *why, *self.trust, *self.now)
        shell.esrbridge("tasks", "list", "FOLDER", "--kind", "completions", *self.trust)

    def _earlier_files(self) -> set[str]:
        """Return the names of the completion files written before the drill began."""
        return {PROFILE.file_name(self.vpd, "CMP", day(night), seq) for night in range(5) for seq in (1, 2)}


def _find_latest(items: Iterable[Mapping[str, Any]]) -> dict[str, Mapping[str, Any]]:
    """Return the latest item sent for each person's completion."""
    return {item["sent"]["person_id"]: item for item in sorted(items, key=lambda item: str(item["sent"]["sent_at"]))}


class Silence(_MissingCompletions):
    """ESR has confirmed neither the file nor its resend."""

    kind: ClassVar[str] = "silence"
    reported_on: ClassVar[int] = 0

    def task(self) -> str:
        """Return the operator's briefing."""
        return (
            f"ESR shows {len(self._learners)} people as overdue, although they did their fire training last "
            "Wednesday. The ESR service desk found that its inbox for this trust was full from Wednesday to Sunday, "
            "so no files arrived on those days. The inbox has now been emptied."
        )


class Refused(_MissingCompletions):
    """An incident in which ESR rejects an entire completion file."""

    kind: ClassVar[str] = "refused"
    reported_on: ClassVar[int] = 2

    def night(self, number: int) -> Files:
        """Return the ESR files for the given night."""
        if number != self.reported_on + 1:
            return super().night(number)
        refused = {
            "confirmed_file": PROFILE.file_name(self.vpd, "CMP", day(self.reported_on), 1),
            "file_status": "FAIL",
            "records_read": str(len(self._learners)),
            "records_success": "0",
            "records_warning": "0",
            "records_failed": str(len(self._learners)),
            "message_type": "ERROR",
            "message_code": "F004",
            "message_text": "The file was not loaded",
        }
        confirmation = write_file(
            PROFILE,
            "CMC",
            vpd=self.vpd,
            date=day(number),
            seq=1,
            created=at(number, 6, 12),
            previous_run=None,
            current_run=at(number, 6),
            records=[("CFH", refused)],
        )
        return [*super().night(number), (PROFILE.file_name(self.vpd, "CMC", day(number), 1), confirmation)]

    def task(self) -> str:
        """Return the operator's briefing."""
        return (
            f"ESR shows {len(self._learners)} people as overdue, although they did their fire training on Friday. The "
            "ESR service desk says its loader was set up for another trust that night and rejected your file. This "
            "was fixed on Sunday."
        )
