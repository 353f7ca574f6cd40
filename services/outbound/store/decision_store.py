"""The audit trail's history of decisions about matches, held changes, go-live stages and completions."""

from collections.abc import Collection, Sequence
from dataclasses import KW_ONLY, dataclass
from datetime import datetime
from typing import Any, Final, Literal, get_args

from sqlalchemy import and_, exists, select
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.store.outdated_plan_store import mark_outdated
from services.outbound.store.schema import ACCOUNTS
from shared.audit.entry import Entry, Filing
from shared.audit.schema import AUDIT, HISTORY_COLUMNS
from shared.audit.trail import in_history, record
from shared.common.credentials import describe_credential
from shared.contracts.choices import MAX_ROWS
from shared.contracts.lms.accounts import StoredDecision

MatchVerdict = Literal["link", "new", "undo"]

VERDICTS: Final[tuple[MatchVerdict, ...]] = get_args(MatchVerdict)


@dataclass(frozen=True, slots=True)
class AuditedDecision:
    """A decision about a person, a hold or a stage, with who made it (or ``rule``) and why."""

    subject: str
    decision: str
    who: str
    why: str
    details: dict[str, Any]
    _: KW_ONLY
    action: str = ""
    """Its name in the audit trail. Without one, it is a decision about the account of the person in ``subject``."""
    about: str = ""
    """Its subject in the audit trail, which is never a person ID."""
    person_ids: Collection[str] = ()

    def to_entry(self, vpd: str, now: datetime) -> Entry:
        """Return it as an entry of the audit trail."""
        return Entry(
            vpd=vpd,
            who=self.who,
            action=self.action or f"matches: {self.decision}",
            subject=self.about,
            why=self.why,
            person_ids=self.person_ids if self.action else [self.subject],
            filing=Filing("decisions", self.subject, self.decision, now, self.details),
        )

    @property
    def outdates_plan(self) -> bool:
        """Whether it may change what a go-live plan lists. Rules decide while planning, and applying follows a plan."""
        return self.who != "rule" and self.decision != "apply"


async def record_decision(connection: AsyncConnection, vpd: str, decision: AuditedDecision, now: datetime) -> None:
    """Record a decision in the transaction that carries it out."""
    await record_decisions(connection, vpd, [decision], now)


async def record_decisions(
    connection: AsyncConnection, vpd: str, decisions: Sequence[AuditedDecision], now: datetime
) -> None:
    """Record decisions in the transaction that carries them out."""
    await record(connection, *(decision.to_entry(vpd, now) for decision in decisions))
    if any(decision.outdates_plan for decision in decisions):
        await mark_outdated(connection, vpd)


def describe_choice(people: Sequence[str], lms_id: str, who: str, why: str) -> AuditedDecision:
    """Return the decision that the first of these records uses an account that another of the person's has."""
    return AuditedDecision(people[0], "choose", who, why, {"lms_id": lms_id}, action="matches: link", person_ids=people)


async def list_decisions(
    connection: AsyncConnection,
    vpd: str,
    subject: str = "",
    *,
    accounts: bool = False,
    after: int = 0,
    limit: int = MAX_ROWS,
) -> list[StoredDecision]:
    """Return a page of decisions, newest first, for one person, for ``suspensions``, or for all.

    ``accounts`` selects only match decisions. The cursor is the last ``number``. ``stands`` marks a person's latest
    match decision.
    """
    newer = AUDIT.alias()
    same = (newer.c.vpd == AUDIT.c.vpd) & (newer.c.history == AUDIT.c.history) & (newer.c.key == AUDIT.c.key)
    superseded = exists().where(same, newer.c.id > AUDIT.c.id, newer.c.verb.in_(VERDICTS))
    is_match_decision = AUDIT.c.verb.in_(VERDICTS)
    conditions = [in_history(vpd, "decisions")]
    conditions += [AUDIT.c.key == subject] if subject else []
    conditions += [is_match_decision] if accounts else []
    conditions += [AUDIT.c.id < after] if after else []
    is_about_person = exists().where(ACCOUNTS.c.vpd == AUDIT.c.vpd, ACCOUNTS.c.person_id == AUDIT.c.key)
    stands = and_(is_match_decision, ~superseded).label("stands")
    query = select(*HISTORY_COLUMNS, stands, is_about_person.label("is_about_person")).where(*conditions)
    return [
        StoredDecision(
            number=row.id,
            subject=row.key,
            person_id=row.key if row.is_about_person else row.details.get("person_id", ""),
            decision=row.verb,
            who=row.who,
            **describe_credential(row.credential),
            why=row.why,
            at=row.decided_at,
            details=row.details,
            stands=row.stands,
        )
        for row in await connection.execute(query.order_by(AUDIT.c.id.desc()).limit(limit))
    ]
