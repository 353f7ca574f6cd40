"""HTTP contract of ``people``: derived people, suspected duplicates and the scope restriction."""

from datetime import date
from typing import Annotated, Any, Final, Literal

from pydantic import Field

from shared.common.person_numbers import NumberKind
from shared.contracts.base import (
    STORABLE,
    TRUST,
    Attributed,
    Confirmed,
    Counts,
    DayOrEmpty,
    Limit,
    NoParameters,
    Reason,
    RequestModel,
    ResponseModel,
    RevealQuery,
    Timestamp,
)
from shared.contracts.command import Argument, Command, Details, Each, Option, Table
from shared.contracts.operation import Audit, Operation
from shared.contracts.personal import PERSONAL, Identifies
from shared.contracts.rights import Right
from shared.contracts.staff.lookup import PERSON_HELP
from shared.errors import ConfigurationError

MAX_SEARCH_LENGTH: Final = 200

OtherTrust = Annotated[str, Field(pattern=r"^([0-9]{3,4})?$")]
"""The VPD of the trust that has the second record of a pair. Empty for a pair within one trust."""


class LimitQuery(RequestModel):
    """Limits the number of people returned."""

    limit: Limit = 100


class PersonSearch(RequestModel):
    """A search by whole name or any number."""

    q: str = Field(min_length=1, max_length=MAX_SEARCH_LENGTH, pattern=STORABLE)


class ScopeQuery(RequestModel):
    """Limits a request to the people in some organisations and those beneath them."""

    within: str = Field(default="", max_length=10_000, description="Organisation IDs, separated by commas.")


class PersonFinder(ScopeQuery):
    """A search by name, e-mail address or number. It is posted, so that the text is in no URL or log."""

    text: str = Field(min_length=1, max_length=MAX_SEARCH_LENGTH)
    limit: Limit = 20


class DuplicateQuery(RevealQuery):
    """Query parameters for a page of suspected duplicates.

    ``after`` is ``<person ID>~<other person ID>`` of the last pair on the previous page, followed by
    ``~<other trust>`` if it has one.
    """

    state: Literal["open", "gone", "same", "different", ""] = "open"
    limit: Limit = 100
    after: str = Field(default="", max_length=200, pattern=STORABLE)


class PairQuery(RevealQuery):
    """Query parameters for one pair."""

    other_trust: OtherTrust = ""


class LinkQuery(RequestModel):
    """Query parameters for a page of links. ``limit`` counts people, and ``after`` is the last person ID so far."""

    state: Literal["active", "proposed", "ended", "unlinked", ""] = ""
    limit: Limit = 100
    after: str = Field(default="", max_length=200, pattern=STORABLE)


class PairDecision(Reason):
    """A decision on whether two records are the same person."""

    decision: Literal["same", "different", "undo"]
    other_trust: OtherTrust = ""
    confirmed: Confirmed = False


class DuePerson(ResponseModel):
    """A person whose state may change on a given day without a new file."""

    person_id: str
    state: str
    due: date


class PersonSummary(ResponseModel):
    """A search result. Empty values are omitted."""

    person_id: str
    state: str
    employee_number: str = ""
    hire_date: DayOrEmpty = ""
    termination_date: DayOrEmpty = ""
    same_as: Annotated[str, Identifies()] = ""


class NamedPerson(ResponseModel):
    """A person by name, with their main post."""

    person_id: str
    state: str
    name: str
    preferred_name: str
    previous_last_name: str
    employee_number: str
    applicant_number: str
    email: str
    position: str
    organisation: str


class PersonMatch(NamedPerson):
    """A search result. ``is_exact`` is false for a short form, part of a name or a different spelling."""

    is_exact: bool


class PersonMatches(ResponseModel):
    """The best matches first, and the number of all matches."""

    total: int
    people: list[PersonMatch]
    lacks_wards: bool = Field(default=False, description="Nobody in the trust has an organisation.")


class Post(ResponseModel):
    """One of a person's assignments."""

    assignment_number: str
    position: str
    organisation: str
    manager: str
    manager_person_id: str
    is_absent: bool


