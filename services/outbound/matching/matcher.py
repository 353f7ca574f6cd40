"""Decides which existing LMS account, if any, belongs to each person.

Everyone's claims on the accounts are weighed together, so the order of people makes no difference. An account is linked
only if the evidence is sufficient, nothing contradicts it, and neither the person nor the account has a rival. Names
alone never link: a large trust has hundreds of namesakes.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import astuple, dataclass, replace
from datetime import date, timedelta
from types import MappingProxyType
from typing import Final

from services.outbound.matching.evidence import (
    FormerPeople,
    IndexKey,
    compare,
    describe_accounts,
    find_creation_limits,
    is_comparable,
    list_index_keys,
    list_keys_beyond_names,
)
from services.outbound.model.accounts import AccountRow
from services.outbound.model.matches import Match, MatchReason, MatchSubject
from shared.config.accounts import AccountPolicy
from shared.events import Person
from shared.formats.names import normalise_name
from shared.identity import (
    FIRST_NAMES,
    LAST_NAMES,
    LOGINS,
    NAME_FORM,
    PERMANENT_IDENTIFIERS,
    Details,
    Evidence,
    describe_person,
    list_contradictions,
)
from shared.lms.account_settings import LinkSettings
from shared.lms.writer_port import AccountSearchCriteria, Candidate

_NOBODY: Final[FormerPeople] = MappingProxyType({})

_BRIDGE_IDNUMBER: Final = re.compile(r"[0-9]{3,4}-\S+")
"""Matches idnumbers assigned by the bridge (``<vpd>-<person ID>``)."""

_LASTING_DETAILS: Final = PERMANENT_IDENTIFIERS | {"birth_date"}
_NAMES: Final = LAST_NAMES | FIRST_NAMES
_REVIEWED: Final = FIRST_NAMES | {"email", "email_local_part", "home_email", "home_email_local_part"}
_REQUIRED_BY_MODE: Final = {
    "ni_number": {"ni_number", "birth_date"},
    "employee_number": {"employee_number"},
    "email": {"email"},
    "directory": {"directory_name"},
}
_RARE_NAME_BEARERS: Final = 0.02
"""A full name is rare if fewer people than this are expected to bear it, judging by how common its two parts are."""
_STALE_AFTER: Final = timedelta(days=90)
_IN_USE_FOR: Final = timedelta(days=365)
_MAX_SHARE_UNEXPLAINED: Final = 0.005
_MAX_CANDIDATES: Final = 10
_MAX_PAIRS_PER_KEY: Final = 40_000
"""Bounds the work where hundreds share a name or a date, as in an anonymised test file."""


@dataclass(frozen=True, slots=True)
class Claimant:
    """A person to match. ``key`` is the bridge's idnumber for them. ``excluded`` accounts are not theirs."""

    key: str
    person: Person
    directory_name: str = ""
    excluded: tuple[str, ...] = ()
    merged_records: tuple[Person, ...] = ()
    """Their other records, whose numbers an old account may have."""


@dataclass(frozen=True, slots=True)
class _Claim:
    """A person's claim on an account."""

    key: str
    account: Candidate
    evidence: Evidence
    is_contradicted: bool
    is_supported: bool
    """Whether a name agrees, and so does something that a namesake would not share."""
    is_sufficient: bool
    """Whether the claim would be beyond doubt if nothing contradicted it."""
    has_rare_name: bool
    is_from_old_trust: bool = False
    """Whether the evidence compares two ESR records, so that the trust's rule for LMS accounts does not apply."""

    @property
    def is_confident(self) -> bool:
        return self.is_sufficient and not self.is_contradicted


