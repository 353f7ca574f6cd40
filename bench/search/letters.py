"""Dead-letter queries, run through the functions behind the API and pages with the single-trust role."""

import hashlib
import random
from collections.abc import Awaitable, Callable, Iterator
from datetime import UTC, datetime, timedelta
from functools import partial
from typing import Any, Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from bench.search.seeding import PEOPLE, PER_FILE, START, VPD
from bench.search.timing import Query, RunQuery
from services.console import audit_trail, store
from services.console.audit_trail import AuditFilter as Wanted
from services.console.dead_letters.age import find_oldest
from services.console.dead_letters.grouping import count_open_by_code, list_groups_by_cause
from services.console.dead_letters.history import list_actions
from services.console.dead_letters.search import Search, list_page
from services.console.runs.views import get_operation, list_items, list_operations
from shared.db.engine import TrustReader

GROUP: Final = "dead letters"
RNG: Final = random.Random(1)
RARE_CAUSE: Final = "R999:people.records:assignment.upsert"


def random_letter_id() -> str:
    """Return the id of a random dead letter."""
    return _md5(VPD + str(RNG.randrange(_Size.letters)))


def build_searches(letters: int) -> dict[str, Callable[[], Search]]:
    """Return search factories by name; each call uses different values."""
    _Size.letters = letters

    def random_time() -> datetime:
        return START + timedelta(seconds=4 * RNG.randrange(letters))

    def random_file() -> str:
        return get_file_name(RNG.randrange(1 + letters // 10 // PER_FILE, letters // PER_FILE))

    def random_staff_hash() -> str:
        return _md5(f"p{RNG.randrange(PEOPLE)}")

    return {
        "open": Search,
        "in any state": lambda: Search(state=None),
        "resolved": lambda: Search(state="resolved"),
        "by code": lambda: Search(code=RNG.choice(["R103", "R101", "R902"])),
        "by code, in any state": lambda: Search(code=RNG.choice(["R103", "R101"]), state=None),
        "by rare code": lambda: Search(code="R999"),
        "by rare code, in any state": lambda: Search(code="R999", state=None),
        "by code that is not there": lambda: Search(code="R111"),
        "by type": lambda: Search(type=RNG.choice(["assignment.upsert", "person.upsert"])),
        "by queue": lambda: Search(queue="competency.records"),
        "by rare queue": lambda: Search(queue="outbound.events"),
        "by queue that is not there": lambda: Search(queue="people.events"),
        "by cause": lambda: Search(cause="R103:people.records:person.upsert"),
        "by rare code and type": lambda: Search(code="R999", type="assignment.upsert"),
        "by code and type that never meet": lambda: Search(code="R103", type="person.delete"),
        "by file": lambda: Search(file=random_file()),
        "by the largest file": lambda: Search(file=get_file_name(0)),
        "discarded ones of the largest file": lambda: Search(file=get_file_name(0), state="discarded"),
        "by the largest file and a rare code": lambda: Search(file=get_file_name(0), code="R999"),
        "by file and line": lambda: Search(file=random_file(), line=RNG.randrange(2, PER_FILE), state=None),
        "by staff number": lambda: Search(staff_hash=f"{RNG.randrange(PEOPLE):032x}", state=None),
        "by staff number that is there": lambda: Search(staff_hash=random_staff_hash(), state=None),
        "by assignee": lambda: Search(assignee=f"person{RNG.randrange(7)}"),
        "by assignee of very many": lambda: Search(assignee="team"),
        "by assignee of very many, since": lambda: Search(assignee="team", since=random_time()),
        "by ticket of very many, in any state": lambda: Search(ticket="INC-1", state=None),
        "by assignee of very many and a code that none has": lambda: Search(assignee="team", code="R101"),
        "by ticket of very many, not held, of a queue": _search_ticket_in_queue,
        "by assignee that is not there": lambda: Search(assignee="nobody"),
        "unassigned": lambda: Search(unassigned=True),
        "unassigned, of a code that all are assigned of": lambda: Search(code="R902", unassigned=True),
        "by ticket": lambda: Search(ticket=f"INC-{RNG.randrange(letters // 500)}"),
        "by ticket of very many": lambda: Search(ticket="INC-1"),
        "by ticket that is not there": lambda: Search(ticket="INC-0815"),
        "held": lambda: Search(held=True),
        "not held": lambda: Search(held=False),
        "held, of a rare code": lambda: Search(held=True, code="R999"),
        "since": lambda: Search(since=random_time()),
        "until": lambda: Search(until=random_time()),
        "by code, since": lambda: Search(code="R101", since=random_time()),
        "by rare code, since": lambda: Search(code="R999", since=random_time()),
        "by type, since": lambda: Search(type="assignment.upsert", since=random_time()),
        "by file, since": lambda: Search(file=random_file(), since=random_time()),
        "by queue, in a day": lambda: _search_one_day(random_time()),
        "not held, until": lambda: Search(held=False, until=START + timedelta(seconds=2 * letters)),
    }


async def build_queries(reader: TrustReader, letters: int) -> list[Query]:
    """Return all queries about dead letters and plans."""
    now = datetime.now(UTC)

    def in_trust(query: Callable[[AsyncConnection], Awaitable[Any]]) -> RunQuery:
        async def run() -> Any:  # noqa: ANN401 - whatever it answers
            async with reader.trust(VPD) as connection:
                return await query(connection)

        return run

    def page_of(search: Callable[[], Search], after: str, connection: AsyncConnection) -> Awaitable[Any]:
        return list_page(connection, VPD, search(), now, after=after)

    page_queries = {name: partial(page_of, search, "") for name, search in build_searches(letters).items()}
    async with reader.trust(VPD) as connection:
        middle_id = _md5(f"{VPD}{letters // 2}")
        plans = (await connection.scalars(text("SELECT id FROM console.operations ORDER BY total DESC LIMIT 2"))).all()
    page_queries["a page in the middle"] = partial(page_of, Search, middle_id)
    page_queries["a page in the middle, by code"] = partial(page_of, lambda: Search(code="R103"), middle_id)
    page_queries["a page in the middle, in any state"] = partial(page_of, lambda: Search(state=None), middle_id)
    queries = page_queries | dict(_other_queries(now, plans[0], plans[1]))
    return [Query(GROUP, name, in_trust(query)) for name, query in queries.items()]


def _other_queries(
    now: datetime, plan: int, discard: int
) -> Iterator[tuple[str, Callable[[AsyncConnection], Awaitable[Any]]]]:
    yield "causes", lambda c: list_groups_by_cause(c, VPD)
    yield "causes of what is resolved", lambda c: list_groups_by_cause(c, VPD, "resolved")
    yield "the oldest that is not held", lambda c: find_oldest(c, VPD, now)
    yield "how many of each code (Tonight)", lambda c: count_open_by_code(c, VPD)
    yield "one letter", lambda c: store.find_letter(c, VPD, random_letter_id())
    yield "one letter by the beginning of its id", lambda c: store.find_by_prefix(c, VPD, random_letter_id()[:8])
    yield "what was done with one letter", lambda c: list_actions(c, VPD, letter=random_letter_id())
    yield "plans and runs", lambda c: list_operations(c, VPD, limit=51)
    yield "a plan of nearly all", lambda c: get_operation(c, VPD, plan)
    yield "a discard of a quarter", lambda c: get_operation(c, VPD, discard)
    yield "letters of a plan", lambda c: list_items(c, VPD, plan, after=RNG.randrange(100_000))
    yield "letters of a plan that failed", lambda c: list_items(c, VPD, plan, state="failed")
    yield "letters of a plan in a state that none has", lambda c: list_items(c, VPD, plan, state="quiet")
    yield "audit", lambda c: audit_trail.list_entries(c, VPD, Wanted())
    yield "audit of one person", lambda c: audit_trail.list_entries(c, VPD, Wanted(who="person-3"))
    yield "audit of one who did little", lambda c: audit_trail.list_entries(c, VPD, Wanted(who="person-rare"))
    yield "audit of one who did nothing", lambda c: audit_trail.list_entries(c, VPD, Wanted(who="nobody"))
    yield "audit of a rare action", lambda c: audit_trail.list_entries(c, VPD, Wanted(action="link"))
    yield "audit of a plan", lambda c: list_actions(c, VPD, operation=1)
    yield "audit of a day", lambda c: audit_trail.list_entries(c, VPD, _filter_audit_day())


def get_file_name(number: int) -> str:
    """Return the name of a file that dead letters came from."""
    return f"CS_{VPD}_CST_CSC_{number}.DAT"


class _Size:
    letters = 1


def _search_ticket_in_queue() -> Search:
    return Search(ticket="INC-1", queue="outbound.events", held=False)


def _search_one_day(since: datetime) -> Search:
    return Search(queue="outbound.events", since=since, until=since + timedelta(days=1))


def _filter_audit_day() -> Wanted:
    since = START + timedelta(seconds=4 * RNG.randrange(_Size.letters))
    return Wanted(who="nobody", since=since, until=since + timedelta(days=1))


def _md5(value: str) -> str:
    return hashlib.md5(value.encode()).hexdigest()
