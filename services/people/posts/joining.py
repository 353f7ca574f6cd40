"""Gives posts their holder and manager, when they arrive or when the feed later brings those people."""

from collections.abc import Collection, Sequence
from typing import Any, Final

from msgspec.structs import replace
from sqlalchemy import delete, func, select
from sqlalchemy.ext.asyncio import AsyncConnection

from services.people.derivation.posts import LISTED_ON
from services.people.derivation.slices import POST_ENTITY, UNMATCHED_ENTITY
from services.people.posts.numbers import NumberOwners, find_owners
from services.people.schema import FACTS, SCHEMA
from shared.accounting import Fate
from shared.db.conditions import one_of
from shared.db.facts import FactStore
from shared.db.unit_of_work import UnitOfWork
from shared.esr.translation.vocabulary import LISTED_POSTS
from shared.facts import Fact, Version
from shared.platform.erasure.rules import MANAGER_ID, MANAGER_NUMBER
from shared.records import Batch, Record

HOLDER_NUMBER: Final = "employee_number"
MANAGER_POST: Final = "supervisor_assignment_id"

_FACTS: Final = FactStore(SCHEMA)


async def join_batch(connection: AsyncConnection, batch: Batch) -> list[Record]:
    """Join a batch's posts. Remove and return those of erased people."""
    posts = [(record, fact) for record, fact in batch.facts if fact.entity == UNMATCHED_ENTITY]
    batch.facts = [(record, fact) for record, fact in batch.facts if fact.entity != UNMATCHED_ENTITY]
    erased = []
    for vpd in sorted({fact.vpd for _, fact in posts}):
        own = [(record, fact) for record, fact in posts if fact.vpd == vpd]
        joined = await _join_posts(connection, vpd, [fact for _, fact in own])
        stored = await _FACTS.load_live(connection, {(vpd, fact.owner) for fact in joined if fact and fact.owner})
        for (record, _), fact in zip(own, joined, strict=True):
            if fact is None:
                erased.append(record)
            else:
                batch.facts.append((record, _continue_slice(fact, stored.get((vpd, fact.owner), ()))))
    return erased


async def join_waiting(uow: UnitOfWork, vpd: str, numbers: Collection[str]) -> set[str]:
    """Join the posts that wait for a holder or manager with one of these folded numbers. Return their holders."""
    lacks_holder = (FACTS.c.entity == UNMATCHED_ENTITY) & one_of(FACTS.c.data[HOLDER_NUMBER].astext, numbers)
    lacks_manager = (FACTS.c.entity == POST_ENTITY) & one_of(FACTS.c.data[MANAGER_NUMBER].astext, numbers)
    rows = await uow.connection.execute(
        delete(FACTS).where(FACTS.c.vpd == vpd, lacks_holder | lacks_manager).returning(FACTS)
    )
    waiting = [
        Fact(vpd, row.entity, row.key, row.slice, row.owner, Version(row.file, row.file_no, row.line), row.data)
        for row in rows
    ]
    if not waiting:
        return set()
    joined = [fact for fact in await _join_posts(uow.connection, vpd, waiting) if fact]
    await _FACTS.save(uow.connection, joined)
    for fact in joined:
        if fact.owner:
            uow.set_outcome(vpd, fact.version.file, fact.version.line, Fate.APPLIED)
    return {fact.owner for fact in joined if fact.owner}


async def delete_outdated(uow: UnitOfWork, vpd: str, file_no: int) -> None:
    """If a completed full file had posts, delete the earlier ones that never found their holder."""
    if not await uow.connection.scalar(
        select(func.count()).where(
            FACTS.c.vpd == vpd, FACTS.c.entity.in_((POST_ENTITY, UNMATCHED_ENTITY)), FACTS.c.file_no == file_no
        )
    ):
        return
    outdated = delete(FACTS).where(FACTS.c.vpd == vpd, FACTS.c.entity == UNMATCHED_ENTITY, FACTS.c.file_no < file_no)
    for row in await uow.connection.execute(outdated.returning(FACTS.c.file, FACTS.c.line)):
        uow.set_outcome(vpd, row.file, row.line, Fate.SUPERSEDED)


async def _join_posts(connection: AsyncConnection, vpd: str, posts: Sequence[Fact]) -> list[Fact | None]:
    numbers = {fact.data[name] for fact in posts for name in (HOLDER_NUMBER, MANAGER_NUMBER) if name in fact.data}
    owners = await find_owners(connection, vpd, numbers)
    return [_join_post(fact, owners) for fact in posts]


def _join_post(fact: Fact, owners: NumberOwners) -> Fact | None:
    """Replace the numbers that are known by person IDs. Return None for an erased person's post."""
    if fact.data.get(HOLDER_NUMBER) in owners.erased:
        return None
    data, manager_number = dict(fact.data), fact.data.get(MANAGER_NUMBER)
    if manager_number in owners.person_ids:
        data[MANAGER_ID] = owners.person_ids[data.pop(MANAGER_NUMBER)]
    elif manager_number in owners.erased:
        data = _omit(data, MANAGER_NUMBER, MANAGER_POST)
    if data.get(HOLDER_NUMBER) not in owners.person_ids:
        return replace(fact, data=data)
    holder = owners.person_ids[data.pop(HOLDER_NUMBER)]
    return replace(fact, entity=POST_ENTITY, owner=holder, data=data | {"person_id": holder})


def _continue_slice(row: Fact, stored: Sequence[Fact]) -> Fact:
    """Let a list's row repeat its stored slice, unless it or the set of its holder's posts has changed."""
    earlier = sorted((fact for fact in stored if LISTED_POSTS in fact.data), key=lambda fact: fact.slice)
    last = next((fact for fact in reversed(earlier) if fact.key == row.key), None)
    if last is None or earlier[-1].data[LISTED_POSTS] != row.data.get(LISTED_POSTS):
        return row
    is_same = _omit(last.data, LISTED_ON) == _omit(row.data, LISTED_ON)
    return replace(row, slice=last.slice, data=last.data) if is_same else row


def _omit(data: dict[str, Any], *names: str) -> dict[str, Any]:
    return {name: value for name, value in data.items() if name not in names}