def match_people(
    claimants: Sequence[Claimant],
    accounts: Sequence[Candidate],
    settings: LinkSettings,
    holders: Mapping[str, str],
    former: FormerPeople = _NOBODY,
) -> dict[str, Match]:
    """Match all of a trust's people to a site's accounts, and return the results by key.

    ``holders`` has the key of the person to whom each linked account belongs, by LMS ID. Such an account, or one with
    the bridge's idnumber for another person of any trust, is never given to anyone else, unless it is in ``former``.
    """
    by_idnumber = {account.idnumber: account for account in reversed(accounts) if has_bridge_idnumber(account)}
    open_accounts = [account for account in accounts if account.lms_id in holders or not has_bridge_idnumber(account)]
    old_accounts = [account for account in accounts if account.idnumber in former and account.lms_id not in holders]
    claimable = open_accounts + old_accounts
    claims = _list_claims(claimants, claimable, settings, holders, former) if claimable else []
    by_account: dict[str, list[_Claim]] = defaultdict(list)
    for claim in claims:
        by_account[claim.account.lms_id].append(claim)
    by_person: dict[str, list[_Claim]] = defaultdict(list)
    for lms_id, rivals in by_account.items():
        by_account[lms_id] = _drop_outweighed(rivals, holders.get(lms_id))
        for claim in by_account[lms_id]:
            by_person[claim.key].append(claim)
    explained = by_account.keys() | holders.keys()
    unexplained = [account for account in open_accounts if account.lms_id not in explained]
    unplaced = [claimant for claimant in claimants if claimant.key not in by_person and not claimant.person.same_as]
    for claim in _list_last_resorts(unplaced, unexplained, accounts, settings):
        by_person[claim.key].append(claim)
    matches = {}
    for claimant in claimants:
        own = by_idnumber.get(claimant.key)
        if own is None or own.lms_id in claimant.excluded:
            matches[claimant.key] = _decide(by_person.get(claimant.key, []), by_account, settings, holders)
        else:  # without a rule for linking, creating the account finds it by its key
            matches[claimant.key] = (
                Match("new", "key") if settings.by == "nothing" else Match("link", "key", own.lms_id)
            )
    return matches


def has_bridge_idnumber(candidate: Candidate) -> bool:
    """Return whether the bridge gave this account its idnumber, for any trust."""
    return _BRIDGE_IDNUMBER.fullmatch(candidate.idnumber) is not None


def match_conflict(criteria: AccountSearchCriteria, reason: MatchReason, candidates: Sequence[Candidate]) -> Match:
    """Return the referral for the accounts that hold the refused user name or e-mail address."""
    among = tuple(
        candidate.lms_id
        for candidate in candidates
        if (criteria.username.casefold() == candidate.username.casefold() != "" and reason == "username-taken")
        or (criteria.email.casefold() == candidate.email.casefold() != "" and reason == "email-taken")
    )
    return Match("ask", reason, among=among or tuple(candidate.lms_id for candidate in candidates))


def explain_candidates(
    subject: Claimant | AccountRow | MatchSubject,
    candidates: Sequence[Candidate],
    settings: LinkSettings,
    former: FormerPeople = _NOBODY,
) -> dict[str, Evidence]:
    """Return the evidence for each of these accounts by LMS ID, however little it has in common with the person."""
    ours = describe_person(subject.person, subject.directory_name)
    described = describe_accounts(candidates, settings, ours.numbers, former)
    return {
        account.lms_id: compare(subject.person, ours, account, theirs)
        for account, theirs in zip(candidates, described, strict=True)
    }


def review_link(
    row: AccountRow, account: Candidate, earlier: Evidence | None, settings: LinkSettings
) -> Evidence | None:
    """Return the evidence for an unchecked link, if it is in doubt.

    Only first names and addresses are compared again. The rest is as it was found then, because people change their
    last names and numbers.
    """
    evidence = explain_candidates(row, [account], settings)[account.lms_id]
    if not FIRST_NAMES & {*evidence.agrees, *evidence.similar, *evidence.differs}:
        return None  # ESR has deleted the person
    if earlier is not None:
        evidence = Evidence(
            *(
                (*(name for name in now if name in _REVIEWED), *(name for name in then if name not in _REVIEWED))
                for now, then in zip(astuple(evidence), astuple(earlier), strict=True)
            )
        )
    is_certain = _is_sufficient(evidence, has_rare_name=True) and "first_name" not in list_contradictions(evidence)
    return None if is_certain else evidence


