"""Finds existing accounts that may belong to a person, and links one by setting our idnumber."""

import re
from collections.abc import Sequence
from typing import Final

from shared.lms.account_limits import PROTECTED_USERNAMES
from shared.lms.products.moodle.accounts.rows import MoodleUser, to_candidate
from shared.lms.products.moodle.accounts.rules import is_sendable
from shared.lms.products.moodle.accounts.search import MoodleSearch
from shared.lms.products.moodle.accounts.update import APPLIED, rejected, unknown
from shared.lms.products.moodle.form import UserEntry
from shared.lms.products.moodle.write_calls import LOST, MoodleWriter
from shared.lms.writer_port import AccountSearchCriteria, Candidate, OperationResult

BRIDGE_IDNUMBER: Final = re.compile(r"[0-9]{3,4}-\S+")
"""Trust and person ID: an account with such an idnumber is already linked."""


async def search_candidates(search: MoodleSearch, sought: Sequence[AccountSearchCriteria]) -> list[list[Candidate]]:
    """Return, for each person, accounts with the same idnumber, username, e-mail or last name, ordered by id.

    The employee number counts as an idnumber and as a username. The site's own accounts are excluded. Raises
    LmsUnavailableError, LmsBusyError and LmsMisconfiguredError.
    """
    if not sought:
        return []
    numbers = {text for person in sought for text in (person.idnumber, person.employee_number) if is_sendable(text)}
    by_idnumber = await search.by_idnumbers(numbers)
    by_username = await search.by_usernames(
        {text for person in sought for text in (person.username, _employee_username(person))}
    )
    own_id = await search.own_id()
    results: list[list[Candidate]] = []
    for person in sought:
        rows = [*by_idnumber.get(person.idnumber, ()), *by_idnumber.get(person.employee_number, ())]
        rows += [by_username[name] for name in (person.username, _employee_username(person)) if name in by_username]
        # Profile fields cannot be searched; people who change one name usually keep the other.
        name_matches = [
            *await search.by_name("lastname", person.last_name),
            *await search.by_name("firstname", person.first_name),
        ]
        rows += [*await search.by_email(person.email), *name_matches]
        unique_rows = {row.id: row for row in rows if row.id != own_id and row.username not in PROTECTED_USERNAMES}
        results.append([to_candidate(unique_rows[key]) for key in sorted(unique_rows)])
    return results


def _employee_username(sought: AccountSearchCriteria) -> str:
    return sought.employee_number.lower()


async def adopt(
    search: MoodleSearch, writer: MoodleWriter, lms_id: str, idnumber: str, instead_of: str = ""
) -> OperationResult:
    """Set an account's idnumber, replacing any existing value such as an employee number.

    An idnumber assigned by the bridge is replaced only if it equals ``instead_of``, which unlinks that person.
    Raises LmsUnavailableError, LmsBusyError or LmsMisconfiguredError.
    """
    row = await _find_by_id(search, lms_id)
    holders = (await search.by_idnumbers([idnumber])).get(idnumber, [])
    rejection = _rejection_code(row, holders, idnumber, await search.own_id(), instead_of)
    if rejection or row is None:
        return rejected(rejection or "unknown-account")
    if row.idnumber == idnumber:
        return APPLIED
    code = (await writer.update({row.id: UserEntry({"id": lms_id, "idnumber": idnumber})}))[row.id]
    if code == LOST:
        return unknown()
    if code:
        return rejected(code)
    reloaded = await _find_by_id(search, lms_id)
    return APPLIED if reloaded is not None and reloaded.idnumber == idnumber else rejected("field-not-kept")


async def _find_by_id(search: MoodleSearch, lms_id: str) -> MoodleUser | None:
    rows = await search.by_field("id", [lms_id]) if re.fullmatch(r"[0-9]{1,18}", lms_id) else []
    return rows[0] if rows else None


def _rejection_code(
    row: MoodleUser | None, holders: Sequence[MoodleUser], idnumber: str, own_id: int, instead_of: str
) -> str:
    """Return the code for why the account cannot take this idnumber, if any.

    Moodle itself does not enforce unique idnumbers.
    """
    if row is None:
        return "unknown-account"
    if not idnumber or len(idnumber) > 255 or not is_sendable(idnumber):
        return "idnumber-invalid"
    if row.id == own_id or row.username in PROTECTED_USERNAMES:
        return "protected-account"
    if any(holder.id != row.id for holder in holders):
        return "idnumber-taken"
    replaceable = row.idnumber in (idnumber, instead_of) or not BRIDGE_IDNUMBER.fullmatch(row.idnumber)
    return "" if replaceable else "account-taken"
