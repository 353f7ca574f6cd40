"""Builds the machine-readable report of a one-shot run. It contains no personal data."""

from collections.abc import Mapping
from typing import Any, Protocol

from esrbridge.exit_codes import ATTENTION, FINE
from esrbridge.folder import chosen
from esrbridge.nights import night_books
from esrbridge.reports.needs import needs
from services.competency import store as competency
from services.confirmations import store as confirmations
from services.console import store as console
from services.console.dead_letters import actions
from services.ingest import store as ingest
from services.ingest.arrival import watch
from services.ingest.checking import roster
from services.ingest.towards_esr.requests import listing
from services.outbound import store as outbound
from services.outbound.accounts.desk import open_questions
from services.outbound.lms import standing
from services.people import store as people
from shared.attention.matters import What
from shared.clock import Clock
from shared.config import BridgeConfig, TrustConfig
from shared.db.engine import Reader
from shared.nights.book import NightBook


class Seen(Protocol):
    """The source of a report: a running bridge, or the tables of a stopped one."""

    @property
    def config(self) -> BridgeConfig: ...  # noqa: D102
    @property
    def clock(self) -> Clock: ...  # noqa: D102
    @property
    def readers(self) -> Mapping[str, Reader]: ...  # noqa: D102
    @property
    def events(self) -> Mapping[str, Mapping[str, int]]: ...  # noqa: D102
    @property
    def waiting_for(self) -> str: ...  # noqa: D102


async def collect(bridge: Seen, vpd: str = "") -> dict[str, Any]:
    """Return the report on all trusts or on one; its schema is in ``docs/cli.md``. Raises ConfigurationError."""
    books = night_books(bridge.config, bridge.clock)
    trusts = {trust.vpd: await _trust(bridge, books, trust) for trust in chosen(bridge.config, vpd)}
    attention = bool(bridge.waiting_for) or any(needs_attention(trust) for trust in trusts.values())
    return {"exit": ATTENTION if attention else FINE, "waiting_for": bridge.waiting_for, "trusts": trusts}


async def _trust(bridge: Seen, books: Mapping[str, NightBook], trust: TrustConfig) -> dict[str, Any]:
    readers, vpd = bridge.readers, trust.vpd
    async with readers["ingest"].trust(vpd) as connection:
        files = await ingest.overview(connection, vpd)
        absent = await roster.absentees(connection, vpd)
        alarms = await watch.listing(connection, vpd)
        requests = await listing(connection, vpd)
    async with readers["people"].trust(vpd) as connection:
        states = await people.count_by_state(connection, vpd)
    async with readers["competency"].trust(vpd) as connection:
        verdicts = await competency.count_by_verdict(connection, vpd)
        parked = await competency.parked(connection, vpd)
    async with readers["outbound"].trust(vpd) as connection:
        counts = await outbound.counts(connection, vpd)
        account_warnings = await outbound.count_account_warnings(connection, vpd)
        questions = await open_questions(connection, vpd)
        site = (await standing.load(connection, [vpd]))[vpd]
    async with readers["confirmations"].trust(vpd) as connection:
        refused = await confirmations.count_refused(connection, vpd)
        answers = await confirmations.attention(connection, vpd)
    async with readers["console"].trust(vpd) as connection:
        letters = [actions.summary(row) for row in await console.listing(connection, vpd)]
        by_code = await console.count_by_code(connection, vpd)
    now = bridge.clock.now()
    matters, acknowledged = await needs(readers, trust, now)
    late_steps: list[dict[str, Any]] = []
    for service, book in books.items():
        async with readers[service].trust(vpd) as connection:
            late_steps += await book.late(connection, vpd)
    return {
        "name": trust.name,
        "files": files,
        "absent": absent,
        "alarms": alarms,
        "requests": requests,
        "late_steps": late_steps,
        "needs_somebody": [issue.told for issue in matters if issue.what is What.FILE_HELD or not issue.passes(now)],
        "acknowledged": [item.as_json() for item in acknowledged],
        "people": states,
        "accounts": counts["accounts"],
        "account_warnings": account_warnings,
        "operator": questions,
        "findings": [{"code": one.code, "sentence": one.sentence} for one in site.findings],
        "certifications": counts["certification"],
        "evidence": counts["evidence"],
        "completions": counts["completions"],
        "refused_by_esr": refused,
        "answers_of_esr": answers,
        "decisions": verdicts,
        "events": dict(bridge.events.get(vpd, {})),
        "parked": parked,
        "dead_letters": by_code,
        "dead_letter_list": letters,
    }


def needs_attention(trust: dict[str, Any]) -> bool:
    """Whether a trust has issues, or work that the run could not finish for a reason that is not acknowledged.

    Running services give such work time, and list it only if it lasts. A one-shot run has ended.
    """
    if trust["needs_somebody"]:
        return True
    acknowledged = {issue["what"] for issue in trust["acknowledged"]}
    statuses = {file["status"] for file in trust["files"]}
    unfinished = (
        (trust["accounts"].get("waiting"), {What.LMS_WAITS, What.ACCOUNTS_MISSING, What.MATCHES, What.SUSPENSIONS}),
        (trust["dead_letters"], {What.DEAD_LETTERS}),
        (statuses - {"complete", "discarded", "held", "quarantined", "refused"}, {What.FILE_STUCK, What.FILE_LOST}),
    )
    return any(work and acknowledged.isdisjoint(causes) for work, causes in unfinished)
