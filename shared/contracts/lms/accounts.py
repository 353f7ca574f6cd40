"""HTTP contract of ``outbound`` for LMS accounts: their status, their matches and the connection to the LMS."""

from datetime import date
from typing import Annotated, Any, Final, Literal

from pydantic import ConfigDict, Field

from shared.contracts.base import (
    MAX_BIGINT,
    TRUST,
    Attributed,
    Confirmed,
    Identifier,
    Limit,
    NoParameters,
    PersonLabel,
    RequestModel,
    ResponseModel,
    RevealQuery,
    StrictReason,
    Timestamp,
)
from shared.contracts.choices import MAX_ROWS
from shared.contracts.command import REQUIRED, Argument, Command, Option, Table
from shared.contracts.operation import Audit, Operation
from shared.contracts.personal import PERSONAL, Identifies
from shared.contracts.rights import Right
from shared.contracts.staff.lookup import PERSON_HELP, Person

MAX_DECISIONS: Final = 2_000
HOW_TO_CONFIRM_IN_BULK: Final = "link it on its own, or enter 'yes' in the spreadsheet's column 'Confirm'"

_TWO_ACCOUNTS: Final = (
    "If it is theirs and they use it, link it: ESR gets its passes, and the first account is suspended. Tell them so, "
    "and give it any assignments that were made by hand. If they should stay in the first account, record those passes "
    "there, and keep the present account. Do that too if it is a namesake's."
)
_NOT_SHOWN: Final = "If no account is shown, it may be another trust's."

MATCH_REASONS: Final = {
    "ni-number-agrees-alone": "The NI number matches, but the date of birth or last name is different or missing.",
    "ni-number-differs": (
        "Other details match, but the NI number does not. This could be a typing error or 2 different people."
    ),
    "ni-number-missing": "The LMS has no NI number. The other details suggest this may be the same person.",
    "name-differs": "An identifier or the date of birth matches, but a name does not. It may belong to a relative.",
    "several-candidates": "More than one account may belong to this person.",
    "several-claimants": "The account may belong to more than one person.",
    "details-differ": "The account may belong to this person, but some details contradict that.",
    "likely-account": "The account may belong to this person, but the evidence is not enough to link it automatically.",
    "account-not-found": "The LMS has no account with the ID that was chosen.",
    "not-confirmed": "The account that was chosen has details that contradict the link, and they were not confirmed.",
    "link-refused": "The LMS refused to link the account.",
    "belongs-to-another": (
        "The account is already another record's. If that is the same person, as a leaver or as non-staff, link it, "
        "and the 2 records are merged. Join 2 current ESR records with 'esrbridge people same'. For an account in "
        "another trust, the trusts need a 'shared-site' agreement first."
    ),
    "cannot-hand-over": "The account is the old trust's. To hand it over, install the ESR Bridge plugin in the LMS.",
    "account-gone": "The account can no longer be found. It has been deleted or its ID number has changed.",
    "username-taken": f"A new account could not be created because the username is already in use. {_NOT_SHOWN}",
    "email-taken": f"A new account could not be created because the e-mail address is already in use. {_NOT_SHOWN}",
    "second-account": (
        f"This may be a second account of the same person, whose training does not reach ESR. {_TWO_ACCOUNTS}"
    ),
    "number-moved": (
        "Another account now has this person's number, and its training does not reach ESR. If both accounts are "
        "theirs, link it: their training follows them, and ESR keeps it. If the present account is someone else's, say "
        "so when you link, and its training is withdrawn from ESR."
    ),
    "same-name": (
        f"Another account has this person's name and recent training, which does not reach ESR. {_TWO_ACCOUNTS}"
    ),
    "doubtful-link": (
        "A rule linked this account, but it may be a relative's. It stays linked until you decide. Link "
        "it again to keep it."
    ),
    "undone": "A previous link was undone.",
}


PreviousAccount = Literal["own", "wrong"]


class MatchDecision(StrictReason):
    """A decision to link the account ``lms_id``, create a new account or undo a link."""

    decision: Literal["link", "new", "undo"]
    lms_id: Identifier = ""
    confirmed: Confirmed = False
    previous: PreviousAccount | None = Field(
        default=None,
        description="Whose the account is that the link replaces. 'own': the person's, so their training follows them "
        "and ESR keeps it. 'wrong': someone else's, so its completions are withdrawn from ESR.",
    )


class PersonDecision(RequestModel):
    """One of several decisions: link the account ``lms_id`` to this person, or create a new account."""

    model_config = ConfigDict(extra="forbid")

    person_id: Person
    decision: Literal["link", "new"]
    lms_id: Identifier = ""
    confirmed: Confirmed = False


class MatchDecisions(StrictReason):
    """Decisions about people who have no account yet. All are stored, or none."""

    decisions: list[PersonDecision] = Field(min_length=1, max_length=MAX_DECISIONS)


class UnmatchedQuery(RevealQuery):
    """Query parameters for a page of unmatched accounts. The cursor is the last ``lms_id`` on the previous page."""

    after: Identifier = ""
    limit: Limit = MAX_ROWS