def _list_claims(
    claimants: Sequence[Claimant],
    accounts: Sequence[Candidate],
    settings: LinkSettings,
    holders: Mapping[str, str],
    former: FormerPeople,
) -> list[_Claim]:
    # People are described afresh for each pass, because a large trust's details take much memory and little time.
    known_numbers: set[str] = set()
    full_names = []
    for details in map(_describe_claimant, claimants):
        known_numbers |= details.numbers
        full_names.append(details.full_name)
    rare_names = _find_rare_names(full_names)
    described = describe_accounts(accounts, settings, known_numbers, former)
    index = _index_accounts(described, [holders.get(account.lms_id) for account in accounts], claimants)
    created_by = find_creation_limits(accounts)
    claims = []
    for claimant in claimants:
        if claimant.person.same_as:
            continue  # the primary record has the account
        ours = _describe_claimant(claimant)
        keys = (("holder", claimant.key), *list_index_keys(ours))
        for position in {position for key in keys for position in index.get(key, ())}:
            account = accounts[position]
            theirs = described[position]
            if account.lms_id in claimant.excluded or not is_comparable(ours, theirs):
                continue
            evidence = compare(claimant.person, ours, account, theirs, created_by.get(account.lms_id))
            if _is_plausible(evidence):
                has_other_number = bool((theirs.employee_numbers - ours.numbers) & known_numbers)
                is_rare = ours.full_name in rare_names
                claim = _weigh(claimant.key, account, evidence, is_rare=is_rare, has_other_number=has_other_number)
                owner = former.get(account.idnumber)
                claims += [claim] if owner is None else _list_merger_claims(claim, claimant.person, owner)
    return claims


def _describe_claimant(claimant: Claimant) -> Details:
    details = describe_person(claimant.person, claimant.directory_name)
    for record in claimant.merged_records:
        details = replace(details, numbers=details.numbers | describe_person(record).numbers)
    return details


