"""The kinds of issue that need attention, shared by all services. No I/O here.

Each service reports its own issues, for all trusts at once, in its ``attention`` module.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from enum import StrEnum
from typing import Final

from shared.errors import LmsUnavailableError
from shared.esr.faults import FileCode


class IssueKind(StrEnum):
    """A kind of issue, with its meaning, advice and page in ``docs``."""

    meaning: str
    advice: str
    page: str

    def __new__(cls, value: str, meaning: str = "", advice: str = "", page: str = "") -> "IssueKind":
        """Create a member from its four parts. Lookup uses the value alone."""
        member = str.__new__(cls, value)
        member._value_ = value
        member.meaning = meaning
        member.advice = advice
        member.page = page
        return member

    FILE_LATE = (
        "file-late",
        "an expected file has not arrived",
        "Ask the ESR service desk for the file.",
        "runbook.md#filelate",
    )
    FEED_SILENT = (
        "feed-silent",
        "no files have arrived from ESR for several days",
        "Check that the bridge can access the ESR files, then contact the ESR service desk.",
        "runbook.md#feedsilent",
    )
    FILE_HELD = (
        "file-held",
        "a file is on hold and has not been applied",
        "Get the missing file, or release or discard this one.",
        "runbook.md#fileheld",
    )
    FILE_QUARANTINED = (
        "file-quarantined",
        "a file was rejected and has been quarantined",
        "Ask for the file to be sent again, correct the profile and recheck the file, or discard it.",
        "runbook.md#filerefused",
    )
    FILE_STUCK = (
        "file-stuck",
        "a file has made no progress for an hour",
        "Check whether the services are waiting for anything. If they are not, resync the trust.",
        "runbook.md#filestuck",
    )
    FILE_LOST = (
        "file-lost",
        "a file was lost from the archive before it was fully read",
        "Ask the sender for the same file, then put it in its folder.",
        "runbook.md#filelost",
    )
    STEP_LATE = (
        "step-late",
        "a scheduled step did not finish on time",
        "Check what is blocking the step. Fix the cause, then run the step.",
        "runbook.md#nightlysteplate",
    )
    LMS_WAITS = (
        "lms-waits",
        "the LMS is unavailable or is rejecting the bridge's requests",
        "Fix the problem shown by the error code.",
        "runbook.md#lmswaits",
    )
    SUSPENSIONS = (
        "suspensions",
        "the number of accounts to suspend is over the trust's daily limit",
        "Ask HR whether these people have left. Then decide with `esrbridge approvals`.",
        "runbook.md#suspensionswait",
    )
    MATCHES = (
        "matches",
        "a person may already have an account, or theirs was deleted",
        "Decide which account is theirs, or whether they get a new one.",
        "runbook.md#matcheswait",
    )
    ACCOUNTS_MISSING = (
        "accounts-missing",
        "a person has had no account for more than a day",
        "Check why the LMS did not create the account.",
        "runbook.md#accountsmissing",
    )
    CHANGES_OVERDUE = (
        "changes-overdue",
        "work on the LMS has been pending for more than a day",
        "Check why the LMS is not taking the changes. It may be busy, slow or not collecting its files.",
        "runbook.md#changesoverdue",
    )
    ACCOUNTS_REFUSED = (
        "accounts-refused",
        "the LMS rejected an account",
        "Fix the problem shown by the error code.",
        "runbook.md#accountsrefused",
    )
    LEARNING_REFUSED = (
        "learning-refused",
        "the LMS rejected a training record",
        "Fix the problem shown by the error code.",
        "runbook.md#learningrefused",
    )
    COMPLETIONS = (
        "completions",
        "a completion is not in ESR, and resending it unchanged will not help",
        "Fix the problem shown by the error code. Then resend the completion or abandon it.",
        "runbook.md#completionsneedsomebody",
    )
    ANSWERS_OVERDUE = (
        "answers-overdue",
        "a confirmation from ESR is overdue",
        "Ask the ESR service desk what happened to the file.",
        "runbook.md#completionsoverdue",
    )
    ANSWERS_ODD = (
        "answers-odd",
        "a confirmation from ESR is unmatched or conflicts with another",
        "Follow the advice for its code.",
        "runbook.md#confirmationsunmatched",
    )
    DEAD_LETTERS = (
        "dead-letters",
        "a record could not be applied",
        "Fix the cause, then replay the record.",
        "runbook.md#deadletterswaittoolong",
    )
    REPLAYS = (
        "replays",
        "a replay of failed records needs a second person's approval or was halted",
        "Approve it, or fix the cause and resume it.",
        "runbook.md#replayswait",
    )
    DUPLICATES = (
        "duplicates",
        "2 ESR records may be the same person",
        "Decide whether they are the same person. If they are, ask for ESR to be corrected.",
        "runbook.md#duplicatessuspected",
    )
    PLACEMENTS = (
        "placements",
        "a placement is not linked to the employer's record, so no training crosses",
        "List the unlinked placements and follow the advice for each one.",
        "runbook.md#placementsnotlinked",
    )
    RESTRICTION = (
        "restriction",
        "a restriction was changed in bridge.yaml but has not been applied yet",
        "Check who it affects, then apply it.",
        "runbook.md#restrictionnotapplied",
    )
    SETTINGS = (
        "settings",
        "the trust's settings are not valid, so its previous settings are still active",
        "Run `esrbridge check` and fix the errors it lists.",
        "runbook.md#settingsfaulty",
    )
    TRUST_REMOVED = (
        "trust-removed",
        "the trust has been removed from the settings, so its data is not being processed",
        "Add the trust again, or acknowledge that it has left.",
        "runbook.md#trustremoved",
    )
    NOTIFICATIONS_FAILING = (
        "notifications-failing",
        "notifications are not reaching a recipient",
        "Correct the recipient or the channel's settings, then run `esrbridge notify test`.",
        "runbook.md#notificationsfailing",
    )
    FULL_FILE_NEEDED = (
        "full-file-needed",
        "a full file is needed, to replace a discarded file or for people who moved into scope or were erased",
        "Request a full file from ESR.",
        "runbook.md#fullfileneeded",
    )
    JOBS_REFUSED = (
        "jobs-refused",
        "the LMS rejected a job assignment, organisation or position",
        "Fix the problem shown by the error code.",
        "runbook.md#jobsrefused",
    )
    NOTHING_MAPPED = (
        "nothing-mapped",
        "no competences are mapped, so training does not count between ESR and the LMS",
        "Map competences to certifications.",
        "runbook.md#nothingmapped",
    )
    MAPPING_DRAFT = (
        "mapping-draft",
        "a draft of the mappings needs approval",
        "Preview it, then apply or discard it.",
        "runbook.md#mappingdraftwaits",
    )
    REQUIREMENTS_DRAFT = (
        "requirements-draft",
        "a draft of the training requirements needs approval",
        "Preview it, then apply or discard it.",
        "runbook.md#requirementsdraftwaits",
    )
    MISSING_IN_ESR = (
        "missing-in-esr",
        "a completion that ESR confirmed is missing from its latest full file",
        "Ask the ESR service desk whether it was removed on purpose.",
        "runbook.md#missinginesr",
    )
    MISSING_IN_LMS = (
        "missing-in-lms",
        "training was included in upload files 3 times but is still not in the LMS",
        "Check that the files are being submitted, and check the import log in the LMS.",
        "runbook.md#missinginlms",
    )
    COMPLETIONS_PARKED = (
        "completions-parked",
        "a completion has been waiting a week for ESR to send the person's record",
        "Check the learner's ID number in the LMS.",
        "runbook.md#completionsparked",
    )
    REPAIRS = (
        "repairs",
        "repairs to the LMS need approval, because they are over the daily limit or come from a first check",
        "Check that it is the right site, and what would be overwritten. Then decide with `esrbridge approvals`.",
        "runbook.md#repairsheld",
    )
    LMS_DIFFERS = (
        "lms-differs",
        "a check found differences in the LMS that have not been repaired yet",
        "Run `esrbridge reconcile`, or wait for the nightly run.",
        "runbook.md#lmsdiffers",
    )
    DIFFERENCES = (
        "differences",
        "an account or training record differs between ESR and the LMS, and needs a decision",
        "Follow the advice for each one, then repair or accept it.",
        "runbook.md#differencesneeddecision",
    )
    LMS_UNCHECKED = (
        "lms-unchecked",
        "the LMS could not be read, so it has not been checked",
        "Fix the problem shown by the error code, then run `esrbridge reconcile`.",
        "runbook.md#lmsunchecked",
    )
    ESR_WITHDRAWALS = (
        "esr-withdrawals",
        "the number of completions to withdraw from ESR is over the trust's daily limit",
        "Check whether the LMS has lost data. Then decide with `esrbridge approvals`.",
        "runbook.md#esrwithdrawalsheld",
    )
    LMS_WITHDRAWALS = (
        "lms-withdrawals",
        "the number of training records to withdraw from the LMS is over the trust's daily limit",
        "Check that they were removed from ESR on purpose. Then decide with `esrbridge approvals`.",
        "runbook.md#lmswithdrawalsheld",
    )
    VALUES_NOT_CLEARED = (
        "values-not-cleared",
        "ESR has cleared a value, but the import cannot clear it in the LMS",
        "Clear the value in the LMS, then acknowledge this issue.",
        "runbook.md#valuesnotcleared",
    )
    UPCOMING_SUSPENSIONS = (
        "upcoming-suspensions",
        "the number of accounts to suspend on a coming day is over the trust's daily limit",
        "Check the leavers with HR, then approve that day in advance with `esrbridge approvals`.",
        "runbook.md#upcomingsuspensionsoverlimit",
    )
    ERASURE_UNFINISHED = (
        "erasure-unfinished",
        "an erasure from an earlier day has not finished, so some of the person's data is still stored",
        "Check that the services that have not finished are running. In a folder, the next run finishes it.",
        "runbook.md#erasureunfinished",
    )
    ERASURES_HELD = (
        "erasures-held",
        "unusually many people are past their retention period, so their erasure needs approval",
        "Check their leaving dates and the periods. Then decide with `esrbridge approvals`.",
        "runbook.md#erasuresheld",
    )
    ERASURE_RECORD = (
        "erasure-record",
        "the record of erasures could not be applied, so erased people may be stored again",
        "Follow the runbook's advice for the code.",
        "runbook.md#erasurerecord",
    )
    LMS_UNHEALTHY = (
        "lms-unhealthy",
        "the plugin reports a problem in the LMS",
        "Run `esrbridge doctor`, and follow its advice.",
        "runbook.md#lmsunhealthy",
    )
    CERTIFICATION_MISSING = (
        "certification-missing",
        "a mapping names a certification or course that the LMS does not have",
        "Correct its ID number in the LMS, or the mapping.",
        "runbook.md#certificationmissing",
    )
    CANNOT_SIGN_IN = (
        "cannot-sign-in",
        "an account has no working e-mail address, so no password can be sent to its owner",
        "Add an address in ESR, or set a password in the LMS and acknowledge this issue.",
        "runbook.md#cannotsignin",
    )


URGENT_KINDS: Final = (
    IssueKind.TRUST_REMOVED,
    IssueKind.FEED_SILENT,
    IssueKind.FILE_HELD,
    IssueKind.FILE_QUARANTINED,
    IssueKind.FILE_STUCK,
    IssueKind.FILE_LOST,
    IssueKind.LMS_WAITS,
    IssueKind.SUSPENSIONS,
)
"""Kinds that cannot wait until the next morning."""

ADVANCE_KINDS: Final = (IssueKind.UPCOMING_SUSPENSIONS,)
"""Kinds that give notice of a later problem. Nothing is wrong yet, so they do not change a command's exit code."""

