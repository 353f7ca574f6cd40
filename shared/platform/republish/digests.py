"""Declares what the services should share, and compares it by a 64-bit digest of each row (ADR 71).

A service runs only the queries of its own schema. They stand side by side here, because each pair has to agree.
"""

import struct
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.db.conditions import ALWAYS

Digests = Mapping[str, bytes]
"""One service's side of each share, by the share's name: sorted, signed, big-endian digests."""


@dataclass(frozen=True, slots=True)
class Rows:
    """Some columns of a trust's rows in one table, as SQL."""

    table: str
    columns: str
    where: str = ALWAYS

    @property
    def service(self) -> str:
        """The service that owns the table."""
        return self.table.partition(".")[0]


@dataclass(frozen=True, slots=True)
class Share:
    """Once every message has arrived, ``found_in`` has each row of ``expected``. It may have others."""

    name: str
    expected: Rows
    found_in: Rows


_IN_SCOPE: Final = "IN ('applicant', 'employee', 'leaver', 'non_staff')"
_PERSON: Final = "person_id, revision, state"
_OWN: Final = "COALESCE(own_person, person)"
_ACCOUNT: Final = f"person_id, {_OWN}->>'revision', {_OWN}->>'state'"
_PEOPLE: Final = Rows("people.people", _PERSON, f"state {_IN_SCOPE}")
_ACCOUNTS: Final = Rows("outbound.accounts", _ACCOUNT, f"{_OWN}->>'state' {_IN_SCOPE}")
_LEARNERS: Final = Rows("competency.people", _PERSON, f"state {_IN_SCOPE}")
_RECORD: Final = "person_id, key, revision"
_FOR_ESR: Final = Rows("competency.decisions", _RECORD, "verdict = 'to_esr'")
_HAS_ENDED: Final = """source = 'esr' AND (decision->>'why' = 'ended' AND verdict <> 'removed'
    OR verdict IN ('mirror', 'older') AND decision->'provenance'->'copies' <> '[]')"""
_STREAM: Final = "CASE WHEN stream IN ('posts', 'correction') THEN 'feed' ELSE stream END"
"""Posts and corrections are published as part of the feed."""
_IS_NEWEST_FILE: Final = f"""status = 'complete' AND ({_STREAM}, number) IN (
    SELECT {_STREAM}, max(number) FROM ingest.files WHERE vpd = :vpd AND status = 'complete' AND number > 0 GROUP BY 1)
"""  # noqa: S608 - made of constants

SHARES: Final = (
    Share("files", Rows("ingest.files", f"{_STREAM}, number", _IS_NEWEST_FILE), Rows("outbound.gates", "stream, upto")),
    Share("accounts", _PEOPLE, _ACCOUNTS),
    Share("ended-accounts", _ACCOUNTS, _PEOPLE),
    Share("learners", _PEOPLE, _LEARNERS),
    Share("ended-learners", _LEARNERS, _PEOPLE),
    Share(
        "org-units",
        Rows("people.hierarchy", "kind, key, revision", "revision > 0"),
        Rows("outbound.hierarchy", "kind, key, revision"),
    ),
    Share(
        "organisations",
        Rows("people.hierarchy", "key, revision", "revision > 0 AND kind = 'organisation'"),
        Rows("competency.organisations", "organisation_id, revision"),
    ),
    Share(
        "histories",
        Rows("competency.people", "person_id, history_revision", "history_revision > 0"),
        Rows("outbound.training_history", "person_id, revision"),
    ),
    Share(
        "training",
        Rows("competency.decisions", _RECORD, f"verdict IN ('certification', 'evidence') OR {_HAS_ENDED}"),
        Rows("outbound.deliveries", _RECORD),
    ),
    Share(
        "ended-training",
        Rows("outbound.deliveries", "person_id, key", "ended = '' AND code = '' AND state IN ('wanted', 'delivered')"),
        Rows("competency.decisions", "person_id, key", "verdict <> 'removed'"),
    ),
    Share("completions", _FOR_ESR, Rows("outbound.completions", _RECORD)),
    Share(
        "ended-completions",
        Rows("outbound.completions", "person_id, key", "NOT withdrawn"),
        Rows("competency.decisions", "person_id, key", "verdict <> 'removed' AND source <> 'esr'"),
    ),
    Share("tracked-completions", _FOR_ESR, Rows("confirmations.completions", _RECORD)),
    Share(
        "unconfirmed",
        Rows("outbound.items", "sent_file, position", "state = 'sent' AND sent_at IS NOT NULL"),
        Rows("confirmations.items", "sent_file, position", "state NOT IN ('confirmed', 'rejected')"),
    ),
)


async def load_digests(connection: AsyncConnection, service: str, vpd: str, unless: str) -> Digests | None:
    """Return a service's side of every share, from one snapshot, or None if the SQL condition ``unless`` holds."""
    sides = {
        share.name: rows for share in SHARES for rows in (share.expected, share.found_in) if rows.service == service
    }
    distinct = list(dict.fromkeys(sides.values()))
    query = text(f"SELECT {', '.join(map(_select_digests, distinct))} WHERE NOT {unless}")
    values = (await connection.execute(query, {"vpd": vpd})).first()
    if values is None:
        return None
    return {name: values[distinct.index(rows)] or b"" for name, rows in sides.items()}


def _select_digests(rows: Rows) -> str:
    digest = f"hashtextextended(concat_ws('/', {rows.columns}), 0)"
    source = f"SELECT {digest} AS digest FROM {rows.table} WHERE vpd = :vpd AND ({rows.where})"  # noqa: S608
    return f"(SELECT string_agg(int8send(digest), '' ORDER BY digest) FROM ({source}) digests)"  # noqa: S608


def find_missing(by_service: Mapping[str, Digests]) -> dict[str, list[int]]:
    """Return the digests of the rows that are missing, for each share that has any."""
    missing = {}
    for share in SHARES:
        expected = by_service[share.expected.service][share.name]
        found = by_service[share.found_in.service][share.name]
        if expected != found and (digests := list(_subtract(expected, found))):
            missing[share.name] = digests
    return missing


def _subtract(expected: bytes, found: bytes) -> Iterator[int]:
    """Both are sorted, so neither has to be unpacked whole."""
    others = struct.iter_unpack(">q", found)
    other = next(others, None)
    for digest in struct.iter_unpack(">q", expected):
        while other is not None and other < digest:
            other = next(others, None)
        if other != digest:
            yield digest[0]
