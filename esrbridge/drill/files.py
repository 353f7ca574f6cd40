"""File incidents: a missing file, and a truncated full file."""

from typing import ClassVar, Final

from esrbridge.drill.incidents import Files, Incident, Shell, Verdict
from esrbridge.drill.stage import LAST_NIGHT, DrillTrust, TrustState, full_file_records

LOST_NIGHT: Final = 3
"""The night on which the file goes missing."""


class MissingFile(Incident):
    """An incident in which a missing file blocks the files after it."""

    kind: ClassVar[str] = "gap"

    def night(self, number: int) -> Files:
        """Return the ESR files for the given night."""
        return () if number == LOST_NIGHT else super().night(number)

    def mail(self) -> Files:
        """Return the files mailed to the operator."""
        return super().night(LOST_NIGHT)

    def task(self) -> str:
        """Return the operator's briefing."""
        return (
            "No changes made in ESR since Friday have reached the LMS. The ESR service desk found that one of its "
            f"files was not delivered, and has sent it to you by secure e-mail. It is in mail/{self.vpd}."
        )

    def check(self, seen: TrustState) -> Verdict:
        """Check that the incident was resolved correctly."""
        verdict = Verdict()
        files = [seen.file(self.place.feed_name(night, full=night == 0)) for night in range(LAST_NIGHT + 1)]
        verdict.require(files[LOST_NIGHT]["status"] == "complete", "the missing file was applied")
        verdict.require(all(item["status"] == "complete" for item in files), "all later files were applied")
        verdict.require(not any(item["released"] for item in files), "no file was released out of order")
        verdict.require(not seen.find_actions("discard"), "nothing was discarded")
        verdict.require(seen.is_complete(), "every line has an outcome and nothing is pending")
        return verdict

    def solve(self, shell: Shell) -> None:
        """Resolve the incident by following the runbook."""
        shell.esrbridge("files", "list", "FOLDER", *self.trust)
        shell.copy_mail(self.vpd)
        shell.esrbridge("once", "FOLDER", *self.now)
        shell.esrbridge("files", "list", "FOLDER", *self.trust)


class TruncatedFullFile(Incident):
    """A full file that omits too many people because its generation was interrupted."""

    kind: ClassVar[str] = "half"

    def __init__(self, place: DrillTrust, seed: int) -> None:
        super().__init__(place, seed)
        self._listed_count = self.rng.randrange(15, 26)

    def night(self, number: int) -> Files:
        """Return the ESR files for the given night."""
        if number != LAST_NIGHT:
            return super().night(number)
        return [self.feed(number, full_file_records(self.people[: self._listed_count]), full=True)]

    def task(self) -> str:
        """Return the operator's briefing."""
        return (
            "One of last night's files was not applied. The ESR service desk tells you that this trust's full file "
            "was truncated and must not be used. They will produce another if you request it through the interface."
        )

    def check(self, seen: TrustState) -> Verdict:
        """Check that the incident was resolved correctly."""
        verdict = Verdict()
        half = seen.file(self.place.feed_name(LAST_NIGHT, full=True))
        verdict.require(half["status"] == "discarded", "the truncated file was discarded without being applied")
        verdict.require(not half["released"], "it was not released")
        requests = [item for item in seen.report["requests"] if item["delivered"]]
        verdict.require(requests, "a full file was requested, and the request is in to-esr")
        verdict.require(not seen.report["absent"], "no one is listed as absent")
        verdict.require(not seen.suspended_person_ids(), "no account was suspended")
        verdict.require(seen.is_complete(), "every line has an outcome and nothing is pending")
        verdict.require_reasons([*seen.find_actions("discard"), *requests])
        return verdict

    def solve(self, shell: Shell) -> None:
        """Resolve the incident by following the runbook."""
        name = self.place.feed_name(LAST_NIGHT, full=True)
        shell.esrbridge("files", "list", "FOLDER", *self.trust)
        shell.esrbridge("files", "show", "FOLDER", name, *self.trust)
        why = ("--why", "truncated, confirmed by the ESR service desk")
        shell.esrbridge("files", "discard", "FOLDER", name, *why, *self.trust, *self.now)
        shell.esrbridge("files", "request", "FOLDER", *why, *self.trust, *self.now)
        shell.esrbridge("files", "requests", "FOLDER", *self.trust)