class PersonProfile(NamedPerson):
    """Who a person is and where they work. ``person_ids`` and ``numbers`` cover all of their merged records."""

    staff_group: str
    job_role: str
    is_absent: bool
    is_future_dated: bool = False
    """Whether their first record begins on ``starts_on``, so that no other service knows them yet."""
    starts_on: DayOrEmpty
    leaves_on: DayOrEmpty
    posts: list[Post]
    person_ids: list[str]
    numbers: list[str]
    possible_duplicates: Annotated[list[str], Identifies()]


class JobAssignment(ResponseModel):
    """An active assignment. Empty values are omitted."""

    assignment_id: str
    assignment_number: str = ""
    primary: bool = False
    paused: bool = False
    position_id: str = ""
    position_name: str = ""
    organisation_id: str = ""
    start: DayOrEmpty = ""
    end: DayOrEmpty = ""
    manager_person_id: str = ""
    manager_assignment_id: str = ""


class SourceFact(ResponseModel):
    """A source record for a derived person. ``columns`` follows the file's profile."""

    entity: str
    key: str
    slice: str
    file: str
    line: int
    columns: dict[str, Any]


class LinkedRecord(ResponseModel):
    """Another record of the same person, in this trust or in one that it has an agreement with."""

    vpd: str
    person_id: str
    purpose: str
    state: str
    start: DayOrEmpty
    end: DayOrEmpty
    is_host: bool


class PersonDetail(PersonSummary):
    """A person's derived state for today. Empty values are omitted, and masked values appear as ``***``."""

    revision: int = 0
    applicant_number: str = ""
    title: str = ""
    first_name: str = ""
    middle_names: str = ""
    last_name: str = ""
    preferred_name: str = ""
    email: str = ""
    assignment_number: str = ""
    position_name: str = ""
    organisation_id: str = ""
    paused: bool = False
    birth_date: str = ""
    ni_number: str = ""
    position_id: str = ""
    organisation_name: str = ""
    location_id: str = ""
    staff_group: str = ""
    assignment_category: str = ""
    job_role: str = ""
    grade: str = ""
    payroll: str = ""
    manager_person_id: str = ""
    applying: bool = False
    kind: str = ""
    jobs: list[JobAssignment] = Field(default_factory=list)
    links: list[LinkedRecord] = Field(default_factory=list)
    same_human: Annotated[list[str], Identifies()]
    facts: list[SourceFact]


class DuplicateCandidate(ResponseModel):
    """One record of a pair. Personal values are omitted unless revealed."""

    person_id: str
    state: str
    first_name: str = ""
    last_name: str = ""
    birth_date: DayOrEmpty = ""
    ni_number: str = ""


class DuplicatePair(ResponseModel):
    """Two records that may be the same person. ``agree`` lists the columns whose values match.

    If the second record belongs to ``other_trust``, ``people`` has only the first.
    """

    person_id: str
    other_person_id: str
    state: str
    agree: list[str]
    who: str
    why: str
    decided_at: Timestamp | None
    people: list[DuplicateCandidate]
    other_trust: str = ""


class PairState(ResponseModel):
    """A pair's state after a decision."""

    person_id: str
    other_person_id: str
    state: str
    other_trust: str = ""


class TrustLink(ResponseModel):
    """A link to another trust's record, or a placement that is ``unlinked``, with the reason and advice."""

    person_id: str
    other_trust: str
    other_person_id: str
    purpose: str
    state: str
    start: DayOrEmpty
    end: DayOrEmpty
    is_host: bool
    reason: str
    advice: str


class Selection(ResponseModel):
    """An assignment filter, as configured in ``bridge.yaml``."""

    payrolls: list[str] = Field(default_factory=list)
    positions: list[str] = Field(default_factory=list)
    organisations: list[str] = Field(default_factory=list)
    staff_groups: list[str] = Field(default_factory=list)
    assignment_categories: list[str] = Field(default_factory=list)
    assignment_numbers: Annotated[list[str], PERSONAL, Identifies(NumberKind.ASSIGNMENT)] = Field(default_factory=list)


class RestrictionSettings(ResponseModel):
    """The settings from ``bridge.yaml`` that determine which people are in scope."""

    include: Selection | None = None
    exclude: Selection | None = None
    minimise: bool = False


