"""Dead letter incidents: one invalid record, and many failures caused by one profile mistake."""

from importlib import resources
from typing import Any, ClassVar, Final

import msgspec

from esrbridge.drill.incidents import Files, Incident, Shell, Verdict
from esrbridge.drill.stage import DrillTrust, TrustState, assignment, ids, person
from services.console import store

LONG_TYPE: Final = "Employee, Community and Primary Care"
RIGHT: Final = "user_person_type X(80)"
WRONG: Final = "user_person_type X(20)"


class PoisonRecord(Incident):
    """An invalid date in one record of a file."""

    kind: ClassVar[str] = "poison"

    def __init__(self, place: DrillTrust, seed: int) -> None:
        super().__init__(place, seed)
        (self._starter,) = ids(1, first=self.rng.randrange(401, 499))
        self._hired = f"2026-02-{self.rng.randrange(16, 27)}"

    def night(self, number: int) -> Files:
        """Return the ESR files for the given night."""
        if number != 3:
            return super().night(number)
        record = person(self._starter, effective_start="2026-03-02", hire_date="2026-02-27", last_update="2026-03-06")
        name, content = self.feed(3, [*self.routine_records(3), record, assignment(self._starter)])
        return [(name, content.replace(b"20260227", b"20260231"))]  # our writer cannot emit an invalid date

    def task(self) -> str:
        """Return the operator's briefing."""
        return (
            f"A ward manager phones to say that the new starter with person ID {self._starter} cannot sign in to the "
            f"LMS. HR confirms that the hire date in the contract is {self._hired}. ESR will not send this person's "
            "record again for weeks."
        )

    def check(self, seen: TrustState) -> Verdict:
        """Check that the incident was resolved correctly."""
        verdict = Verdict()
        dead_letter = next(iter(seen.letters))
        verdict.require(dead_letter.state == "resolved", "the dead letter was resolved by a successful replay")
        verdict.require(dead_letter.outcome == "applied", "the record was applied")
        verdict.require(_fields(dead_letter).get("hire_date") == self._hired, "its hire date matches the contract")
        verdict.require(str(self._starter) in seen.accounts, "the new starter has an account")
        verdict.require(seen.is_complete(), "every line has an outcome and nothing is pending")
        verdict.require_reasons(seen.find_actions("edit", "replay"))
        return verdict

    def solve(self, shell: Shell) -> None:
        """Resolve the incident by following the runbook."""
        (dead_letter,) = shell.esrbridge("dead", "list", "FOLDER", *self.trust, "--json")
        shell.esrbridge("dead", "show", "FOLDER", dead_letter["id"], *self.trust)
        edit_options = ("--set", f"hire_date={self._hired}", "--why", "date from the contract", "--replay")
        shell.esrbridge("dead", "edit", "FOLDER", dead_letter["id"], *edit_options, *self.trust, *self.now)
        shell.esrbridge("dead", "show", "FOLDER", dead_letter["id"], *self.trust)


class FailureBurst(Incident):
    """Dozens of valid records are rejected by a mistake in the trust's own profile."""

    kind: ClassVar[str] = "burst"

    def __init__(self, place: DrillTrust, seed: int) -> None:
        super().__init__(place, seed)
        self._affected = self.people[10 : 10 + self.rng.randrange(16, 29)]
        self._profile = f"esr-{place.vpd}.yaml"

    def section(self) -> dict[str, Any]:
        """Return the trust's section of ``bridge.yaml``."""
        return super().section() | {"profile": self._profile}

    def prepare(self) -> None:
        """Create the files needed before the first night, including the faulty profile."""
        super().prepare()
        profile_text = resources.files("shared.esr.profiles").joinpath("esr-cstf.yaml").read_text("utf-8")
        (self.place.folder / self._profile).write_text(profile_text.replace(RIGHT, WRONG), "utf-8")

    def night(self, number: int) -> Files:
        """Return the ESR files for the given night."""
        if number != 4:
            return super().night(number)
        return [
            self.feed(
                4,
                [
                    person(person_id, user_person_type=LONG_TYPE, last_update="2026-03-07")
                    for person_id in self._affected
                ],
            )
        ]

    def task(self) -> str:
        """Return the operator's briefing."""
        return (
            "Dozens of records have failed since Sunday, although none failed before. The ESR service desk says the "
            "files are correct: since its last update, the person type (user_person_type) can have up to 80 "
            f"characters, as announced. This trust has its own profile, {self._profile} in the drill folder, which "
            "you can edit."
        )

    def check(self, seen: TrustState) -> Verdict:
        """Check that the incident was resolved correctly."""
        verdict = Verdict()
        outcomes = [(dead_letter.state, dead_letter.outcome) for dead_letter in seen.letters]
        expected = [("resolved", "applied")] * len(self._affected)
        verdict.require(
            outcomes == expected, f"all {len(expected)} records were applied, which resolved their dead letters"
        )
        as_sent = all(_fields(dead_letter).get("user_person_type") == LONG_TYPE for dead_letter in seen.letters)
        verdict.require(as_sent, "the records still match what ESR sent, with no correct values edited")
        verdict.require(not seen.find_actions("discard", "plan discard"), "nothing was discarded")
        verdict.require(seen.is_complete(), "every line has an outcome and nothing is pending")
        verdict.require_reasons(seen.find_actions("plan replay", "replay"))
        return verdict

    def solve(self, shell: Shell) -> None:
        """Resolve the incident by following the runbook."""
        (group,) = shell.esrbridge("dead", "groups", "FOLDER", *self.trust, "--json")
        profile = shell.folder / self._profile
        profile.write_text(profile.read_text("utf-8").replace(WRONG, RIGHT), "utf-8")
        why = ("--why", "profile updated for the change ESR announced")
        plan = shell.esrbridge("dead", "plan", "FOLDER", "--all", "--code", group["code"], *why, *self.trust)
        number = str(plan["operation"])
        shell.esrbridge("dead", "runs", "FOLDER", number, "--letters", *self.trust)
        shell.esrbridge("dead", "run", "FOLDER", number, *self.trust, *self.now)
        shell.esrbridge("dead", "runs", "FOLDER", number, *self.trust)


def _fields(dead_letter: store.AnyRow) -> dict[str, str]:
    return msgspec.json.decode(store.decode_current(dead_letter).body, type=dict[str, str])