OPERATOR_DECISION_CODES: Final = frozenset({FileCode.F017.value, FileCode.F018.value})
"""Codes of held files that need an operator's decision. Other held files are waiting for another file."""

GRACE_PERIOD: Final = timedelta(hours=1)
"""An issue that usually resolves itself needs attention once it has lasted this long."""


IssueCause = tuple[str, IssueKind, str]
"""The key of an issue: its trust, kind and code."""


@dataclass(frozen=True, slots=True)
class Issue:
    """A count of items of one kind that need attention in a trust."""

    vpd: str
    """Empty if the issue affects the whole installation."""
    what: IssueKind
    number: int
    code: str = ""
    """The reason, for kinds that have several."""
    since: datetime | None = None
    """When the oldest of them arose, if known."""
    latest: datetime | None = None
    """When the newest of them arose, if known."""

    @property
    def cause(self) -> IssueCause:
        """The (VPD, kind, code) tuple that identifies the issue."""
        return (self.vpd, self.what, self.code)

    @property
    def as_json(self) -> dict[str, str | int]:
        """The issue as JSON, with its advice."""
        what = self.what
        description = {"what": what.value, "meaning": what.meaning, "advice": what.advice}
        return {**description, "number": self.number, "code": self.code}

    def is_transient(self, now: datetime) -> bool:
        """Whether the issue will probably resolve itself, such as an LMS that is being updated."""
        if self.what is IssueKind.FILE_HELD:
            usually_resolves = self.code not in OPERATOR_DECISION_CODES
        else:
            usually_resolves = self.what is IssueKind.LMS_WAITS and self.code == LmsUnavailableError.code
        return usually_resolves and (self.since is None or now - self.since < GRACE_PERIOD)


def merge_issues(issues: Iterable[Issue]) -> list[Issue]:
    """Merge issues that have the same cause, summing their counts.

    For example, several services may each report a late step with the same name.
    """
    merged: dict[IssueCause, Issue] = {}
    for issue in issues:
        other = merged.get(issue.cause)
        merged[issue.cause] = replace(other, number=other.number + issue.number) if other else issue
    return list(merged.values())


def has_current_issues(issues: Iterable[Mapping[str, object]]) -> bool:
    """Return whether any of these issues, given as JSON, is more than an advance notice."""
    return any(issue["what"] not in ADVANCE_KINDS for issue in issues)
