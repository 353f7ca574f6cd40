"""Queries for known people, their decisions and the competences that they hold."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from datetime import date
from operator import attrgetter
from typing import Any, Final

import msgspec
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.schema import DECISIONS, FACTS, METADATA, PEOPLE, SCHEMA
from services.competency.training.store.esr_confirmations import LAST_SENT_FIRST
from services.competency.training.translation.domain import Decision, PersonState
from services.competency.training.translation.holdings import Holding
from services.competency.training.translation.lms_records import REJECTED
from services.competency.training.translation.recall_rulings import NO_RULINGS, RecallRuling, RecallRulings
from services.competency.training.translation.shared_training import NO_LINKS, PersonLinks
from shared.contracts.completions.confirmation_codes.remedies import get_remedy
from shared.db.bulk import build_bulk_insert, build_unnest, execute_bulk, to_json
from shared.events import AssignmentsChanged, CopyStatus, Person, PersonEvent, UnmappableWork
from shared.events.fates import FULL_COVERAGE, TrainingCoverage
from shared.facts import Version

__all__ = ["DECISIONS", "FACTS", "METADATA", "PEOPLE", "SCHEMA", "PersonKey", "StoredDecision"]

PersonKey = tuple[str, str]
"""(trust, person ID)."""

_DECISION: Final = msgspec.json.Decoder(Decision)

_get_employment: Final = attrgetter("state", "hire_date", "projected_hire_date")


class StoredDecision(msgspec.Struct, frozen=True, gc=False):
    """A stored decision and the number of times it has changed."""

    decision: Decision
    revision: int
    is_withdrawn_from_esr: bool = False
    """Whether the bridge has taken the completion out of ESR and not sent it again, as in a rollback."""
    refusal: str = ""
    """The file and position of the last item sent, if ESR refused its content."""
    answer: str = ""
    """The summary of ESR's answer to the last item sent, or that it is overdue."""
    confirmed_day: str = ""
    """The day of the training in that item, if ESR loaded it."""
    is_approved: bool = False
    """Whether this revision was published as needing no approval."""
    copy_status: CopyStatus | None = None
    """What ``outbound`` last said has stopped its copy."""


async def lock_people(connection: AsyncConnection, keys: Iterable[PersonKey]) -> dict[PersonKey, PersonState]:
    """Lock people in key order, creating rows for new ones. Return the state of each."""
    ordered = sorted(set(keys))
    columns = {"vpd": [vpd for vpd, _ in ordered], "person_id": [person_id for _, person_id in ordered]}
    await connection.execute(_CREATE, columns)
    rows = await connection.execute(_LOCK, columns)
    return {(vpd, person_id): _to_state(*state) for vpd, person_id, *state in rows.all()}


async def load_people(connection: AsyncConnection, keys: Iterable[PersonKey]) -> dict[PersonKey, PersonState]:
    """Return people's states without locking. Unknown people are omitted."""
    ordered = sorted(set(keys))
    columns = {"vpd": [vpd for vpd, _ in ordered], "person_id": [person_id for _, person_id in ordered]}
    rows = await connection.execute(_KNOWN, columns)
    return {(vpd, person_id): _to_state(*state) for vpd, person_id, *state in rows.all()}


def _to_state(
    state: str,
    hire_date: str,
    file_no: int,
    links: object,
    shared_with: Sequence[str] | None,
    awaits_file: bool,
    rulings: object,
    unmappable: object,
    coverage: object,
) -> PersonState:
    parsed = msgspec.convert(links, PersonLinks) if links else NO_LINKS
    recalls = RecallRulings(msgspec.convert(rulings, tuple[RecallRuling, ...])) if rulings else NO_RULINGS
    work = msgspec.convert(unmappable, tuple[UnmappableWork, ...]) if unmappable else ()
    sharing = tuple(shared_with or ())
    return PersonState(
        state, hire_date, file_no, parsed, sharing, awaits_file, recalls, work, decode_coverage(coverage)
    )


def _encode_links(person: Person) -> str | None:
    links = tuple(link for link in person.links if link.state != "proposed")
    if not links:
        return None
    left_on = person.termination_date if person.state == "leaver" else ""
    return msgspec.json.encode(PersonLinks(links, bool(person.same_as), left_on)).decode()


