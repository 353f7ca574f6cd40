"""Puts what a poll has read under the certifications' keys, so that no other code sees an ID number change. No I/O."""

import dataclasses
from collections import Counter
from collections.abc import Sequence

from msgspec.structs import replace

from shared.events import BlockedAssignment, CertificationLink, ListedAssignment, ListedCertification
from shared.lms.catalogue_links import CatalogueKeys, have_idnumbers_moved
from shared.lms.files import GONE, HISTORY, REMOVED
from shared.lms.reader_port import ReadStatus
from shared.lms.requirement_feed import AccountPage

Links = Sequence[CertificationLink]


def link_certifications(certifications: Sequence[ListedCertification], links: Links) -> list[ListedCertification]:
    """Return the list with keys in place of ID numbers, and with ``renamed_to`` where they differ."""
    keys = CatalogueKeys(links)
    linked = []
    for item in certifications:
        key = keys.by_id.get(item.id) or keys.to_key(item.idnumber)
        linked.append(item if key == item.idnumber else replace(item, idnumber=key, renamed_to=item.idnumber))
    return linked


def link_statuses(statuses: Sequence[ReadStatus], before: Links, after: Links) -> list[ReadStatus]:
    """Return a feed's rows under their keys, given the links at the last poll and now.

    After a rename, a plugin reports everyone as gone from the old ID number, and lists their rows again under the new
    one. So a ``gone`` row is about the previous holder of its ID number, and counts unless the person is listed again.
    """
    present, previous = CatalogueKeys(after).by_idnumber, CatalogueKeys(before).by_idnumber
    last_holders = {link.idnumber: link.key for link in reversed(after)}
    keys, gone_keys = last_holders | previous | present, last_holders | present | previous
    linked = [_rename(row, keys.get(row.certification, row.certification)) for row in statuses if row.status != GONE]
    gone: dict[tuple[str, str], ReadStatus] = {}
    for row in statuses:
        if row.status == GONE and (key := gone_keys.get(row.certification)):
            gone[row.user, key] = _rename(row, key)
    for row in linked if gone else ():
        if row.status not in (HISTORY, REMOVED):
            gone.pop((row.user, row.certification), None)
    return linked + list(gone.values())


def needs_full_read(before: Links, after: Links) -> bool:
    """Whether rows that were read earlier now belong under another key. A plugin does not list those again."""
    listed = [link for link in before if link.is_listed]
    holders = Counter(link.idnumber for link in listed)
    return have_idnumbers_moved([link for link in listed if holders[link.idnumber] > 1], after)


def link_assignments(page: AccountPage, links: Links) -> AccountPage:
    """Return a page with keys. It goes by the LMS's IDs, because the day's read may last longer than an ID number."""
    keys = CatalogueKeys(links)

    def link(assignment: ListedAssignment) -> ListedAssignment:
        if not assignment.certification:
            return assignment
        key = (keys.by_id.get(assignment.id) or keys.to_key(assignment.certification)).strip()
        return assignment if key == assignment.certification else replace(assignment, certification=key)

    def link_blocked(blocked: BlockedAssignment) -> BlockedAssignment:
        return replace(blocked, certification=keys.to_key(blocked.certification)) if blocked.certification else blocked

    accounts = [
        replace(
            account,
            assignments=tuple(map(link, account.assignments)),
            blocked=tuple(map(link_blocked, account.blocked)),
        )
        for account in page.accounts
    ]
    return page._replace(accounts=accounts)


def _rename(row: ReadStatus, key: str) -> ReadStatus:
    return row if key == row.certification else dataclasses.replace(row, certification=key)
