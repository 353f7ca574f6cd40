"""An incident in which the LMS rejects the bridge's token."""

from pathlib import Path
from typing import ClassVar, Final

from esrbridge.drill.incidents import Files, Incident, Shell, Verdict
from esrbridge.drill.stage import LAST_NIGHT, DrillTrust, TrustState, assignment, ids, person
from esrbridge.simulation import write_secret
from sandbox.totara.in_process import get_secret_file

TOKEN: Final = "lms-token"  # noqa: S105 - a file name
"""The file in the mail folder that contains the new token."""


class TokenRejected(Incident):
    """An incident in which the token was rotated in the LMS, so the bridge's token is rejected."""

    kind: ClassVar[str] = "barred"

    def __init__(self, place: DrillTrust, seed: int) -> None:
        super().__init__(place, seed)
        self._old, self._new = (f"invented-{self.rng.getrandbits(64):016x}" for _ in range(2))
        self._starters = ids(self.rng.randrange(3, 9), first=101)

    @property
    def _secret(self) -> Path:
        return self.place.folder / self.place.secret_file

    def prepare(self) -> None:
        """Install the initial token in both the bridge and the LMS."""
        super().prepare()
        write_secret(self._secret, self._old)
        self._set_accepted_token(self._old)

    def before_night(self, number: int) -> None:
        """Rotate the LMS's token before the last night."""
        if number == LAST_NIGHT:
            self._set_accepted_token(self._new)

    def _set_accepted_token(self, token: str) -> None:
        get_secret_file(self.place.lms).write_text(token, "utf-8")

    def night(self, number: int) -> Files:
        """Return the ESR files for the given night."""
        if number != LAST_NIGHT:
            return super().night(number)
        new = [record for person_id in self._starters for record in (person(person_id), assignment(person_id))]
        return [self.feed(number, [*self.routine_records(number), *new])]

    def mail(self) -> Files:
        """Return the files mailed to the operator."""
        return [(TOKEN, self._new.encode())]

    def task(self) -> str:
        """Return the operator's briefing."""
        return (
            f"{len(self._starters)} people added to ESR since the weekend still have no LMS account. The LMS "
            "administrators write that they did their yearly rotation of all interface secrets on Sunday. Your new "
            f"secret is in mail/{self.vpd}. Do not create accounts manually."
        )

    def check(self, seen: TrustState) -> Verdict:
        """Check that the incident was resolved correctly."""
        verdict = Verdict()
        expected = {str(person_id) for person_id in (*self.people, *self._starters)}
        verdict.require(expected <= seen.accounts.keys(), "every new starter has an account")
        verdict.require(not seen.suspended_person_ids(), "no account was suspended")
        verdict.require(self._secret.read_text("utf-8").strip() == self._new, "the bridge has the new secret")
        token_file = get_secret_file(self.place.lms)
        verdict.require(
            token_file.exists() and token_file.read_text("utf-8").strip() == self._new,
            "the LMS was not changed",
        )
        verdict.require(seen.is_complete(), "every line has an outcome and nothing is pending")
        return verdict

    def solve(self, shell: Shell) -> None:
        """Resolve the incident by following the runbook."""
        shell.esrbridge("status", "FOLDER", *self.now)
        shell.renew_secret(self.vpd)
        shell.esrbridge("once", "FOLDER", *self.now)
        shell.esrbridge("status", "FOLDER", *self.now)
