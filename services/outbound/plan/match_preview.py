"""Lists the results of account matching as items of a plan: links, questions, and accounts that match nobody."""

from collections.abc import AsyncGenerator
from typing import Final

from sqlalchemy import text

from services.outbound.accounts import match_store, unmatched_store
from services.outbound.accounts.match_store import StoredMatch
from services.outbound.accounts.matching import has_bridge_idnumber
from services.outbound.plan.previews import PlannedChange
from shared.config import TrustConfig
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.lms.writer_port import Candidate

PAGE_SIZE: Final = 1_000


async def preview_matches(work: UnitOfWorkFactory, trust: TrustConfig) -> AsyncGenerator[list[PlannedChange], None]:
    """Yield pages of the open questions and the links not yet written to, and then of the unmatched accounts."""
    after = ""
    while True:
        async with work.reading() as connection:
            people = (await connection.execute(_PEOPLE, {"vpd": trust.vpd, "after": after, "rows": PAGE_SIZE})).all()
            matches = await match_store.load_matches(connection, trust.vpd, [row.person_id for row in people])
        if not people:
            break
        yield [_describe_match(trust.vpd, matches[row.person_id], row.organisation_id, row.name) for row in people]
        after = people[-1].person_id
    after = ""
    while True:
        async with work.reading() as connection:
            accounts = await unmatched_store.load_page(connection, trust.vpd, after, PAGE_SIZE)
        if not accounts:
            return
        yield [
            PlannedChange("accounts", "", "", "unmatched-account", f"account {account.lms_id}", _describe(account))
            for account, _ in accounts
        ]
        after = accounts[-1][0].lms_id


def _describe_match(vpd: str, match: StoredMatch, organisation_id: str, name: str) -> PlannedChange:
    """Return a link or a question. ``before`` describes the accounts, and ``after`` the person in ESR."""
    linked = match.candidate(match.lms_id)
    if match.state == "asked":
        kind, subject, accounts = "question", match.reason, "; ".join(map(_describe, match.candidates))
    else:
        kind, subject, accounts = "link", f"account {match.lms_id}", _describe(linked) if linked else ""
        if linked and has_bridge_idnumber(linked) and (old_vpd := linked.idnumber.partition("-")[0]) != vpd:
            subject += f" of trust {old_vpd}"
    return PlannedChange("accounts", match.person_id, organisation_id, kind, subject, accounts, name)


def _describe(account: Candidate) -> str:
    return ", ".join(filter(None, (f"{account.first_name} {account.last_name}", account.username, account.email)))


_PEOPLE: Final = text("""
SELECT a.person_id, COALESCE(a.person->>'organisation_id', '') AS organisation_id,
    concat_ws(' ', a.person->>'first_name', a.person->>'last_name') AS name
FROM outbound.matches m JOIN outbound.accounts a USING (vpd, person_id)
WHERE m.vpd = :vpd AND m.person_id > :after AND (m.state = 'asked' OR m.state = 'linked' AND a.seen IS NULL)
    AND a.handover IS NULL
ORDER BY m.person_id LIMIT :rows
""")
