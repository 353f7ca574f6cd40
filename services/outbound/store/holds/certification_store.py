"""Finds the certifications for the LMS that need admission, admits them, and counts the earlier ones.

A delivery's content keeps the fingerprint that was last admitted, as ``admitted``.
"""

from collections import Counter, defaultdict
from collections.abc import Collection, Mapping, Sequence
from datetime import date
from typing import Any, Final, cast

from sqlalchemy import Row, TextClause, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.model.certifications import CertificationHistory, Flow, PendingCertification, Tally, UsedMapping
from services.outbound.model.completions import CompletionHistory
from services.outbound.model.holds import HeldChange, HoldKind, HoldState, TrainingAction
from services.outbound.rules.holds.batches import WEEK
from services.outbound.rules.holds.surges import HISTORY_PERIOD, INDUCTION_PERIOD, format_dates
from services.outbound.store import counter_store
from services.outbound.store.conditions import (
    FILE_BARRIER,
    HAS_ACCOUNT,
    IS_TRAINING_HELD,
    TRAINING_FINGERPRINT,
    build_stage_condition,
    build_write_condition,
)
from services.outbound.store.holds.surge_store import FIRST_LOAD_DAYS
from shared.config import TrustConfig
from shared.db.bulk import build_unnest, execute_bulk

_TRANSFER_DAYS: Final = 183
"""How long after a hire ESR may still transfer the training from an earlier employer."""
_TALLY_PREFIX: Final = "lms_completions "
_COLUMNS: Final = ("person_id", "key", "revision")


async def load_unadmitted(connection: AsyncConnection, trust: TrustConfig, today: date) -> list[PendingCertification]:
    """Return the achievements that are on hold, or that the limit has to judge."""
    params = {"vpd": trust.vpd, "today": today, "is_planning": trust.is_planning}
    return [_to_pending(row) for row in await connection.execute(_UNADMITTED, params)]


async def find_unreleased(
    connection: AsyncConnection, vpd: str, changes: Sequence[HeldChange], today: date
) -> dict[str, HoldState]:
    """Return the state of those of these writes that may not be made, by key. One that is out of date may not."""
    rows = await execute_bulk(connection, _UNRELEASED, _COLUMNS, _list_revisions(changes), vpd=vpd, today=today)
    return {f"{row.person_id}/{row.key}": row.state for row in rows}


async def admit(connection: AsyncConnection, vpd: str, changes: Sequence[HeldChange]) -> None:
    """Let those of these achievements be written that no event has changed since."""
    await execute_bulk(connection, _ADMIT, _COLUMNS, _list_revisions(changes), vpd=vpd)


async def admit_for_new_accounts(connection: AsyncConnection, vpd: str, people: Collection[str]) -> None:
    """Admit the training that has waited for these people's accounts to be created or linked."""
    if people:
        await connection.execute(_ADMIT_PEOPLE, {"vpd": vpd, "people": sorted(people)})


async def admit_stage(connection: AsyncConnection, vpd: str, today: date) -> None:
    """Admit the pending training of everyone for whom its stage is approved."""
    await connection.execute(_ADMIT_STAGE, {"vpd": vpd, "today": today})


async def note_first_load(connection: AsyncConnection, trust: TrustConfig, today: date) -> None:
    """Store today as the day of the first load, unless the trust has a plan or has written certifications before."""
    day = 0 if trust.is_planning else today.toordinal()
    await connection.execute(_NOTE_FIRST_LOAD, {"vpd": trust.vpd, "day": day})


async def find_go_live_if_loading(connection: AsyncConnection, vpd: str, today: date) -> date | None:
    """Return the day of go-live, if it is recent and today is the day of the first load."""
    if await counter_store.get_counter(connection, vpd, "first_certifications") != today.toordinal():
        return None
    stored = await counter_store.get_counter(connection, vpd, "go_live")
    if not stored:
        return today
    go_live = date.fromisoformat(str(stored))
    return go_live if (today - go_live).days <= FIRST_LOAD_DAYS else None


async def load_history(connection: AsyncConnection, vpd: str, today: date) -> CertificationHistory:
    """Count a year's training by certification and day. The last week is left out, as it may hold an accident."""
    by_course: defaultdict[str, Counter[date]] = defaultdict(Counter)
    mappings = set()
    for row in await connection.execute(_HISTORY, {"vpd": vpd, "today": today}):
        mappings.add(UsedMapping(row.name, row.certification))
        day = date.fromisoformat(row.day)
        if day <= today - WEEK:
            by_course[row.certification][day] += row.number
    staff = await connection.scalar(_STAFF, {"vpd": vpd})
    rates = CompletionHistory(by_course, staff or 0, None)
    return CertificationHistory(rates, mappings, await _load_tallies(connection, vpd))


