"""Verify a run: every line is accounted for, desired rows are right, no event is missing or duplicated.

The expected events follow from the tables. The revision of a person or hierarchy item counts the events published for
it, and each decision bound for the LMS was published under its revision. The tap captures what was actually published.
The two are compared in the database, event by event.
"""

import asyncio
from collections.abc import Iterable, Iterator, Sequence
from typing import Any, Final

import msgspec

from bench.national.files import GeneratedFile
from bench.national.servers.database import open_connection
from bench.national.servers.deployment import Deployment
from shared.accounting import Fate

_Event = tuple[str, str, str, str, int]


class _Person(msgspec.Struct):
    person_id: str = ""
    revision: int = 0


class _EventIdentity(msgspec.Struct):
    """The fields that identify an event of any type."""

    vpd: str = ""
    person: _Person | None = None
    person_id: str = ""
    kind: str = ""
    key: str = ""
    revision: int = 0


def verify_run(
    world: Deployment, written: Sequence[GeneratedFile], *, tapped: bool = True, allow_duplicates: bool = False
) -> dict[str, int]:
    """Return the counts, or raise SystemExit naming each one that is wrong.

    ``allow_duplicates``: there was an outage, so a message may have been delivered twice with the same id.
    """
    counts = asyncio.run(_collect_counts(world, written, tapped))
    counts["dead letters queued"] = sum(world.queues.depth(f"{name}.dead-letters") for name in _QUEUES)
    wrong = {name: value for name, value in counts.items() if name in _MUST_BE_ZERO and value}
    if allow_duplicates:
        wrong.pop("events said twice", None)
    if wrong:
        raise SystemExit(f"verification failed: {wrong} of {counts}")
    return counts


async def _collect_counts(world: Deployment, written: Sequence[GeneratedFile], tapped: bool) -> dict[str, int]:
    async with open_connection(world.url) as connection:
        counts = {name: await connection.fetchval(query) for name, query in _STATE_QUERIES.items()}
        counts |= await _check_files(connection, written)
        if tapped:
            await connection.execute(_CREATE_TAP_TABLE)
            for batch in _batch_events(_read_events(world), 20_000):
                await connection.copy_records_to_table("heard", schema_name="bench", records=batch)
            await connection.execute("CREATE INDEX ON bench.heard (vpd, subject, key, revision); ANALYZE bench.heard")
            counts |= {name: await connection.fetchval(query) for name, query in _EVENT_QUERIES.items()}
        return counts


async def _check_files(connection: Any, written: Sequence[GeneratedFile]) -> dict[str, int]:  # noqa: ANN401
    """Compare each file's outcome counts, and its trust's desired rows, with what was generated."""
    counts = {"lines": 0, "lines not applied": 0, "accounts off": 0, "certifications off": 0, "evidence off": 0}
    for file in written:
        row = await connection.fetchrow(_FILE_QUERY, file.vpd, file.path.name)
        outcomes = msgspec.json.decode(row["fates"], type=dict[str, int])
        counts["lines"] += sum(outcomes.values())
        counts["lines not applied"] += file.records - outcomes.get(str(int(Fate.APPLIED)), 0)
        accounts, certifications, evidence = await connection.fetchrow(_DESIRED_QUERY, file.vpd)
        counts["accounts off"] += abs(accounts - file.people)
        counts["certifications off"] += abs(certifications - file.certifications)
        counts["evidence off"] += abs(evidence - file.evidence)
    return counts


def _read_events(world: Deployment) -> Iterator[_Event]:
    decoder = msgspec.json.Decoder(_EventIdentity)
    for message_id, body in world.queues.read_tap():
        event = decoder.decode(body)
        if event.person is not None:
            yield message_id, event.vpd, event.person.person_id, "", event.person.revision
        elif event.person_id:
            yield message_id, event.vpd, event.person_id, event.key, event.revision
        elif event.key:
            yield message_id, event.vpd, event.kind, event.key, event.revision


