"""Recognises an account that is no longer listed under its idnumber, so that a renamed one is not duplicated."""

from collections.abc import Sequence
from dataclasses import dataclass

from services.outbound.matching.matcher import has_bridge_idnumber
from shared.formats.names import normalise_name
from shared.lms.writer_port import Account, Candidate


@dataclass(frozen=True, slots=True)
class SearchResult:
    """The account itself under another idnumber, or else the accounts that an operator should look at."""

    renamed: Candidate | None = None
    lookalikes: tuple[Candidate, ...] = ()


def classify_candidates(account: Account, candidates: Sequence[Candidate]) -> SearchResult:
    """Return what the results of a search say about a lost account."""
    if listed_late := [candidate for candidate in candidates if candidate.idnumber == account.idnumber]:
        return SearchResult(renamed=listed_late[0])  # its idnumber was restored during the read
    similar = tuple(
        candidate
        for candidate in candidates
        if is_similar(account, candidate) and (not has_bridge_idnumber(candidate) or _is_same(account, candidate))
    )
    same = [candidate for candidate in similar if _is_same(account, candidate)]
    # An idnumber of the bridge may be another person's, so it is never replaced without an operator.
    if len(same) == 1 and not has_bridge_idnumber(same[0]):
        return SearchResult(renamed=same[0])
    return SearchResult(lookalikes=similar)


def _is_same(account: Account, candidate: Candidate) -> bool:
    """Whether the user name or e-mail address agrees, and something else too.

    The LMS's key and the names are not enough: a rebuilt site may have given the key to a namesake.
    """
    has_same_names = _join_names(account) == _join_names(candidate)
    has_same_username = account.username == candidate.username
    if has_bridge_idnumber(candidate):
        return has_same_names and has_same_username
    has_same_email = account.email.casefold() == candidate.email.casefold()
    has_same_key = account.lms_id == candidate.lms_id
    return (has_same_username and (has_same_names or has_same_email or has_same_key)) or (
        has_same_key and has_same_email
    )


def is_similar(seen: Account, candidate: Candidate) -> bool:
    """Whether a candidate could be the same account under another idnumber."""
    names = _join_names(seen) == _join_names(candidate)
    return names or seen.username == candidate.username or seen.email.casefold() == candidate.email.casefold() != ""


def _join_names(account: Account | Candidate) -> str:
    return normalise_name(account.first_name + account.last_name)
