"""The link between a person and an account, or the question about it."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Final, Literal

from shared.events import Person
from shared.identity import Evidence
from shared.lms.writer_port import Candidate

MatchReason = Literal[
    "",
    "no-candidate",
    "dormant-namesake",
    "key",
    "all-agree",
    "decided",
    "several-candidates",
    "several-claimants",
    "ni-number-agrees-alone",
    "ni-number-differs",
    "ni-number-missing",
    "name-differs",
    "details-differ",
    "likely-account",
    "belongs-to-another",
    "username-taken",
    "email-taken",
    "second-account",
    "number-moved",
    "same-name",
    "account-gone",
    "account-not-found",
    "link-refused",
    "not-confirmed",
    "cannot-hand-over",
]


@dataclass(frozen=True, slots=True)
class Match:
    """A match result. ``new``: no account. ``link``: ``lms_id``. ``ask``: an operator chooses from ``among``."""

    verdict: Literal["new", "link", "ask"]
    reason: MatchReason
    lms_id: str = ""
    among: tuple[str, ...] = ()
    evidence: Mapping[str, Evidence] = field(default_factory=dict, compare=False)
    """By LMS ID."""


_LINK_REASONS: Final = {"decided": "Chosen by an operator.", "key": "It has the person's ID number."}

SECOND_ACCOUNT: Final = "second-account"
"""The reason of a question about a person who already has an account from the bridge."""

NUMBER_MOVED: Final = "number-moved"
SAME_NAME: Final = "same-name"
OTHER_ACCOUNT_REASONS: Final = (NUMBER_MOVED, SAME_NAME)
"""Why a linked person is asked about another account: it has their number, or their name and recent training. The link
holds meanwhile."""

OWN_ACCOUNT: Final = "own-account"
WRONG_LINK: Final = "wrong-link"
RELINK_REASONS: Final = (OWN_ACCOUNT, WRONG_LINK, "decided")
"""Why an operator replaces an account: it is the person's own too, it is someone else's, or they have not said."""

DOUBTFUL_LINK: Final = "doubtful-link"
"""The reason of a link that exists, but whose evidence is not enough for a rule to make it."""


@dataclass(frozen=True, slots=True)
class StoredMatch:
    """The stored match between a person and an account."""

    person_id: str
    revision: int
    state: str
    reason: str
    candidates: tuple[Candidate, ...]
    lms_id: str = ""
    idnumber_before: str = ""
    excluded: tuple[str, ...] = ()
    next_lms_id: str = ""
    """In the state ``returning``, the account to link next."""
    evidence: Mapping[str, Evidence] = field(default_factory=dict)
    """By the LMS IDs of the candidates, and of any account that an operator has chosen."""

    @property
    def is_question(self) -> bool:
        """Whether it waits for an operator."""
        return self.state == "asked" or (self.state, self.reason) == ("linked", DOUBTFUL_LINK)

    @property
    def is_linked(self) -> bool:
        """Whether an existing account has been chosen, and is not being given back."""
        return self.state in ("linked", "chosen") or self.offers_other_account

    @property
    def offers_other_account(self) -> bool:
        """Whether it is a link, and a question about a further account."""
        return self.state == "asked" and self.reason in OTHER_ACCOUNT_REASONS

    @property
    def options(self) -> tuple[Candidate, ...]:
        """The accounts that a question is about."""
        if self.reason not in OTHER_ACCOUNT_REASONS:
            return self.candidates
        return tuple(account for account in self.candidates if account.lms_id != self.lms_id)

    @property
    def is_decided(self) -> bool:
        """Whether a rule has linked an account or an operator has decided, so that the person is not matched again."""
        return self.is_linked or self.state == "returning" or (self.state, self.reason) == ("new", "decided")

    @property
    def outline(self) -> "StoredMatch":
        """The match without its candidates and evidence, which take most of its memory."""
        return replace(self, candidates=(), evidence={})

    def drop_question(self, reason: str) -> "StoredMatch":
        """Return the link without its question about another account."""
        present = self.candidate(self.lms_id)
        return replace(self, state="linked", reason=reason, candidates=(present,) if present else ())

    def rules_out(self, lms_ids: Collection[str]) -> bool:
        """Whether an operator has said that these accounts are someone else's."""
        return self.is_decided and bool(lms_ids) and set(lms_ids) <= set(self.excluded)

    def describe_evidence(self) -> str:
        """Return why the account is linked, without personal values."""
        details = self.evidence.get(self.lms_id, Evidence()).describe()
        return f"{_LINK_REASONS.get(self.reason, '')} {details}".strip()

    def candidate(self, lms_id: str) -> Candidate | None:
        """Return the candidate with this LMS ID, or None."""
        return next((option for option in self.candidates if option.lms_id == lms_id), None)


@dataclass(frozen=True, slots=True)
class MatchSubject:
    """What a decision about a match needs to know of the person."""

    revision: int
    person: Person
    directory_name: str
    has_account: bool
    lms_id: str | None
    is_handed_over: bool


@dataclass(frozen=True, slots=True)
class MatchAttempt:
    """The result of matching one person, with the candidates considered."""

    person_id: str
    revision: int
    match: Match
    candidates: Sequence[Candidate]


CONFLICT_REASONS: Mapping[str, MatchReason] = {"username-taken": "username-taken", "email-taken": "email-taken"}
"""Refusal codes meaning that an existing account may be the person's."""