def _index_accounts(
    accounts: Sequence[Details], holders: Sequence[str | None], claimants: Sequence[Claimant]
) -> dict[IndexKey, list[int]]:
    """Return the accounts' positions by key, without those that would make too many pairs.

    Only a confident claim stands against an account's holder, so a linked account is not found by its names. The pairs
    of similar names would grow with the square of the trust's size. The exception is an account whose other details
    are so common, as 1 January is, that it may be left out under them.
    """
    bearers = Counter(key for details in accounts for key in list_keys_beyond_names(details))
    index: dict[IndexKey, list[int]] = defaultdict(list)
    for position, (details, holder) in enumerate(zip(accounts, holders, strict=True)):
        keys = list(list_keys_beyond_names(details))
        if holder is None or any(bearers[key] > _MAX_CANDIDATES for key in keys):
            keys = list(list_index_keys(details))
        if holder is not None:
            keys.append(("holder", holder))
        for key in keys:
            index[key].append(position)
    crowded = {key for key, positions in index.items() if len(positions) > _MAX_CANDIDATES}
    if not crowded:
        return index
    people: Counter[IndexKey] = Counter()
    for details in map(_describe_claimant, claimants):
        people.update(crowded.intersection(list_index_keys(details)))
    for key, count in people.items():
        del index[key][max(_MAX_CANDIDATES, _MAX_PAIRS_PER_KEY // count) :]
    return index


def _list_merger_claims(claim: _Claim, person: Person, owner: Person) -> list[_Claim]:
    """Return the claim on an old trust's account, unless a handover would close an account that is in use."""
    if person.state not in ("employee", "applicant", "non_staff"):
        return []
    is_doubtful = person.state != "employee" and owner.state == "employee"  # an offer can be withdrawn
    is_doubtful |= bool(person.ni_number) and not owner.ni_number  # the old trust's may not have arrived yet
    return [replace(claim, is_contradicted=claim.is_contradicted or is_doubtful, is_from_old_trust=True)]


def _list_last_resorts(
    unplaced: Sequence[Claimant], unexplained: Sequence[Candidate], site: Sequence[Candidate], settings: LinkSettings
) -> list[_Claim]:
    """Return the claims of established staff without an account on accounts in use that share only one name.

    They may go by a name that ESR does not know. That is worth asking only if few accounts in use are unexplained.
    """
    newest_login = max((account.last_login or "" for account in site), default="")
    if not newest_login:
        return []
    recently = (date.fromisoformat(newest_login) - _IN_USE_FOR).isoformat()
    in_use = [account for account in unexplained if not account.suspended and (account.last_login or "") > recently]
    if len(in_use) > max(_MAX_CANDIDATES, len(site) * _MAX_SHARE_UNEXPLAINED):
        return []
    by_name: dict[str, dict[str, Candidate]] = defaultdict(dict)
    for account in in_use:
        for name in (account.first_name, account.last_name):
            by_name[normalise_name(name)][account.lms_id] = account
    claims = []
    for claimant in unplaced:
        person = claimant.person
        names = set(map(normalise_name, (person.first_name, person.last_name, person.previous_last_name))) - {""}
        found = {key: item for name in names for key, item in by_name[name].items() if key not in claimant.excluded}
        if not found or not "" < person.hire_date < recently:
            continue
        for lms_id, evidence in explain_candidates(claimant, list(found.values()), settings).items():
            has_near_birth_date = "birth_date" in evidence.similar
            if evidence.differs == ("first_name",) or (evidence.differs == ("last_name",) and has_near_birth_date):
                claims.append(_weigh(claimant.key, found[lms_id], evidence, is_rare=False, has_other_number=False))
    return claims


def _find_rare_names(people: Sequence[tuple[str, str]]) -> set[tuple[str, str]]:
    """``people`` has each person's ``Details.full_name``."""
    names = Counter(people)
    first_names = Counter(first for first, _ in people)
    last_names = Counter(last for _, last in people)
    return {
        (first, last)
        for (first, last), count in names.items()
        if count == 1 and first_names[first] * last_names[last] < _RARE_NAME_BEARERS * len(people)
    }


def _is_plausible(evidence: Evidence) -> bool:
    """Whether the account could be the person's."""
    agrees = set(evidence.agrees)
    differs = set(evidence.differs)
    if agrees & (PERMANENT_IDENTIFIERS | LOGINS | {"home_email"}):
        return True
    if "birth_date" in differs or ("ni_number" in differs and "birth_date" not in agrees):
        return False  # a namesake
    if differs & _NAMES:  # a changed name, unless it is a twin or a stranger with the same birthday
        return not differs & PERMANENT_IDENTIFIERS
    return bool(agrees) or set(evidence.similar) >= {"first_name", "last_name"}


def _weigh(key: str, account: Candidate, evidence: Evidence, is_rare: bool, *, has_other_number: bool) -> _Claim:
    agrees = set(evidence.agrees)
    resembles = agrees.union(evidence.similar)
    has_first_name = bool(FIRST_NAMES & resembles)
    has_last_name = bool(LAST_NAMES & resembles)
    is_supported = (evidence.identifiers > 0 and (has_first_name or has_last_name)) or (
        "birth_date" in agrees and has_first_name and has_last_name
    )
    is_contradicted = has_other_number or bool(list_contradictions(evidence))
    return _Claim(key, account, evidence, is_contradicted, is_supported, _is_sufficient(evidence, is_rare), is_rare)


def _is_sufficient(evidence: Evidence, has_rare_name: bool) -> bool:
    """Whether the evidence would put a link beyond doubt if nothing contradicted it.

    A home address never does, because it belongs to a household. Sam may be Samuel or Samantha, so a form of the first
    name needs an identifier that cannot be a household's.
    """
    agrees = set(evidence.agrees)
    resembles = agrees.union(evidence.similar)
    has_first_name = "first_name" in agrees
    return bool(
        (agrees & PERMANENT_IDENTIFIERS and resembles & _NAMES)
        or ("directory_name" in agrees and agrees & (_NAMES - {NAME_FORM}))
        or ("email" in agrees and agrees & _NAMES and NAME_FORM not in agrees)
        or ("birth_date" in agrees and has_first_name and resembles & LAST_NAMES)
        or ("email_local_part" in agrees and has_first_name and agrees & LAST_NAMES and has_rare_name)
    )


def _drop_outweighed(claims: list[_Claim], holder: str | None) -> list[_Claim]:
    """Return the claims on one account that remain once a clearly better claim is taken into account."""
    if holder is not None:
        return [claim for claim in claims if claim.key == holder or claim.is_confident]
    if any(claim.is_confident for claim in claims):
        return [claim for claim in claims if claim.is_confident or _is_rival(claim)]
    if any(claim.is_supported and _has_both_names(claim.evidence) for claim in claims):
        return [claim for claim in claims if claim.is_supported]
    return claims


def _is_rival(claim: _Claim) -> bool:
    """Whether a claim stands beside a confident one. The account may have the number of a parent of the same name."""
    has_only_other_number = claim.evidence.differs == ("employee_number",) and "email" in claim.evidence.agrees
    return claim.is_supported and (not claim.is_contradicted or has_only_other_number)


def _has_both_names(evidence: Evidence) -> bool:
    return _NAMES.isdisjoint(evidence.differs) and "first_name" not in evidence.similar


def _decide(
    claims: Sequence[_Claim],
    by_account: Mapping[str, Sequence[_Claim]],
    settings: LinkSettings,
    holders: Mapping[str, str],
) -> Match:
    if not claims:
        return Match("new", "no-candidate")
    best, *others = sorted(claims, key=_rank)
    if best.is_confident:
        others = [other for other in others if _may_be_duplicate(other, best)]
    lms_id = best.account.lms_id
    evidence = {claim.account.lms_id: claim.evidence for claim in (best, *others)[:_MAX_CANDIDATES]}
    reason: MatchReason
    if best.is_from_old_trust:
        settings = settings.model_copy(update={"by": "auto"})
    if others:
        reason = "several-candidates"
    elif holders.get(lms_id, best.key) != best.key:
        reason = "belongs-to-another"
    elif not (best.is_confident and _may_link(best.evidence, settings)):
        reason = _explain_doubt(best, settings)
    elif len(by_account[lms_id]) > 1:
        reason = "several-claimants"
    else:
        return Match("link", "all-agree", lms_id, evidence=evidence)
    return Match("ask", reason, among=tuple(evidence), evidence=evidence)


def _rank(claim: _Claim) -> tuple[bool, bool, int, str]:
    weight = len(claim.evidence.agrees) - len(claim.evidence.differs)
    return not claim.is_confident, not claim.is_supported, -weight, claim.account.lms_id.zfill(20)


def _may_be_duplicate(other: _Claim, best: _Claim) -> bool:
    """Whether a second account may also be the person's, so that ``best`` may be the one they no longer use."""
    has_lasting_evidence = other.is_supported and not _LASTING_DETAILS.isdisjoint(other.evidence.agrees)
    if other.is_confident or has_lasting_evidence or _is_stale(best.account, other.account):
        return True
    if other.is_contradicted:
        return False  # a namesake, who may have had the same address
    # Only the names agree. If the person is known to use the better match, a common name is no reason to ask.
    is_in_use = bool(best.account.last_login) and "last_login" not in best.evidence.differs
    return other.is_supported or best.has_rare_name or not is_in_use


def _is_stale(account: Candidate, other: Candidate) -> bool:
    if account.suspended and not other.suspended:
        return True
    if not other.last_login:
        return False
    return not account.last_login or (
        date.fromisoformat(other.last_login) - date.fromisoformat(account.last_login) > _STALE_AFTER
    )


def _may_link(evidence: Evidence, settings: LinkSettings) -> bool:
    """Whether the evidence is of the kind that the trust allows to link an account."""
    if settings.by in ("auto", "nothing"):
        return settings.by == "auto"
    agrees = set(evidence.agrees)
    return _REQUIRED_BY_MODE[settings.by] <= agrees and bool(LAST_NAMES & agrees)


def _explain_doubt(claim: _Claim, settings: LinkSettings) -> MatchReason:
    agrees = set(claim.evidence.agrees)
    unequal = {*claim.evidence.differs, *claim.evidence.similar}
    if "ni_number" in unequal:
        return "ni-number-differs"
    if settings.by == "ni_number" and "ni_number" not in agrees:
        return "ni-number-missing"
    if settings.by == "ni_number" and not _may_link(claim.evidence, settings):
        return "ni-number-agrees-alone"
    if "first_name" in unequal or "last_name" in (unequal if claim.is_confident else claim.evidence.differs):
        return "name-differs"
    return "details-differ" if claim.is_contradicted else "likely-account"


def get_link_settings(policy: AccountPolicy) -> LinkSettings:
    """Return the trust's link settings. The fields that the bridge fills stand in for those that they do not name."""
    link = policy.link
    filled = {mapping.source: mapping.to for mapping in policy.fields}
    return link.model_copy(
        update={
            "ni_number_field": link.ni_number_field or filled.get("ni_number"),
            "birth_date_field": link.birth_date_field or filled.get("birth_date"),
        }
    )
