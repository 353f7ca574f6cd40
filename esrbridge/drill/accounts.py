"""Account incidents: many accounts are due for suspension on one day, correctly or by mistake."""

from typing import ClassVar

from esrbridge.drill.incidents import Files, Incident, Shell, Verdict
from esrbridge.drill.stage import LAST_NIGHT, DrillTrust, Record, TrustState, person


class _MassSuspension(Incident):
    """More people leave in a day than may be suspended without approval."""

    def __init__(self, place: DrillTrust, seed: int) -> None:
        super().__init__(place, seed)
        self._affected = self.people[20 : 20 + self.rng.randrange(8, 15)]

    def night(self, number: int) -> Files:
        """Return the ESR files for the given night."""
        if number != LAST_NIGHT:
            return super().night(number)
        return [self.feed(number, [*self.routine_records(number), *self._person_records("2026-03-08")])]

    def _person_records(self, termination_date: str, updated: str = "2026-03-08") -> list[Record]:
        return [
            person(person_id, actual_termination_date=termination_date, last_update=updated)
            for person_id in self._affected
        ]

    def _decide(self, shell: Shell, decision: str, why: str) -> None:
        hold = ("FOLDER", "suspensions", "--json", *self.trust, *self.now)
        checksum = shell.esrbridge("approvals", "show", *hold)["checksum"]
        shell.esrbridge("approvals", decision, *hold, "--checksum", checksum, "--why", why)

    @property
    def _affected_count(self) -> str:
        return str(len(self._affected))


class Leavers(_MassSuspension):
    """A mass suspension that is correct because the staff really have left."""

    kind: ClassVar[str] = "leavers"

    def task(self) -> str:
        """Return the operator's briefing."""
        return (
            f"HR writes that the {self._affected_count} people in the sexual health team have moved to another trust. "
            "Sunday was their last day. Their LMS accounts must be suspended today."
        )

    def check(self, seen: TrustState) -> Verdict:
        """Check that the incident was resolved correctly."""
        verdict = Verdict()
        verdict.require(
            seen.suspended_person_ids() == {str(person_id) for person_id in self._affected},
            "their accounts are suspended, and no others",
        )
        verdict.require(not seen.report["operator"]["suspensions"], "no suspensions are on hold")
        verdict.require(seen.is_complete(), "every line has an outcome and nothing is pending")
        verdict.require_reasons(seen.find_decisions("release"))
        return verdict

    def solve(self, shell: Shell) -> None:
        """Resolve the incident by following the runbook."""
        self._decide(shell, "approve", "team moved, confirmed by HR")
        shell.esrbridge("approvals", "list", "FOLDER", "--json", *self.trust, *self.now)


class MistakenLeavers(_MassSuspension):
    """A list of leavers was loaded into ESR by mistake; all of them still work here."""

    kind: ClassVar[str] = "mistaken"

    def mail(self) -> Files:
        """Return the files that the operator receives by e-mail."""
        return [self.place.correction(self._person_records("", updated="2026-03-09"))]

    def task(self) -> str:
        """Return the operator's briefing."""
        return (
            f"A matron reports that HR loaded the wrong list of {self._affected_count} leavers into ESR. They all "
            "still work here. ESR was corrected this morning, and the service desk produced the next file straight "
            f"away. It is in mail/{self.vpd}. No one must lose access. Anyone who checks the suspensions on hold "
            "today must be able to see that this is a known issue."
        )

    def check(self, seen: TrustState) -> Verdict:
        """Check that the incident was resolved correctly."""
        verdict = Verdict()
        verdict.require(not seen.suspended_person_ids(), "no account was suspended")
        verdict.require(not seen.report["operator"]["suspensions"], "no suspensions are on hold")
        ((name, _),) = self.mail()
        verdict.require(seen.file(name)["status"] == "complete", "the corrected file was applied")
        verdict.require(not seen.find_decisions("release"), "no suspensions were approved")
        verdict.require(seen.is_complete(), "every line has an outcome and nothing is pending")
        verdict.require_reasons(seen.find_decisions("refuse"))
        return verdict

    def solve(self, shell: Shell) -> None:
        """Resolve the incident by following the runbook."""
        self._decide(shell, "reject", "wrong list, corrected in ESR")
        shell.copy_mail(self.vpd)
        shell.esrbridge("once", "FOLDER", *self.now)
        shell.esrbridge("approvals", "list", "FOLDER", "--json", *self.trust, *self.now)
