"""The peers' ORM tables, and the messages passed between their processes."""

from collections.abc import Iterator
from pathlib import Path
from typing import Any

from sqlalchemy import JSON, BigInteger, String
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column

from shared.esr.profile import load_profile
from shared.esr.reader import check_structure, read_records

# Entities for which the peers publish events; the few hierarchy records are only stored.
PERSON_ENTITIES = "person", "assignment"


class Base(DeclarativeBase):
    """The tables of both peers."""


class Fact(Base):
    """The newest version of a record."""

    __tablename__ = "peer_facts"
    entity: Mapped[str] = mapped_column(String(40), primary_key=True)
    key: Mapped[str] = mapped_column(String(80), primary_key=True)
    version: Mapped[int] = mapped_column(BigInteger)
    data: Mapped[dict[str, Any]] = mapped_column(JSON)


class Desired(Base):
    """The desired state of the LMS: a person's account or certification."""

    __tablename__ = "peer_desired"
    person_id: Mapped[str] = mapped_column(String(40), primary_key=True)
    key: Mapped[str] = mapped_column(String(80), primary_key=True)
    version: Mapped[int] = mapped_column(BigInteger)
    data: Mapped[dict[str, Any]] = mapped_column(JSON)


def read_messages(path: Path) -> Iterator[dict[str, Any]]:
    """Validate a file and yield its records as messages, using the bridge's reader so that parsing is equal."""
    profile = load_profile("esr-cstf")
    structure = check_structure(path, profile)
    if structure.faults:
        raise SystemExit("the file is not valid")
    for record in read_records(path, profile):
        entity = record.routing.partition(".")[0]
        yield {"entity": entity, "key": _key(entity, record.fields), "version": record.line, "data": record.fields}


def _key(entity: str, fields: dict[str, str]) -> str:
    name = {"competency_element": "competency_element_id"}.get(entity, f"{entity}_id")
    return fields[name]


def derive_event(message: dict[str, Any]) -> dict[str, Any] | None:
    """Return the event for a person, assignment or competence record, or None for any other."""
    data = message["data"]
    if message["entity"] in PERSON_ENTITIES:
        return {"person_id": data["person_id"], "key": message["entity"], "version": message["version"], "data": data}
    if message["entity"] == "competency_element":
        return {"person_id": data["person_id"], "key": message["key"], "version": message["version"], "data": data}
    return None