async def select_training_changes(connection: AsyncConnection, received: Sequence[PersonEvent]) -> set[PersonKey]:
    """Return the people whose events may bear on their training, unlike a new name or ward. Call it before storing.

    Only the very next revision can be left out. An event that is stored already may be back because its derivation
    failed, and another replica may be deriving from a revision in between.
    """
    keys = sorted({(event.vpd, event.person.person_id) for event in received})
    rows = await execute_bulk(connection, _UNLINKED, ("vpd", "person_id"), keys)
    stored = {(row.vpd, row.person_id): row for row in rows}
    relevant = set()
    for event in received:
        person = event.person
        key = (event.vpd, person.person_id)
        row = stored.get(key)
        is_next = row is not None and person.revision == row.revision + 1
        if not is_next or _encode_links(person) or _get_employment(person) != _get_employment(row):
            relevant.add(key)
    return relevant


async def upsert_people(connection: AsyncConnection, received: Mapping[PersonKey, PersonEvent]) -> None:
    """Store people's states from ``people``. The highest revision wins."""
    ordered, people = sorted(received), {key: event.person for key, event in received.items()}
    await connection.execute(
        _UPSERT_PEOPLE,
        {
            "vpd": [vpd for vpd, _ in ordered],
            "person_id": [person_id for _, person_id in ordered],
            "state": [people[key].state for key in ordered],
            "revision": [people[key].revision for key in ordered],
            "hire_date": [people[key].hire_date for key in ordered],
            "projected_hire_date": [people[key].projected_hire_date for key in ordered],
            "file_no": [received[key].cause.file_no for key in ordered],
            "links": [_encode_links(people[key]) for key in ordered],
        },
    )


def decode_coverage(stored: object) -> TrainingCoverage:
    """Return a person's stored coverage."""
    return msgspec.convert(stored, TrainingCoverage) if stored else FULL_COVERAGE


async def save_unmappable(connection: AsyncConnection, received: Iterable[AssignmentsChanged]) -> set[PersonKey]:
    """Store people's latest work outside the certifications, and return those for whom that may be news."""
    # Someone who has moved to another account has two events in one read, and the old account's is empty.
    ordered = sorted(received, key=lambda event: (event.number, bool(event.unmappable)))
    newest = {(event.vpd, event.person_id): event for event in ordered if event.person_id}
    rows = [(*key, event.number, to_json(event.unmappable)) for key, event in sorted(newest.items())]
    changed = await execute_bulk(connection, _SAVE_UNMAPPABLE, ("vpd", "person_id", "number", "work"), rows)
    return {(row.vpd, row.person_id) for row in changed}


async def advance_history_revisions(
    connection: AsyncConnection, coverages: Mapping[PersonKey, TrainingCoverage]
) -> dict[PersonKey, int]:
    """Store each coverage, and return the next revision of each history. The caller must hold their locks."""
    if not coverages:
        return {}
    columns = {"vpd": [vpd for vpd, _ in coverages], "person_id": [person_id for _, person_id in coverages]}
    rows = await connection.execute(_ADVANCE_HISTORY, columns | {"coverage": list(map(to_json, coverages.values()))})
    return {(vpd, person_id): revision for vpd, person_id, revision in rows.all()}


async def schedule_reviews(connection: AsyncConnection, days: Mapping[PersonKey, date | None]) -> None:
    """Set the day on which each person is derived again without a new fact. The caller must hold their locks."""
    if days:
        columns = {"vpd": [vpd for vpd, _ in days], "person_id": [person_id for _, person_id in days]}
        await connection.execute(_SCHEDULE_REVIEWS, columns | {"day": list(days.values())})


async def load_decisions(
    connection: AsyncConnection, keys: Iterable[PersonKey]
) -> dict[PersonKey, dict[tuple[str, str], StoredDecision]]:
    """Return each person's stored decisions."""
    ordered = sorted(keys)
    rows = await connection.execute(
        _DECISIONS, {"vpd": [vpd for vpd, _ in ordered], "person_id": [person_id for _, person_id in ordered]}
    )
    by_person: dict[PersonKey, dict[tuple[str, str], StoredDecision]] = defaultdict(dict)
    for vpd, person_id, revision, encoded, is_withdrawn, refused, status, *others in rows.all():
        answer, confirmed_day, is_approved = others
        decision = _DECISION.decode(encoded)
        refusal = refused[1] if refused and get_remedy(refused[0]) == "content" else ""
        copy_status = msgspec.convert(status, CopyStatus) if status else None
        by_person[vpd, person_id][decision.identity] = StoredDecision(
            decision, revision, is_withdrawn, refusal, answer, confirmed_day, is_approved, copy_status
        )
    return by_person