class DecisionQuery(RequestModel):
    """Query parameters for a page of decisions.

    The cursor is the last ``number`` on the previous page. Set ``accounts`` to list only account matches.
    """

    subject: Identifier = ""
    accounts: bool = False
    after: int = Field(default=0, ge=0, le=MAX_BIGINT)
    limit: Limit = MAX_ROWS


class AccountQuery(RequestModel):
    """Query parameters for a page of accounts.

    The cursor is the last ``person_id`` on the previous page. Set ``warnings`` to list accounts in which a value was
    replaced because the LMS would reject it.
    """

    after: Identifier = ""
    limit: Limit = MAX_ROWS
    warnings: bool = False


class ExistingAccount(ResponseModel):
    """An account in the LMS. ``account`` holds its standard and custom fields."""

    lms_id: str
    idnumber: str
    suspended: bool
    account: dict[str, str]
    last_login: str | None
    """An ISO date. Empty if the account was never used, null if the LMS does not report it."""
    learning_records: int | None


class CandidateAccount(ExistingAccount):
    """An LMS account that may belong to the person, with the names of the details that speak for and against."""

    agrees: list[str]
    similar: list[str]
    differs: list[str]
    overwrites: str = ""
    """A sentence, if linking it would replace its ID number."""


class UnmatchedAccount(ExistingAccount):
    """An LMS account that matches nobody. ``possible_leaver`` is the ID of a leaver whose it may be, or empty."""

    possible_leaver: Annotated[str, Identifies()]


class OpenMatch(PersonLabel):
    """An unresolved account match. ``person`` holds the fields to compare with each candidate."""

    person_id: str
    reason: str
    person: dict[str, str]
    candidates: list[CandidateAccount]
    excluded: list[str]
    since: Timestamp


class MatchResult(ResponseModel):
    """A match's state after a decision. ``returning`` means that the present account is given up first."""

    person_id: str
    decision: str
    state: str
    note: str = ""


class StoredDecision(Attributed):
    """A decision made by a rule or an operator.

    ``stands`` is true for a person's latest match. The content of ``details`` depends on the decision.
    """

    number: int
    subject: str
    person_id: Annotated[str, PERSONAL] = Field(default="", description="Empty unless it is about one person.")
    decision: str
    at: Timestamp
    details: dict[str, Any]
    stands: bool


class Account(ResponseModel):
    """The status of a person's account. Values from the LMS are null until the account is created."""

    person_id: str
    state: str
    idnumber: str | None
    made: bool
    suspended: bool | None
    account_type: str | None
    waiting: bool
    refused: str
    matched: str
    closes_on: date | None
    """The first day without access. ``0001-01-01`` means at once, for someone who has no leaving date."""
    jobs_refused: str
    jobs: list[str] | None
    warnings: list[str]
    uncleared: dict[str, date]
    """Values that ESR cleared but the LMS still has, with the day on which each was cleared."""
    uses_account: str | None
    """The key of the account that the person uses, if another of their records holds it."""
    may_be_same_as: Annotated[str | None, Identifies()]
    """A likely duplicate. No account is created until an operator has decided."""


class LmsFinding(ResponseModel):
    """A problem found in the LMS configuration."""

    code: str
    sentence: str


class LmsStatus(ResponseModel):
    """Whether calls to the LMS are paused, and why."""

    waits: bool
    code: str
    failures: int
    findings: list[LmsFinding]


class LmsRetry(ResponseModel):
    """Identifies the trust whose LMS connection will be retried."""

    vpd: str


LIST_MATCHES: Final = Operation(
    "outbound",
    "GET",
    f"{TRUST}/matches",
    RevealQuery,
    list[OpenMatch],
    Audit("revealed matches", "matches", only_if="reveal"),
    right=Right.PERSON,
    reveal_right=Right.REVEAL,
)
DECIDE_MATCH: Final = Operation(
    "outbound",
    "POST",
    f"{TRUST}/matches/{{person_id}}/decision",
    MatchDecision,
    MatchResult,
    Audit("matches: {decision}"),
    right=Right.MATCH,
)
DECIDE_MATCHES: Final = Operation(
    "outbound",
    "POST",
    f"{TRUST}/matches/decisions",
    MatchDecisions,
    list[MatchResult],
    Audit("matches: decide", "matches"),
    right=Right.MATCH,
)
LIST_UNMATCHED_ACCOUNTS: Final = Operation(
    "outbound",
    "GET",
    f"{TRUST}/unmatched-accounts",
    UnmatchedQuery,
    list[UnmatchedAccount],
    Audit("revealed unmatched accounts", "matches", only_if="reveal"),
    right=Right.PERSON,
    reveal_right=Right.MATCH,
)
LIST_DECISIONS: Final = Operation(
    "outbound", "GET", f"{TRUST}/decisions", DecisionQuery, list[StoredDecision], right=Right.PERSON
)
LIST_ACCOUNTS: Final = Operation(
    "outbound", "GET", f"{TRUST}/accounts", AccountQuery, list[Account], right=Right.PERSON
)
GET_ACCOUNT: Final = Operation(
    "outbound", "GET", f"{TRUST}/accounts/{{person_id}}", NoParameters, Account, right=Right.PERSON
)
GET_LMS_STATUS: Final = Operation("outbound", "GET", f"{TRUST}/site", NoParameters, LmsStatus, right=Right.SEE)
RETRY_LMS: Final = Operation(
    "outbound",
    "POST",
    f"{TRUST}/site/try",
    StrictReason,
    LmsRetry,
    Audit("lms: try again", "lms"),
    right=Right.RESOLVE,
    is_routine=True,
)

