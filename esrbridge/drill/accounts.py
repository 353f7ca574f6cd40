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
        """Return the files that ESR sends in a night."""
        if number != LAST_NIGHT:
            return super().night(number)
        return [self.feed(number, [*self.routine_records(number), *self._person_records("2026-03-08")])]

    def _person_records(self, termination_date: str, updated: str = "2026-03-08") -> list[Record]:
        return [
            person(person_id, actual_termination_date=termination_date, last_update=updated)
            for person_id in self._affected
        ]

    @property
    def _affected_count(self) -> str:
        return str(len(self._affected))


class Leavers(_MassSuspension):
    """They have really left."""

    kind: ClassVar[str] = "leavers"

    def task(self) -> str:
        """Return the operator's briefing."""
        return (
            f"The personnel office writes: the {self._affected_count} people of the sexual health team went to "
            "another trust; "
            "Sunday was their last day. Their accounts in the learning system must be closed today."
        )

    def check(self, seen: TrustState) -> Verdict:
        """Check that the incident was resolved correctly."""
        verdict = Verdict()
        verdict.require(
            seen.suspended_person_ids() == {str(person_id) for person_id in self._affected},
            "exactly their accounts are closed",
        )
        verdict.require(not seen.report["operator"]["suspensions"], "no closing waits for anybody")
        verdict.require(seen.is_complete(), "every line of every file has its fate, and nothing waits")
        verdict.require_reasons(seen.find_decisions("release"))
        return verdict

    def solve(self, shell: Shell) -> None:
        """Clear it by the runbook."""
        held = shell.esrbridge("accounts", "held", "FOLDER", *self.trust, *self.now)
        expected = ("--expected", str(held["suspensions"]), "--why", "team moved, personnel office")
        shell.esrbridge("accounts", "release", "FOLDER", *expected, *self.trust, *self.now)
        shell.esrbridge("accounts", "held", "FOLDER", *self.trust, *self.now)


class MistakenLeavers(_MassSuspension):
    """Nobody has left: a list was loaded into ESR with the wrong dates."""

    kind: ClassVar[str] = "mistaken"

    def mail(self) -> Files:
        """Return the files that the operator receives by e-mail."""
        return [self.place.correction(self._person_records("", updated="2026-03-09"))]

    def task(self) -> str:
        """Return the operator's briefing."""
        return (
            f"A matron is upset: the personnel office loaded a list of {self._affected_count} leavers into ESR, and "
            "it was the "
            "wrong list: they all still work here. ESR has been put right this morning, and the service desk made the "
            f"next file at once. It lies in mail/{self.vpd}. Nobody must lose access; whoever looks at the guard today "
            "must be able to read that this is known."
        )

    def check(self, seen: TrustState) -> Verdict:
        """Check that the incident was resolved correctly."""
        verdict = Verdict()
        verdict.require(not seen.suspended_person_ids(), "no account was closed")
        verdict.require(not seen.report["operator"]["suspensions"], "no closing waits for anybody")
        ((name, _),) = self.mail()
        verdict.require(seen.file(name)["status"] == "complete", "the corrected file was applied")
        verdict.require(not seen.find_decisions("release"), "nothing was released")
        verdict.require(seen.is_complete(), "every line of every file has its fate, and nothing waits")
        verdict.require_reasons(seen.find_decisions("refuse"))
        return verdict

    def solve(self, shell: Shell) -> None:
        """Clear it by the runbook."""
        held = shell.esrbridge("accounts", "held", "FOLDER", *self.trust, *self.now)
        expected = ("--expected", str(held["suspensions"]), "--why", "wrong list, corrected in ESR")
        shell.esrbridge("accounts", "refuse", "FOLDER", *expected, *self.trust, *self.now)
        shell.copy_mail(self.vpd)
        shell.esrbridge("once", "FOLDER", *self.now)
        shell.esrbridge("accounts", "held", "FOLDER", *self.trust, *self.now)
