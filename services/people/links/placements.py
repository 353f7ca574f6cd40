"""Links the entries of a host's non-staff register to their employer's records. No I/O."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from datetime import date
from typing import Final, Literal

from msgspec.structs import replace

from services.people.derivation.partners import Partners
from services.people.derivation.slices import END_OF_TIME, NonStaff
from services.people.duplicates.rules import choose_primary, find_contradictions
from services.people.links.model import (
    NO_PAIR,
    CrossKey,
    CrossPair,
    CrossPairs,
    LinkableRecord,
    RecordKey,
    Records,
    may_link_anew,
)

Reason = Literal["no-agreement", "unknown-number", "details-differ"]

REMEDIES: Final[dict[str, str]] = {
    "no-agreement": "Check employer_vpd in the register. Both trusts' settings need an agreement for placements.",
    "unknown-number": (
        "Check employee_number in the register. If it is right, ask the employer whether the person is in its ESR "
        "files and within its restriction."
    ),
    "details-differ": (
        "Check employee_number, the names and birth_date in the register with the employer. The last name must "
        "agree, and so must the birth date or, if none is given, the first name."
    ),
}


def fold_number(number: str) -> str:
    """Return an employee number without the leading zeros that spreadsheets drop."""
    return number.lstrip("0")


def names_employee(entry: NonStaff, key: CrossKey, pair: CrossPair) -> bool:
    """Return whether an entry still gives the employer and number by which a pair was linked."""
    return (entry.employer_vpd, fold_number(entry.employee_number)) == (key.second[0], pair.employee_number)


def merge_periods(periods: Mapping[str, str]) -> tuple[str, str]:
    """Return the first and last day of all placements. Only the latest one can still be open."""
    return min(periods), periods[max(periods)] and max(periods.values())


def update_pairs(
    pairs: CrossPairs, records: Records, partners: Mapping[str, Partners], day: date
) -> tuple[dict[CrossKey, CrossPair], dict[RecordKey, Reason]]:
    """Return the placement pairs among ``pairs`` as they are now, and the current placements that have no link."""
    updated: dict[CrossKey, CrossPair] = {}
    keys_by_host: dict[RecordKey, list[CrossKey]] = defaultdict(list)
    for key, pair in pairs.items():
        if key.purpose == "placement":
            updated[key] = _follow_entry(key, pair, records[key.first].entry, day) if pair.state == "same" else pair
            keys_by_host[key.first].append(key)
    unlinked: dict[RecordKey, Reason] = {}
    for host_key, host in records.items():
        entry, keys = host.entry, keys_by_host[host_key]
        if entry is None or not (entry.employer_vpd or entry.employee_number) or day < entry.start:
            continue
        if any(updated[key].state == "same" and names_employee(entry, key, updated[key]) for key in keys):
            continue
        has_agreement = entry.employer_vpd in partners[host_key[0]].employers
        match = _find_employee(host, entry, [key.second for key in keys], records) if has_agreement else "no-agreement"
        if isinstance(match, tuple):
            key = CrossKey("placement", host_key, match)
            periods = updated[key].periods | _get_period(entry)
            updated[key] = CrossPair("same", employee_number=fold_number(entry.employee_number), periods=periods)
        elif day <= entry.end:
            unlinked[host_key] = match
    return updated, unlinked


def _follow_entry(key: CrossKey, pair: CrossPair, entry: NonStaff | None, day: date) -> CrossPair:
    """Update a link from the register. The details are not compared again, because names change."""
    if entry is None:
        today = day.isoformat()
        return replace(pair, periods={start: min(end or today, today) for start, end in pair.periods.items()})
    if names_employee(entry, key, pair):
        return replace(pair, periods=pair.periods | _get_period(entry)) if entry.start <= day else pair
    _, end = merge_periods(pair.periods)
    is_later_engagement = bool(end) and end < entry.start.isoformat()
    return pair if is_later_engagement else NO_PAIR


def _find_employee(
    host: LinkableRecord, entry: NonStaff, candidates: Sequence[RecordKey], records: Records
) -> RecordKey | Reason:
    number = fold_number(entry.employee_number)
    numbered = [
        records[key]
        for key in candidates
        if (key[0], fold_number(records[key].person.employee_number)) == (entry.employer_vpd, number)
        and may_link_anew(host, records[key])
    ]
    if not (number and numbered):
        return "unknown-number"
    agreeing = [employee.person for employee in numbered if _details_agree(host, employee)]
    return (entry.employer_vpd, choose_primary(agreeing)) if agreeing else "details-differ"


def _details_agree(host: LinkableRecord, employee: LinkableRecord) -> bool:
    """A number alone is not enough: a typing error, or a guess, would fetch someone else's training."""
    has_same_birth_date = host.identity.birth_date == employee.identity.birth_date != ""
    has_same_last_name = bool(host.identity.names & employee.identity.names)
    return has_same_last_name and (has_same_birth_date or not find_contradictions(host[:2], employee[:2]))


def _get_period(entry: NonStaff) -> dict[str, str]:
    return {entry.start.isoformat(): entry.end.isoformat() if entry.end < END_OF_TIME else ""}