class ActiveRestriction(ResponseModel):
    """The restriction in use, and who applied it."""

    content: RestrictionSettings
    at: Timestamp
    who: str
    why: str


class RestrictionEffect(ResponseModel):
    """The people who would move from one state to another."""

    people: int
    person_ids: Annotated[list[str], PERSONAL] = Field(default_factory=list)


class RestrictionChange(Attributed):
    """An earlier change of the restriction."""

    at: Timestamp
    action: str
    subject: str


class Restriction(ResponseModel):
    """The active restriction, any pending change, and that change's effect keyed by ``<state> to <state>``."""

    applied: ActiveRestriction
    waiting: RestrictionSettings | None
    unmatched: RestrictionSettings | None = None
    """The values of the active restriction that match nobody, and have not been accepted."""
    effect: dict[str, RestrictionEffect]
    notes: list[str] = Field(default_factory=list, description="What the LMS would then receive.")
    history: list[RestrictionChange]


_PAIR: Final = f"{TRUST}/duplicates/{{one}}/{{other}}"

COUNT_PEOPLE: Final = Operation("people", "GET", f"{TRUST}/people/summary", NoParameters, Counts, right=Right.SEE)
LIST_DUE_PEOPLE: Final = Operation(
    "people", "GET", f"{TRUST}/people/due", LimitQuery, list[DuePerson], right=Right.PERSON
)
SEARCH_PEOPLE: Final = Operation(
    "people", "GET", f"{TRUST}/people", PersonSearch, list[PersonSummary], right=Right.PERSON
)
FIND_PEOPLE: Final = Operation(
    "people",
    "POST",
    f"{TRUST}/people/search",
    PersonFinder,
    PersonMatches,
    Audit("searched for people", is_view=True),
    right=Right.TRAINING,
    is_routine=True,
)
GET_PROFILE: Final = Operation(
    "people",
    "GET",
    f"{TRUST}/people/{{person_id}}/profile",
    ScopeQuery,
    PersonProfile,
    Audit("viewed a person's training"),
    right=Right.TRAINING,
)
GET_PERSON: Final = Operation(
    "people",
    "GET",
    f"{TRUST}/people/{{person_id}}",
    RevealQuery,
    PersonDetail,
    Audit("revealed a person", only_if="reveal"),
    right=Right.PERSON,
    reveal_right=Right.PERSON,
)
LIST_DUPLICATES: Final = Operation(
    "people",
    "GET",
    f"{TRUST}/duplicates",
    DuplicateQuery,
    list[DuplicatePair],
    Audit("revealed duplicates", "{state}", only_if="reveal"),
    right=Right.RESOLVE,
    reveal_right=Right.RESOLVE,
)
GET_DUPLICATE: Final = Operation(
    "people",
    "GET",
    _PAIR,
    PairQuery,
    DuplicatePair,
    Audit("revealed duplicates", only_if="reveal"),
    right=Right.RESOLVE,
    reveal_right=Right.RESOLVE,
)
DECIDE_DUPLICATE: Final = Operation(
    "people",
    "POST",
    _PAIR,
    PairDecision,
    PairState,
    Audit("duplicates: {decision}"),
    right=Right.RESOLVE,
)
LIST_LINKS: Final = Operation("people", "GET", f"{TRUST}/links", LinkQuery, list[TrustLink], right=Right.PERSON)
GET_RESTRICTION: Final = Operation(
    "people", "GET", f"{TRUST}/restriction", LimitQuery, Restriction, slow=True, right=Right.SEE
)


def _join_words(words: list[str]) -> str:
    text = " ".join(words).strip()
    if not 0 < len(text) <= MAX_SEARCH_LENGTH:
        raise ConfigurationError(
            f"enter a name, an e-mail address or a number, of at most {MAX_SEARCH_LENGTH} characters"
        )
    return text


_RECORDS: Final = (
    Argument("one", PERSON_HELP),
    Argument("other", "The other record, likewise. With --other-trust, its person ID."),
    Option("other_trust", "VPD of the trust that has OTHER, if it shares the LMS site with yours."),
)
_PAIR_TEXT: Final = "Records {person_id} and {other_person_id}[ of trust {other_trust}]"

