"""Reports which copies of training ESR and the LMS hold, for the recalls of ``competency``."""

from collections.abc import Iterator, Sequence
from typing import Any, Final

from sqlalchemy import Row, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.model.copies import make_copy
from services.outbound.model.esr_state import NEWER_HELD, NOT_LOADED
from services.outbound.store.to_lms.delivery_store import STATE_COLUMNS, parse_delivery
from shared.common.clock import LONDON
from shared.contracts.training.recalls import CompletionRef, Copies, EsrCopy, LmsCopy, Presence


async def list_sent(connection: AsyncConnection, vpd: str, name: str) -> list[CompletionRef]:
    """Return the completions that a file took to ESR, except those whose day has been corrected since."""
    rows = await connection.execute(_SENT, {"vpd": vpd, "name": name})
    return [CompletionRef(person_id=row.person_id, key=row.key) for row in rows]


async def list_copies(connection: AsyncConnection, vpd: str, people: Sequence[str]) -> Copies:
    """Return these people's copies on both sides."""
    params = {"vpd": vpd, "people": list(people)}
    in_esr = [_describe_completion(row) for row in await connection.execute(_COMPLETIONS, params)]
    in_lms: list[LmsCopy] = []
    for row in await connection.execute(_DELIVERIES, params):
        in_lms += _describe_delivery(row)
    left_on = {row.person_id: row.left_on for row in await connection.execute(_LEAVERS, params)}
    return Copies(in_esr=in_esr, in_lms=in_lms, left_on=left_on)


def _describe_completion(row: Row[Any]) -> EsrCopy:
    presence = _find_presence_in_esr(row)
    withdrawn_on = ""
    if presence == "withdrawn" and row.last_change == "withdrawal":
        withdrawn_on = row.last_written_at.astimezone(LONDON).date().isoformat()
    return EsrCopy(
        person_id=row.person_id,
        key=row.key,
        competence_id=row.competence_id,
        achieved_on=row.achieved_on,
        presence=presence,
        withdrawn_on=withdrawn_on,
    )


def _find_presence_in_esr(row: Row[Any]) -> Presence:
    """A record counts as held from when it is sent until ESR, or its administrator, says that it has gone."""
    if row.has_tasks:
        return "worklist"
    if not row.was_loaded:
        return "pending" if row.state == "waiting" else "nothing"
    if row.last_change == "withdrawal" and (row.last_state == "confirmed" or row.last_code == NOT_LOADED):
        return "withdrawn" if row.is_unwanted else "pending"
    if row.state == "withdrawn" and row.look_on is None:
        return "withdrawn"
    return "copy"


def _describe_delivery(row: Row[Any]) -> Iterator[LmsCopy]:
    delivery = parse_delivery(row)
    copies = set(delivery.written)
    if delivery.state == "wanted" and row.achieved_on:
        copies.add(make_copy(delivery.kind, row.certification or "", row.achieved_on))
    for copy in sorted(copies):
        presence: Presence = "copy" if copy in delivery.written else "pending"
        yield LmsCopy(
            person_id=row.person_id,
            key=row.key,
            certification=copy.certification,
            day=copy.completed_on,
            presence=presence,
        )


_SENT: Final = text("""
SELECT i.person_id, i.key FROM outbound.items i WHERE (i.vpd, i.sent_file) = (:vpd, :name) AND i.change <> 'withdrawal'
    AND i.content->>'achieved_on' = (SELECT c.content->>'achieved_on' FROM outbound.completions c
        WHERE (c.vpd, c.person_id, c.key) = (i.vpd, i.person_id, i.key))
""")

_PEOPLE: Final = "unnest(CAST(:people AS text[])) AS p(person_id)"
_ITEMS: Final = "outbound.items i WHERE (i.vpd, i.person_id, i.key) = (c.vpd, c.person_id, c.key)"

_COMPLETIONS: Final = text(f"""
SELECT c.person_id, c.key, c.state, c.look_on, c.tasks <> '[]' AS has_tasks, c.withdrawn OR c.barred AS is_unwanted,
    c.content->>'competence_id' AS competence_id,
    c.content->>'achieved_on' AS achieved_on, last.change AS last_change, last.state AS last_state,
    last.code AS last_code, last.written_at AS last_written_at,
    (SELECT bool_or(i.change <> 'withdrawal' AND i.state <> 'rejected' AND i.code <> '{NEWER_HELD}')
        FROM {_ITEMS}) AS was_loaded
FROM {_PEOPLE} CROSS JOIN LATERAL (
    SELECT * FROM outbound.completions WHERE (vpd, person_id) = (:vpd, p.person_id) AND content <> '{{}}' OFFSET 0) c
LEFT JOIN LATERAL (SELECT * FROM {_ITEMS} ORDER BY i.file_number DESC, i.position DESC LIMIT 1) last ON true
""")

_DELIVERIES: Final = text(f"""
SELECT d.* FROM {_PEOPLE} CROSS JOIN LATERAL (
    SELECT d.person_id, d.key, {STATE_COLUMNS.format(row="d")} FROM outbound.deliveries d
    WHERE (d.vpd, d.person_id) = (:vpd, p.person_id) OFFSET 0) d
""")

_LEAVERS: Final = text(f"""
SELECT p.person_id, a.person->>'termination_date' AS left_on FROM {_PEOPLE} CROSS JOIN LATERAL (
    SELECT COALESCE(own_person, person) AS person FROM outbound.accounts
    WHERE (vpd, person_id) = (:vpd, p.person_id) OFFSET 0) a
WHERE a.person->>'state' = 'leaver' AND a.person->>'termination_date' <> ''
""")