def _batch_events(events: Iterable[_Event], limit: int) -> Iterator[list[_Event]]:
    batch: list[_Event] = []
    for event in events:
        batch.append(event)
        if len(batch) == limit:
            yield batch
            batch = []
    if batch:
        yield batch


_QUEUES: Final = (
    "people.records", "competency.records", "competency.events", "outbound.events", "confirmations.events",
    "ingest.outcomes", "console.outcomes",
)  # fmt: skip

_PUBLISHED_VERDICTS: Final = "verdict IN ('certification', 'evidence')"

_CREATE_TAP_TABLE: Final = """
CREATE SCHEMA IF NOT EXISTS bench;
DROP TABLE IF EXISTS bench.heard;
CREATE UNLOGGED TABLE bench.heard (id text, vpd text, subject text, key text, revision bigint)
"""

_FILE_QUERY: Final = "SELECT fates FROM ingest.files WHERE vpd = $1 AND name = $2"

_DESIRED_QUERY: Final = """
SELECT (SELECT count(*) FROM outbound.accounts WHERE vpd = $1),
    count(*) FILTER (WHERE kind = 'certification'), count(*) FILTER (WHERE kind = 'evidence')
FROM outbound.deliveries WHERE vpd = $1
"""

_STATE_QUERIES: Final = {
    "dead letters": "SELECT count(*) FROM console.dead_letters",
    "events unpublished": "SELECT (SELECT count(*) FROM people.outbox) + (SELECT count(*) FROM competency.outbox)",
    "people whose newest word outbound has not": """
        SELECT count(*) FROM people.people p LEFT JOIN outbound.accounts a USING (vpd, person_id)
        WHERE p.state <> 'unknown' AND a.revision IS DISTINCT FROM p.revision""",
    "decisions whose newest word outbound has not": f"""
        SELECT count(*) FROM competency.decisions d LEFT JOIN outbound.deliveries o USING (vpd, person_id, key)
        WHERE d.{_PUBLISHED_VERDICTS} AND o.revision IS DISTINCT FROM d.revision""",
}

_EVENT_QUERIES: Final = {
    "events": "SELECT count(DISTINCT id) FROM bench.heard",
    "events expected": f"""
        SELECT (SELECT coalesce(sum(revision), 0)::bigint FROM people.people)
            + (SELECT coalesce(sum(revision), 0)::bigint FROM people.hierarchy)
            + (SELECT count(*) FROM competency.decisions WHERE {_PUBLISHED_VERDICTS})""",
    "events said twice": "SELECT count(*) - count(DISTINCT id) FROM bench.heard",
    "events of people missing": """
        SELECT count(*) FROM people.people p CROSS JOIN generate_series(1, p.revision) AS r
        WHERE NOT EXISTS (SELECT 1 FROM bench.heard h
            WHERE (h.vpd, h.subject, h.key, h.revision) = (p.vpd, p.person_id, '', r))""",
    "events of decisions missing": f"""
        SELECT count(*) FROM competency.decisions d WHERE {_PUBLISHED_VERDICTS} AND NOT EXISTS (SELECT 1 FROM
            bench.heard h
            WHERE (h.vpd, h.subject, h.key, h.revision) = (d.vpd, d.person_id, d.key, d.revision))""",
    "events of nothing": """
        SELECT count(*) FROM bench.heard h WHERE NOT (
            EXISTS (SELECT 1 FROM people.people p WHERE (p.vpd, p.person_id) = (h.vpd, h.subject)
                AND h.key = '' AND h.revision <= p.revision)
            OR EXISTS (SELECT 1 FROM people.hierarchy p WHERE p.vpd = h.vpd AND p.key = h.key
                AND h.revision <= p.revision)
            OR EXISTS (SELECT 1 FROM competency.decisions d WHERE (d.vpd, d.person_id, d.key)
                = (h.vpd, h.subject, h.key) AND h.revision <= d.revision))""",
}

_MUST_BE_ZERO: Final = frozenset(_STATE_QUERIES) | frozenset(_EVENT_QUERIES) - {"events", "events expected"} | {
    "lines not applied", "accounts off", "certifications off", "evidence off", "dead letters queued",
}  # fmt: skip