async def save_decisions(connection: AsyncConnection, changed: Sequence[tuple[PersonKey, StoredDecision]]) -> None:
    """Save new and changed decisions. The caller must hold the locks on the affected people."""
    if not changed:
        return
    ordered = sorted(changed, key=lambda pair: (pair[0], pair[1].decision.identity))
    await connection.execute(
        _SAVE,
        {
            "vpd": [key[0] for key, _ in ordered],
            "person_id": [key[1] for key, _ in ordered],
            "source": [stored.decision.source for _, stored in ordered],
            "key": [stored.decision.key for _, stored in ordered],
            "verdict": [stored.decision.verdict for _, stored in ordered],
            "revision": [stored.revision for _, stored in ordered],
            "need": [stored.decision.need for _, stored in ordered],
            "decision": [msgspec.json.encode(stored.decision).decode() for _, stored in ordered],
        },
    )


async def mark_recalls_derived(connection: AsyncConnection, people: Collection[PersonKey]) -> None:
    """Note that these people's decisions now follow their rulings. The caller must hold their locks."""
    await execute_bulk(connection, _MARK_DERIVED, ("vpd", "person_id"), sorted(people))


async def mark_approved(connection: AsyncConnection, approved: Sequence[tuple[PersonKey, Decision]]) -> None:
    """Note that the stored revision of these decisions needs no approval, so that a resync says so too."""
    rows = [(*key, *decision.identity) for key, decision in approved]
    await execute_bulk(connection, _APPROVE, ("vpd", "person_id", "source", "key"), rows)


async def mark_removed(connection: AsyncConnection, removed: Sequence[tuple[PersonKey, Decision]]) -> None:
    """Mark decisions whose fact was deleted. The row remains so that its revision keeps increasing."""
    if removed:
        await connection.execute(
            _REMOVE,
            {
                "vpd": [key[0] for key, _ in removed],
                "person_id": [key[1] for key, _ in removed],
                "source": [decision.source for _, decision in removed],
                "key": [decision.key for _, decision in removed],
            },
        )


async def replace_holdings(connection: AsyncConnection, holdings: Mapping[PersonKey, Sequence[Holding]]) -> None:
    """Replace these people's holdings. The caller must hold their locks."""
    if not holdings:
        return
    people = sorted(holdings)
    rows = [(key, holding) for key in people for holding in holdings[key]]
    params: dict[str, Any] = {
        "vpd": [key[0] for key, _ in rows],
        "person_id": [key[1] for key, _ in rows],
        "competence_id": [holding.competence_id for _, holding in rows],
        "achieved_on": [holding.achieved_on for _, holding in rows],
        "expires_on": [holding.expires_on for _, holding in rows],
        "whose_vpd": [key[0] for key in people],
        "whose_id": [key[1] for key in people],
    }
    await connection.execute(_REPLACE_HOLDINGS, params)


async def reject_facts(connection: AsyncConnection, versions: Mapping[tuple[str, str, str, str], Version]) -> None:
    """Note that an operator has rejected these facts, given by identity, unless a newer version has replaced them."""
    for (vpd, entity, key, fact_slice), version in sorted(versions.items()):
        params = {"vpd": vpd, "entity": entity, "key": key, "slice": fact_slice}
        await connection.execute(_REJECT_FACT, params | {"file_no": version.file_no, "line": version.line})


_KEYS: Final = "unnest(CAST(:vpd AS text[]), CAST(:person_id AS text[])) AS t(vpd, person_id)"

_CREATE: Final = text(
    f"INSERT INTO competency.people (vpd, person_id, state, revision) SELECT t.vpd, t.person_id, '', 0 FROM {_KEYS} "
    "ORDER BY 1, 2 ON CONFLICT (vpd, person_id) DO NOTHING"
)

AWAITS_FILE: Final = (
    "(p.links IS NOT NULL AND p.file_no > COALESCE((SELECT max(g.upto) FROM competency.gates g "
    "WHERE g.vpd = p.vpd AND g.stream <> 'lms'), 0))"
)
"""SQL condition: the linked record ``p`` may be about to get, from its own ESR, the training that it would be sent."""

_RULINGS: Final = """(SELECT jsonb_agg(jsonb_build_array(r.record, r.state = 'undone', r.is_due))
    FILTER (WHERE r.state IN ('approved', 'undone'))
    FROM competency.recalled_records r WHERE (r.vpd, r.person_id) = (p.vpd, p.person_id))"""

_PEOPLE: Final = (
    "SELECT p.vpd, p.person_id, p.state, "
    "CASE WHEN p.state = 'applicant' THEN GREATEST(p.hire_date, p.projected_hire_date) ELSE p.hire_date END, "
    f"p.file_no, p.links, p.shared_with, {AWAITS_FILE}, {_RULINGS}, p.unmappable, p.coverage "
    f"FROM (SELECT * FROM {_KEYS} ORDER BY 1, 2) t CROSS JOIN LATERAL ("
    "SELECT * FROM competency.people p WHERE (p.vpd, p.person_id) = (t.vpd, t.person_id) {lock}) p"
)

