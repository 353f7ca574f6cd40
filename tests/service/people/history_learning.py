"""Training records for the random histories, and the invariants that must hold at the end.

A competency element always keeps its competence and date, because correcting either would leave the old value in the
LMS. Everything else about it changes, arrives late, repeats or is deleted.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import date, timedelta
from random import Random
from typing import Any, Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncEngine

from shared.config.mappings import MappingRow, MappingSet

FIRE, SAFE, LOCAL = "100", "200", "900"
NAMES: Final = {FIRE: "NHS|CSTF|Fire Safety - 1 Year|", SAFE: "NHS|CSTF|Infection Prevention and Control - Level 1|",
                LOCAL: "999|LOCAL|Cooking|"}  # fmt: skip
CERTIFICATIONS: Final = {FIRE: ("FIRE", "DRILL"), SAFE: ("IPC",), LOCAL: ()}
"""The certifications for each competence: one maps to two, and one is not mapped."""

MAPPINGS: Final = MappingSet(
    mappings=tuple(
        MappingRow(competence_id=key, certification=certification)
        for key, names in CERTIFICATIONS.items()
        for certification in names
    )
)
START: Final = date(2024, 1, 1)

RawRecord = tuple[str, dict[str, str]]


def definition(key: str) -> RawRecord:
    """Return a record that defines a competence, possibly again."""
    return "competence.upsert", {"competence_id": key, "competence_name": NAMES[key], "date_from": "2020-01-01"}


def element(rng: Random, people: Sequence[str]) -> RawRecord:
    """Return a random ESR achievement record."""
    person, number = rng.choice(people), rng.randrange(12)
    competence = list(NAMES)[number % 3]
    columns = {
        "competency_element_id": f"{person}{number:02}",
        "competency_type": "PERSONAL",
        "competency_status": "ACHIEVED",
        "competency_name": NAMES[competence],
        "competence_id": rng.choice((competence, "")),
        "person_id": person,
        "date_from": (START + timedelta(days=number // 3 * 100)).isoformat(),
        "last_update": f"2026-01-{rng.randrange(1, 29):02}",
    }
    return "competency_element.upsert", {name: value for name, value in columns.items() if value}


def element_deletion(rng: Random, people: Sequence[str]) -> RawRecord:
    """Return a record that deletes a random achievement."""
    key = f"{rng.choice(people)}{rng.randrange(12):02}"
    return "competency_element.delete", {"competency_element_id": key}


def completion(rng: Random, people: Sequence[str]) -> RawRecord:
    """Return a random LMS completion, from a file or a report, on a date that may match an ESR achievement."""
    certification = rng.choice(("FIRE", "DRILL", "IPC", "COOKING"))
    day = START + timedelta(days=rng.choice((0, 100, 150, 200, 300, 350)))
    columns = {
        "user_idnumber": f"{{vpd}}-{rng.choice(people)}",
        "certification_idnumber": certification,
        "completed_at": f"{day}T10:00:00",
    }
    if rng.random() < 0.5:
        return "completion.upsert", columns | {"reference": f"r{day}"}  # a reused one would be a correction
    return "certification.upsert", columns | {"status": rng.choice(("certified", "window-open", "history"))}


@dataclass
class Learning:
    """One person's final training state, with dates as ISO strings."""

    achieved: dict[str, list[str]] = field(default_factory=lambda: defaultdict(list))
    """Dates of achievements in ESR, by competence."""
    completed: dict[str, list[str]] = field(default_factory=lambda: defaultdict(list))
    """Dates of completions reported by the LMS, by certification."""
    sent: list[tuple[str, str]] = field(default_factory=list)
    """Competence and date of each completion sent to ESR."""
    deleted: set[tuple[str, str]] = field(default_factory=set)
    """Competence and date of each achievement that ESR has deleted."""


async def read(engine: AsyncEngine, outbound: AsyncEngine, vpd: str) -> Mapping[str, Learning]:
    """Return everyone's training as stored by ``competency`` and ``outbound``."""
    by_person: dict[str, Learning] = defaultdict(Learning)
    async with engine.connect() as connection:
        for row in await connection.execute(_LIVE, {"vpd": vpd}):
            data = row.data
            if row.entity == "competency_element":
                by_person[row.owner].achieved[_competence(data)].append(data["date_from"])
            elif row.entity in ("completion", "certification") and data.get("completed_at"):
                by_person[row.owner].completed[data["certification_idnumber"]].append(data["completed_at"][:10])
        for row in await connection.execute(_DELETED, {"vpd": vpd}):
            day, competence = divmod(int(row.key[-2:]), 3)
            by_person[row.key[:-2]].deleted.add((list(NAMES)[competence], str(START + timedelta(days=day * 100))))
    async with outbound.connect() as connection:
        for row in await connection.execute(_SENT, {"vpd": vpd}):
            by_person[row.person_id].sent.append((row.content["competence_id"], row.content["achieved_on"]))
    return by_person


def check(person: Learning, current: Mapping[str, str], evidence: Iterable[str]) -> None:
    """Assert the invariants for a person with an active account; ``current`` is the LMS date by certification."""
    for competence, days in person.achieved.items():
        for certification in CERTIFICATIONS[competence]:
            completed = person.completed.get(certification, [])
            newest = max(days + completed)
            shown = max([current.get(certification, ""), *completed])
            assert shown >= newest, "the LMS lacks an achievement"
            assert shown == newest or person.deleted, "the LMS holds what nobody ever achieved"
    assert set(person.achieved.get(LOCAL, ())) <= set(evidence), "evidence is lost"
    assert len(person.sent) == len(set(person.sent)), "ESR was told twice"
    for certification, days in person.completed.items():
        for competence in (key for key, names in CERTIFICATIONS.items() if certification in names):
            newest = max(days)
            in_esr = person.achieved.get(competence, [])
            known = {newest} & {*in_esr, *(day for key, day in person.sent if key == competence)}
            is_copy = (competence, newest) in person.deleted  # it cannot be told from the bridge's own
            assert known or is_copy or newest < max(in_esr, default=""), "ESR lacks a completion"


def _competence(data: Mapping[str, Any]) -> str:
    return {name: key for key, name in NAMES.items()}[data["competency_name"]]


_LIVE: Final = text(
    "SELECT f.entity, f.owner, f.data FROM competency.facts f "
    "LEFT JOIN competency.deletions d USING (vpd, entity, key) "
    "WHERE f.vpd = :vpd AND f.owner <> '' AND (d.vpd IS NULL OR (d.file_no, d.line) < (f.file_no, f.line))"
)
_DELETED: Final = text(
    "SELECT d.key FROM competency.deletions d WHERE d.vpd = :vpd AND d.entity = 'competency_element'"
)
_SENT: Final = text("SELECT person_id, content FROM outbound.completions WHERE vpd = :vpd")