COMMANDS: Final = (
    Command(
        "people find",
        FIND_PEOPLE,
        """Find people by name, e-mail address or number, best match first. Small typing errors do not matter.

        Prints names. The audit trail records the search, but not its text.
        """,
        (
            Argument(
                "text",
                "A name, e-mail address, or employee, applicant or assignment number.",
                name="TEXT...",
                kind=list[str],
                convert=_join_words,
            ),
        ),
        omit=("within",),
        text=(
            Table(
                {
                    "Person": "{person_id}",
                    "Name": "{name}",
                    "Number": "{employee_number}",
                    "State": "{state}",
                    "Post": "{position!p}[, {organisation}]",
                },
                of="people",
                empty="Nobody matches.",
            ),
            "[{total:person matches/people match}.]",
        ),
    ),
    Command(
        "people due",
        LIST_DUE_PEOPLE,
        "List the people whose state changes next by date alone, and on which day.",
        text=Table(
            {"Person": "{person_id}", "State now": "{state}", "Changes on": "{due}"},
            empty="Nobody's state is due to change.",
        ),
    ),
    Command(
        "people duplicates",
        LIST_DUPLICATES,
        """List records that may be the same person, and which details match.

        The state gone means that the records no longer match.
        """,
        (
            Option("state", "Filter by state."),
            Option("after", "Continue after this pair of person IDs, written ONE~OTHER or ONE~OTHER~VPD."),
        ),
        text=Each(
            _PAIR_TEXT + ": {state}[. Matching: {agree}][. Decided by {who}: {why}]",
            Each(
                "  {person_id}, {state}[, {first_name}][ {last_name}][, born {birth_date}][, {ni_number}]",
                of="people",
            ),
            empty="No pairs of records have the state '{request.state}'.",
            more="--after {person_id}~{other_person_id}[~{other_trust}]",
        ),
    ),
    Command(
        "people same",
        DECIDE_DUPLICATE,
        """Confirm that 2 records are the same person. They get one account and one training history.

        Details that suggest two people need `--confirm`.
        """,
        _RECORDS,
        fixed={"decision": "same"},
        text=_PAIR_TEXT + " are now marked '{state}'.",
    ),
    Command(
        "people different",
        DECIDE_DUPLICATE,
        "Confirm that 2 records are different people. They are not suggested again.",
        _RECORDS,
        fixed={"decision": "different"},
        omit=("confirmed",),
        text=_PAIR_TEXT + " are now marked '{state}'.",
    ),
    Command(
        "people undo",
        DECIDE_DUPLICATE,
        "Undo the decision about 2 records.",
        _RECORDS,
        fixed={"decision": "undo"},
        omit=("confirmed",),
        text=_PAIR_TEXT + " are now marked '{state}'.",
    ),
    Command(
        "people links",
        LIST_LINKS,
        "List the links to records of other trusts, and the placements that could not be linked.",
        (
            Option("state", "Only links in this state."),
            Option("limit", "Maximum number of people."),
            Option("after", "Continue after this person ID."),
        ),
        text=Each(
            "Person {person_id}: {purpose}, {state}[, trust {other_trust}][, person {other_person_id} there]"
            "[, from {start}][, until {end}]",
            "[  {reason}][. {advice}]",
            empty="There are no such links to other trusts.",
            more="--after {person_id}",
        ),
    ),
    Command(
        "people restriction show",
        GET_RESTRICTION,
        "Show the active restriction, any pending change in bridge.yaml, and who it would affect.",
        text=(
            "Applied by {applied.who} on {applied.at}: {applied.why}",
            Details("applied.content", "Active restriction:"),
            Details("unmatched", "These values match nobody:"),
            Details("waiting", "Waiting in bridge.yaml:"),
            Each(
                "{key}: {value.people:person/people}[, including {value.person_ids}]",
                of="effect",
                empty="No pending change affects anybody.",
            ),
            lambda restriction: restriction.get("notes", ()),
            Table({"When": "{at}", "Action": "{action}", "Who": "{who}", "Why": "{why}"}, of="history"),
        ),
    ),
)