_KNOWN: Final = text(_PEOPLE.replace("{lock}", "OFFSET 0"))

_LOCK: Final = text(_PEOPLE.replace("{lock}", "FOR UPDATE"))

_UNLINKED: Final = text(f"""
SELECT p.vpd, p.person_id, p.revision, p.state, p.hire_date, p.projected_hire_date FROM {_KEYS} CROSS JOIN LATERAL (
    SELECT * FROM competency.people p WHERE (p.vpd, p.person_id) = (t.vpd, t.person_id) OFFSET 0) p
WHERE p.links IS NULL
""")

_UPSERT_PEOPLE: Final = build_bulk_insert(
    PEOPLE,
    ("vpd", "person_id", "state", "revision", "hire_date", "projected_hire_date", "file_no", "links"),
    on_conflict="update",
    update_if="held.revision < excluded.revision",
)

# The rows exist. An insert finds each by its key, where an update with a join could scan the whole table.
_ADVANCE_HISTORY: Final = text(f"""
INSERT INTO competency.people AS held (vpd, person_id, state, revision, coverage)
SELECT vpd, person_id, '', 0, NULLIF(CAST(coverage AS jsonb), '{{}}')
FROM {build_unnest("vpd", "person_id", "coverage")}
ON CONFLICT (vpd, person_id) DO UPDATE SET history_revision = held.history_revision + 1, coverage = excluded.coverage
RETURNING vpd, person_id, history_revision
""")

_SAVE_UNMAPPABLE: Final = text(f"""
WITH said AS (
    SELECT vpd, person_id, number, CAST(work AS jsonb) AS work
    FROM {build_unnest("vpd", "person_id", number="bigint", work="text")}
), saved AS (
    INSERT INTO competency.people AS held (vpd, person_id, state, revision, unmappable_read, unmappable)
    SELECT vpd, person_id, '', 0, number, NULLIF(work, '[]') FROM said ORDER BY 1, 2
    ON CONFLICT (vpd, person_id) DO UPDATE SET unmappable_read = excluded.unmappable_read,
        unmappable = COALESCE(excluded.unmappable, CASE WHEN held.unmappable IS NOT NULL THEN CAST('[]' AS jsonb) END)
    WHERE held.unmappable_read < excluded.unmappable_read OR held.unmappable_read = excluded.unmappable_read
        AND (excluded.unmappable IS NOT NULL OR COALESCE(held.unmappable, '[]') = '[]')
)
SELECT vpd, person_id FROM said LEFT JOIN LATERAL (
    SELECT unmappable, unmappable_read FROM competency.people p WHERE (p.vpd, p.person_id) = (said.vpd, said.person_id)
) earlier ON true
WHERE COALESCE(NULLIF(work, '[]'), unmappable) IS NOT NULL
    AND (unmappable = work AND unmappable_read < number) IS NOT TRUE
""")
"""The column is null only for someone who has never had such work. An event that comes again is news again, because
the person may not have been derived the first time."""

_SCHEDULE_REVIEWS: Final = text(
    "UPDATE competency.people p SET review_on = t.day "
    "FROM unnest(CAST(:vpd AS text[]), CAST(:person_id AS text[]), CAST(:day AS date[])) AS t(vpd, person_id, day) "
    "WHERE (p.vpd, p.person_id) = (t.vpd, t.person_id)"
)

_IS_WITHDRAWN: Final = f"""CASE WHEN starts_with(d.answer, 'withdrawal ') THEN (
    SELECT (array_agg(a.reference ORDER BY {LAST_SENT_FIRST})
            FILTER (WHERE a.change <> 'withdrawal' AND a.state <> 'rejected'))[1]
        <> ALL(array_agg(a.reference) FILTER (WHERE a.change = 'withdrawal')) IS NOT TRUE
    FROM competency.answers a WHERE (a.vpd, a.person_id, a.key) = (d.vpd, d.person_id, d.key)) ELSE false END"""
"""The last record sent must be among those withdrawn, because withdrawing a duplicate leaves the completion in ESR."""

_REFUSED: Final = f"""CASE WHEN d.answer LIKE 'rejected %' OR d.answer LIKE 'correction rejected %' THEN (
    SELECT ARRAY[a.code, a.sent_file || '~' || a.position] FROM competency.answers a
    WHERE (a.vpd, a.person_id, a.key) = (d.vpd, d.person_id, d.key) ORDER BY {LAST_SENT_FIRST} LIMIT 1
) END"""
"""The code and the item, if ESR rejected the last record sent."""