async def save_tallies(connection: AsyncConnection, vpd: str, tallies: Mapping[Tally, int]) -> None:
    """Replace the counts of what went ahead without approval. The caller must hold the kind's lock."""
    counters = {f"{tally.day} {tally.flow} {tally.group}": number for tally, number in tallies.items()}
    await counter_store.replace_family(connection, vpd, _TALLY_PREFIX, counters)


async def _load_tallies(connection: AsyncConnection, vpd: str) -> dict[Tally, int]:
    counters = await counter_store.load_family(connection, vpd, _TALLY_PREFIX)
    tallies = {}
    for name, number in counters.items():
        day, flow, group = name.split(" ", 2)
        tallies[Tally(date.fromisoformat(day), cast("Flow", flow), group)] = number
    return tallies


def _list_revisions(changes: Sequence[HeldChange]) -> list[tuple[str, str, int]]:
    return [(change.person_id, change.own_key, change.revision) for change in changes]


def _to_pending(row: Row[Any]) -> PendingCertification:
    target = row.certification if row.kind == "certification" else "evidence"
    copies = [f"{copy['completed_on']}, as {copy['certification'] or 'evidence'}" for copy in row.written]
    action: TrainingAction = "correct" if any(copy["certification"] for copy in row.written) else "add"
    change = HeldChange(
        key=f"{row.person_id}/{row.key}",
        person_id=row.person_id,
        fingerprint=row.fingerprint,
        subject=row.name,
        before="; ".join(copies) or "this record is not in the LMS",
        after=f"{format_dates(row.achieved_on, row.expires_on)}, as {target}",
        state="new" if row.is_writable else "unsettled",
        group=row.certification or target,
        is_counted=not row.is_transferred,
        revision=row.revision,
        action=action if row.kind == "certification" else "uncertify",
    )
    return PendingCertification(change, UsedMapping(row.name, row.certification), date.fromisoformat(row.achieved_on))


def _build_days_ago(days: int) -> str:
    return f"to_char(CAST(:today AS date) - {days}, 'YYYY-MM-DD')"


_ACCOUNT: Final = """CROSS JOIN LATERAL (
    SELECT * FROM outbound.accounts WHERE (vpd, person_id) = (d.vpd, d.person_id) OFFSET 0) a"""
_IS_STARTER: Final = f"""(a.person->>'state' = 'applicant'
    OR COALESCE(a.person->>'hire_date', '') >= {_build_days_ago(INDUCTION_PERIOD.days)})"""
_IS_TRANSFERRED: Final = f"""(d.written = '[]' AND a.person->>'hire_date' >= {_build_days_ago(_TRANSFER_DAYS)}
    AND d.content->>'achieved_on' < a.person->>'hire_date')"""
_HAS_HAPPENED: Final = f"(d.content->>'achieved_on' <= {_build_days_ago(0)} OR d.withdrawals <> '[]')"
_REPLACES_CERTIFICATION: Final = """EXISTS (SELECT FROM jsonb_array_elements(d.withdrawals) c
    WHERE c->>'certification' <> '' AND d.written @> jsonb_build_array(c))"""
_IS_ADMITTED: Final = f"""(d.content->>'admitted' = {TRAINING_FINGERPRINT} OR d.content->>'approved' = 'true'
    OR NOT d.there
    AND starts_with(d.content->>'admitted', concat(d.content->>'certification', ' ', d.content->>'achieved_on')))"""
"""The expiry may still change before the first write, when a linked account's own training becomes known."""
_IS_UNADMITTED: Final = f"""d.state = 'wanted' AND {_IS_ADMITTED} IS NOT TRUE
    AND (d.kind = 'certification' OR {_REPLACES_CERTIFICATION})"""
_IS_WRITABLE: Final = f"""{HAS_ACCOUNT.format(row="a")} AND {FILE_BARRIER.format(row="d")}
    AND {build_write_condition("training", "a")}"""
_IS_STORED: Final = f"""EXISTS (SELECT FROM outbound.held_changes h WHERE h.fingerprint = {TRAINING_FINGERPRINT}
    AND (h.vpd, h.kind, h.key) = (d.vpd, '{HoldKind.LMS_COMPLETIONS}', d.person_id || '/' || d.key) OFFSET 0)"""