MATCH_RESULT_TEXT: Final = (
    "Person {person_id}: recorded the decision '{decision}'. The next sync carries it out.",
    "{note}",
)

_PERSON: Final = Argument("person_id", PERSON_HELP, name="PERSON")
_ACCOUNT_NOTES: Final = (
    "[Refused by the LMS: {refused}. ][Job refused: {jobs_refused}. ][Warnings: {warnings}. ]"
    "[Not cleared in the LMS: {uncleared}. ][May be person {may_be_same_as}. ][Access ends: {closes_on}.]"
)

COMMANDS: Final = (
    Command(
        "accounts show",
        GET_ACCOUNT,
        "Show the status of a person's account: keys, states and codes.",
        (_PERSON,),
        text=(
            "Person {person_id}: {state}",
            "Has its own account: {made}[. Key: {idnumber}][. Type: {account_type}][. Suspended{suspended!x}]",
            "[A change is waiting to be written.{waiting!x}]",
            "[Uses the account {uses_account}]",
            "[Match: {matched}]",
            "[Jobs: {jobs}]",
            _ACCOUNT_NOTES,
        ),
    ),
    Command(
        "accounts waiting",
        LIST_ACCOUNTS,
        "List people whose account has not been created yet or was rejected, with the reason code.",
        (
            Option("after", "Continue after this person ID."),
            Option("warnings", "List accounts with a substituted value instead."),
        ),
        text=Table(
            {
                "Person": "{person_id}",
                "State": "{state}",
                "Account exists": "{made}",
                "Match": "{matched}",
                "Details": _ACCOUNT_NOTES,
            },
            empty="There are no such accounts.",
            more="--after {person_id}",
        ),
    ),
    Command(
        "accounts unmatched",
        LIST_UNMATCHED_ACCOUNTS,
        "List the accounts in the LMS that match nobody.",
        (Option("after", "Continue after this LMS ID."),),
        text=Table(
            {
                "LMS ID": "{lms_id}",
                "ID number": "{idnumber}",
                "Suspended": "{suspended}",
                "Last login": "{last_login}",
                "Possible leaver": "{possible_leaver}",
                "Account": "{account}",
            },
            empty="No account in the LMS is unmatched.",
            more="--after {lms_id}",
        ),
    ),
    Command(
        "accounts link",
        DECIDE_MATCH,
        """Link any existing account to this person, in place of the one they have, if any.

        What the bridge wrote to their previous account is reversed first. The next sync checks the ID and makes the
        link. `note` warns if the account was not among the suggestions. Details that suggest two people need
        `--confirm`.

        Say with `--previous` whose the previous account is. Otherwise it counts as the person's own if the bridge
        created it or their number has moved to the new account, and as someone else's in any other case.
        """,
        (_PERSON, Argument("lms_id", "The account's LMS ID, as shown by 'matches' or 'unmatched'.", default=REQUIRED)),
        fixed={"decision": "link"},
        text=MATCH_RESULT_TEXT,
    ),
    Command(
        "accounts new",
        DECIDE_MATCH,
        "Create a new account for this person, because none of the candidates is theirs.",
        (_PERSON,),
        fixed={"decision": "new"},
        omit=("lms_id", "confirmed", "previous"),
        text=MATCH_RESULT_TEXT,
    ),
    Command(
        "accounts undo",
        DECIDE_MATCH,
        "Undo a link. What it caused is reversed, and the match needs a decision again.",
        (_PERSON,),
        fixed={"decision": "undo"},
        omit=("lms_id", "confirmed", "previous"),
        text=MATCH_RESULT_TEXT,
    ),
    Command(
        "accounts decisions",
        LIST_DECISIONS,
        """List decisions made by rules and operators, newest first.

        `stands` is true for the latest decision about a person's account.
        """,
        (
            Option("subject", "Filter by a person's name or number, or 'suspensions'."),
            Option("after", "Continue after this decision number."),
        ),
        omit=("accounts",),
        text=Table(
            {
                "No.": "{number}",
                "When": "{at}",
                "About": "{subject}",
                "Decision": "{decision}",
                "Latest": "[{stands}]",
                "Who and why": "{who}[: {why}]",
            },
            empty="No decisions have been made.",
            more="--after {number}",
        ),
    ),
)