_CONFIRMED_DAY: Final = f"""CASE WHEN d.answer NOT LIKE 'confirmed%' AND d.answer NOT LIKE 'correction confirmed%'
    THEN ''
    WHEN d.decision -> 'provenance' -> 'earlier_days' IS NULL THEN d.decision ->> 'achieved_on'
    ELSE COALESCE((SELECT a.achieved_on FROM competency.answers a
        WHERE (a.vpd, a.person_id, a.key) = (d.vpd, d.person_id, d.key) ORDER BY {LAST_SENT_FIRST} LIMIT 1), '') END"""
"""Only a completion that was re-dated needs the look-up."""

_DECISIONS: Final = text(
    f"SELECT d.vpd, d.person_id, d.revision, CAST(d.decision AS text), {_IS_WITHDRAWN}, {_REFUSED}, "
    f"d.copy_status, d.answer, {_CONFIRMED_DAY}, d.approved_revision IS NOT DISTINCT FROM d.revision "
    f"FROM {_KEYS} CROSS JOIN LATERAL ("
    "SELECT * FROM competency.decisions d WHERE (d.vpd, d.person_id) = (t.vpd, t.person_id) OFFSET 0) d"
)

_SAVE: Final = build_bulk_insert(
    DECISIONS, ("vpd", "person_id", "source", "key", "verdict", "revision", "need", "decision"), on_conflict="update"
)

_DECISION_KEYS: Final = (
    "unnest(CAST(:vpd AS text[]), CAST(:person_id AS text[]), CAST(:source AS text[]), CAST(:key AS text[])) "
    "AS t(vpd, person_id, source, key)"
)

_MARK_DERIVED: Final = text(f"""
UPDATE competency.recalled_records SET is_due = false WHERE ctid = ANY(ARRAY(
    SELECT e.at FROM {build_unnest("vpd", "person_id")} CROSS JOIN LATERAL (SELECT ctid AS at
    FROM competency.recalled_records WHERE (vpd, person_id) = (t.vpd, t.person_id) AND is_due OFFSET 0) e))
""")

_APPROVE: Final = text(
    f"UPDATE competency.decisions d SET approved_revision = d.revision FROM {_DECISION_KEYS} "
    "WHERE (d.vpd, d.person_id, d.source, d.key) = (t.vpd, t.person_id, t.source, t.key)"
)

_REMOVE: Final = text(
    "UPDATE competency.decisions d SET verdict = 'removed', need = '', revision = d.revision + 1, "
    f"decision = jsonb_set(d.decision, '{{verdict}}', '\"removed\"') FROM {_DECISION_KEYS} "
    "WHERE (d.vpd, d.person_id, d.source, d.key) = (t.vpd, t.person_id, t.source, t.key)"
)

_REPLACE_HOLDINGS: Final = text("""
WITH said AS (
    SELECT * FROM unnest(CAST(:vpd AS text[]), CAST(:person_id AS text[]), CAST(:competence_id AS text[]),
        CAST(:achieved_on AS date[]), CAST(:expires_on AS date[]))
        AS t(vpd, person_id, competence_id, achieved_on, expires_on)
), forgotten AS (
    DELETE FROM competency.holdings WHERE ctid = ANY(ARRAY(
        SELECT h.ctid FROM unnest(CAST(:whose_vpd AS text[]), CAST(:whose_id AS text[])) AS w(vpd, person_id)
        CROSS JOIN LATERAL (
            SELECT h.ctid, h.* FROM competency.holdings h WHERE (h.vpd, h.person_id) = (w.vpd, w.person_id) OFFSET 0
        ) h WHERE NOT EXISTS (SELECT 1 FROM said s
            WHERE (s.vpd, s.person_id, s.competence_id, s.achieved_on)
            = (h.vpd, h.person_id, h.competence_id, h.achieved_on))
    ))
)
INSERT INTO competency.holdings AS held (vpd, person_id, competence_id, achieved_on, expires_on) SELECT * FROM said
ON CONFLICT (vpd, person_id, competence_id, achieved_on) DO UPDATE SET expires_on = excluded.expires_on
WHERE held.expires_on IS DISTINCT FROM excluded.expires_on
""")
"""Deletes by ``ctid``, which is stable while the person is locked. A join could scan the whole table."""

_REJECT_FACT: Final = text(
    f"UPDATE competency.facts SET data = data || jsonb_build_object('{REJECTED}', 'yes') "
    "WHERE (vpd, entity, key, slice, file_no, line) = (:vpd, :entity, :key, :slice, :file_no, :line)"
)
