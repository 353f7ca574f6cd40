"""The kinds of issue that need attention, shared by all services. No I/O here.

Each service reports its own issues, for all trusts at once, in its ``attention`` module.
"""

from collections.abc import Iterable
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
        "the file of a day has not come",
        "Ask ESR's service desk for it.",
        "operating.md#the-file-calendar",
    )
    FEED_SILENT = (
        "feed-silent",
        "ESR has sent no file for days",
        "Check that the bridge gets at ESR's files; then ask ESR's service desk.",
        "operating.md#the-file-calendar",
    )
    FILE_HELD = (
        "file-held",
        "a file came and is not applied",
        "Get the file that is missing, or decide on this one.",
        "operating.md#files-that-wait-for-somebody",
    )
    FILE_QUARANTINED = (
        "file-quarantined",
        "a file was refused as a whole",
        "Have it sent again, or correct the profile and recheck it, or discard it.",
        "operating.md#files-that-wait-for-somebody",
    )
    FILE_STUCK = (
        "file-stuck",
        "a file has stood still for an hour",
        "See what the services wait for; when they wait for nothing, have the trust told again.",
        "operating.md#a-file-stands-still",
    )
    FILE_LOST = (
        "file-lost",
        "a file was lost from the archive before it was read to its end",
        "Ask its sender for the same file, and put it into its folder.",
        "operating.md#after-a-lost-disk",
    )
    STEP_LATE = (
        "step-late",
        "a step of the night was not done in time",
        "See what it waits for, fix that, then run it.",
        "schedules.md#a-step-is-late",
    )
    LMS_WAITS = (
        "lms-waits",
        "the LMS is unavailable, or does not let the bridge work",
        "Put right what the code names.",
        "operating.md#when-the-lms-waits",
    )
    SUSPENSIONS = (
        "suspensions",
        "more accounts are to be closed in a day than the trust allows",
        "Ask the personnel office whether these people have left; then release or refuse.",
        "operating.md#many-accounts-are-to-be-closed-in-one-day",
    )
    MATCHES = (
        "matches",
        "a person may have an account already",
        "Say whether it is theirs.",
        "operating.md#decisions-that-wait-for-somebody",
    )
    ACCOUNTS_MISSING = (
        "accounts-missing",
        "a person has had no account for more than a day",
        "See why the LMS did not make it.",
        "operating.md#people-have-no-account",
    )
    ACCOUNTS_REFUSED = (
        "accounts-refused",
        "the LMS refused an account",
        "Correct what the code names.",
        "operating.md#decisions-that-wait-for-somebody",
    )
    LEARNING_REFUSED = (
        "learning-refused",
        "the LMS refused somebody's training",
        "Correct what the code names.",
        "operating.md#decisions-that-wait-for-somebody",
    )
    COMPLETIONS = (
        "completions",
        "ESR does not hold a completion, and sending it again unchanged would not help",
        "Correct what the case's code names, then send it again or give it up.",
        "operating.md#esr-does-not-hold-what-was-sent-to-it",
    )
    ANSWERS_OVERDUE = (
        "answers-overdue",
        "ESR has not answered in time",
        "Ask ESR's service desk what became of the file.",
        "confirmations.md#an-answer-is-overdue",
    )
    ANSWERS_ODD = (
        "answers-odd",
        "an answer of ESR fits nothing, or contradicts another",
        "See what its code says.",
        "confirmations.md#an-answer-is-odd",
    )
    DEAD_LETTERS = (
        "dead-letters",
        "a record could not be applied",
        "Fix the cause, and replay it.",
        "operating.md#one-record-failed",
    )
    REPLAYS = (
        "replays",
        "a replay of dead letters waits for a second person, or was halted",
        "Approve it, or fix the cause and resume it.",
        "operating.md#many-records-failed-for-one-reason",
    )
    DUPLICATES = (
        "duplicates",
        "two of ESR's records may be the same human",
        "Say whether they are, and have it put right in ESR.",
        "operating.md#decisions-that-wait-for-somebody",
    )
    RESTRICTION = (
        "restriction",
        "a restriction was changed in bridge.yaml and is not applied yet",
        "See whom it concerns, and apply it.",
        "operating.md#decisions-that-wait-for-somebody",
    )
    SETTINGS = (
        "settings",
        "what the settings say of a trust cannot be used, and the former ones stay in force",
        "Correct what `esrbridge check` names.",
        "operating.md#changing-the-settings-of-trusts",
    )
    TRUST_REMOVED = (
        "trust-removed",
        "the trust is no longer in the settings, so nothing is done for it",
        "Put it back, or acknowledge that it has left.",
        "operating.md#changing-the-settings-of-trusts",
    )
    NOTIFICATIONS_FAILING = (
        "notifications-failing",
        "notifications do not reach a recipient",
        "Correct the recipient or the channel's settings, then run `esrbridge notify test`.",
        "notices.md#a-channel-fails",
    )
    FULL_FILE_NEEDED = (
        "full-file-needed",
        "a file from ESR was discarded, and no full file replaces it",
        "Request a full file from ESR.",
        "attention.md#a-discarded-file-is-not-replaced",
    )
    JOBS_REFUSED = (
        "jobs-refused",
        "the LMS refused a job assignment, organisation or position",
        "Correct what the code names.",
        "operating.md#decisions-that-wait-for-somebody",
    )
    NOTHING_MAPPED = (
        "nothing-mapped",
        "no competence is mapped, so no training counts on the other side",
        "Map competences to certifications.",
        "mapping.md#from-nothing-to-an-applied-mapping",
    )
    MAPPING_DRAFT = (
        "mapping-draft",
        "a draft of the mappings awaits approval",
        "Preview it, then apply or discard it.",
        "mapping.md#in-the-browser",
    )
    MISSING_IN_ESR = (
        "missing-in-esr",
        "ESR confirmed a completion that its latest full file does not show",
        "Ask ESR's service desk whether it was removed on purpose.",
        "attention.md#training-is-missing-on-the-other-side",
    )
    MISSING_IN_LMS = (
        "missing-in-lms",
        "training was written to upload files three times, and the LMS does not show it",
        "Check that the files are submitted, and read the LMS's import log.",
        "attention.md#training-is-missing-on-the-other-side",
    )
    COMPLETIONS_PARKED = (
        "completions-parked",
        "a completion has waited a week for a person whom ESR has not sent",
        "Check the learner's ID number in the LMS.",
        "attention.md#a-completion-waits-for-its-person",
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

OPERATOR_DECISION_CODES: Final = frozenset({FileCode.F017.value, FileCode.F018.value})
"""Codes of held files that wait for an operator; the others wait for another file."""

GRACE_PERIOD: Final = timedelta(hours=1)
"""An issue that usually resolves itself needs attention once it has lasted this long."""


IssueCause = tuple[str, IssueKind, str]
"""The key of an issue: its trust, kind and code."""


@dataclass(frozen=True, slots=True)
class Issue:
    """A number of things of one kind that need attention in one trust."""

    vpd: str
    """Empty for an issue of the whole installation."""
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
        """Trust, kind and code."""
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
    """Add up issues of the same cause: several services may report a late step of the same name."""
    merged: dict[IssueCause, Issue] = {}
    for issue in issues:
        other = merged.get(issue.cause)
        merged[issue.cause] = replace(other, number=other.number + issue.number) if other else issue
    return list(merged.values())