_UNADMITTED: Final = text(f"""
SELECT d.person_id, d.key, d.revision, d.kind, d.written, {TRAINING_FINGERPRINT} AS fingerprint,
    d.content->>'competence_name' AS name, d.content->>'certification' AS certification,
    d.content->>'achieved_on' AS achieved_on, d.content->>'expires_on' AS expires_on,
    {_IS_WRITABLE} AS is_writable, {_IS_TRANSFERRED} AS is_transferred
FROM outbound.deliveries d {_ACCOUNT}
WHERE d.vpd = :vpd AND {_IS_UNADMITTED} AND {_HAS_HAPPENED} AND ({_IS_WRITABLE} AND NOT {_IS_STARTER} OR {_IS_STORED})
""")

_REVISIONS: Final = build_unnest("person_id", "key", revision="bigint")
_UNRELEASED: Final = text(f"""
SELECT t.person_id, t.key, CASE WHEN d.revision <> t.revision OR {IS_TRAINING_HELD} THEN 'held' ELSE 'new' END AS state
FROM {_REVISIONS} CROSS JOIN LATERAL (
    SELECT * FROM outbound.deliveries d WHERE (d.vpd, d.person_id, d.key) = (:vpd, t.person_id, t.key)
        AND (d.revision <> t.revision OR {IS_TRAINING_HELD} OR {_IS_UNADMITTED}) OFFSET 0) d {_ACCOUNT}
WHERE d.revision <> t.revision OR {IS_TRAINING_HELD} OR NOT {_IS_STARTER}
""")


def _build_admission(source: str, condition: str) -> TextClause:
    """Return the SQL that admits deliveries of the people in ``t``. They are locked in key order, as everywhere."""
    return text(f"""
WITH locked AS MATERIALIZED (SELECT d.* FROM ({source}) t CROSS JOIN LATERAL (
    SELECT d.person_id, d.key FROM outbound.deliveries d
    WHERE (d.vpd, d.person_id) = (:vpd, t.person_id) AND {condition} ORDER BY d.key FOR UPDATE OF d) d)
UPDATE outbound.deliveries d SET content = d.content || jsonb_build_object('admitted', {TRAINING_FINGERPRINT})
FROM locked WHERE (d.vpd, d.person_id, d.key) = (:vpd, locked.person_id, locked.key)
""")


_ADMIT: Final = _build_admission(
    f"SELECT * FROM {_REVISIONS} ORDER BY 1, 2", "(d.key, d.revision) = (t.key, t.revision)"
)
_ADMIT_PEOPLE: Final = _build_admission(
    "SELECT unnest(CAST(:people AS text[])) AS person_id", f"{_IS_UNADMITTED} AND NOT {IS_TRAINING_HELD}"
)
_ADMIT_STAGE: Final = _build_admission(
    "SELECT a.person_id FROM outbound.accounts a "
    f"WHERE a.vpd = :vpd AND {build_stage_condition('training', 'a', 'true')} ORDER BY 1",
    f"{_IS_UNADMITTED} AND {_HAS_HAPPENED} AND {FILE_BARRIER.format(row='d')} AND NOT {IS_TRAINING_HELD}",
)

_NOTE_FIRST_LOAD: Final = text("""
INSERT INTO outbound.counters (vpd, name, value)
SELECT :vpd, 'first_certifications', CASE WHEN EXISTS (
    SELECT FROM outbound.deliveries WHERE vpd = :vpd AND kind = 'certification' AND (there OR state = 'delivered'))
    THEN 0 ELSE CAST(:day AS integer) END
ON CONFLICT DO NOTHING
""")

_HISTORY: Final = text(f"""
SELECT d.content->>'competence_name' AS name, d.content->>'certification' AS certification,
    d.content->>'achieved_on' AS day, count(*) AS number
FROM outbound.deliveries d
WHERE d.vpd = :vpd AND d.kind = 'certification' AND (d.state = 'delivered' OR d.state = 'superseded' AND d.there)
    AND d.content->>'achieved_on' >= {_build_days_ago(HISTORY_PERIOD.days)}
    AND (d.person_id IN (SELECT a.person_id FROM outbound.accounts a WHERE a.vpd = :vpd AND {_IS_STARTER})) IS FALSE
GROUP BY 1, 2, 3
""")
_STAFF: Final = text("SELECT count(*) FROM outbound.accounts WHERE vpd = :vpd AND person->>'state' = 'employee'")
