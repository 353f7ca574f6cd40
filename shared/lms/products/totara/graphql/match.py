"""Matches people to a site's accounts by the accounts' visible fields."""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from typing import Final

from shared.lms.writer_port import AccountSearchCriteria, Candidate

AccountsByKey = defaultdict[str, list[Candidate]]

MIN_VALUE_LENGTH: Final = 3
"""The shortest profile field value to match on, so that a checkbox's ``1`` is not taken for a number."""


def match_accounts(criteria: Sequence[AccountSearchCriteria], accounts: Iterable[Candidate]) -> list[list[Candidate]]:
    """Return each person's accounts that share a key, e-mail address, number, or last name and birth date.

    Unlike the site, this ignores letter case and spaces within numbers.
    """
    by_key: AccountsByKey = defaultdict(list)
    by_value: AccountsByKey = defaultdict(list)
    by_id: AccountsByKey = defaultdict(list)
    for account in accounts:
        by_id[account.lms_id].append(account)
        for key in {account.idnumber, account.lms_idnumber, account.username.lower(), account.email.lower()} - {""}:
            by_key[key].append(account)
        for value in {_normalise(value) for value in account.fields.values() if len(value) >= MIN_VALUE_LENGTH}:
            by_value[value].append(account)
    return [_match_person(person, by_id, by_key, by_value) for person in criteria]


def _match_person(
    person: AccountSearchCriteria, by_id: AccountsByKey, by_key: AccountsByKey, by_value: AccountsByKey
) -> list[Candidate]:
    matched = list(by_id.get(person.lms_id, []))
    keys = [person.idnumber, person.username.lower(), person.email.lower(), person.employee_number.lower()]
    for key in filter(None, keys):
        matched += by_key.get(key, [])
    for number in filter(None, (person.employee_number, person.ni_number)):
        matched += by_value.get(_normalise(number), [])
    if person.birth_date and person.last_name:
        born = by_value.get(_normalise(person.birth_date), [])
        matched += [account for account in born if account.last_name.casefold() == person.last_name.casefold()]
    return list({account.lms_id: account for account in matched}.values())


def _normalise(value: str) -> str:
    return value.replace(" ", "").casefold()
