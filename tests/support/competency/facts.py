"""Facts and mappings for competency's rules."""

from collections.abc import Mapping
from datetime import date

from services.competency.training.derivation.decision_events import publish_decision
from services.competency.training.translation.domain import Catalogue, Decision, Definition, decide
from shared import config, events
from shared.db.unit_of_work import UnitOfWork
from shared.events import Cause
from shared.facts import Fact, Version

FIRE, FIRE_NAME = "5001", "NHS|CSTF|Fire Safety - 1 Year|"
MOVING, MOVING_NAME = "5002", "NHS|CSTF|Moving and Handling - Level 1|"
DAY = date(2026, 3, 3)
Identity = tuple[str, str]


def definition(key: str, name: str, start: date = date(2020, 1, 1)) -> Definition:
    return Definition(competence_id=key, competence_name=name, date_from=start)


KNOWN = {FIRE: definition(FIRE, FIRE_NAME), MOVING: definition(MOVING, MOVING_NAME)}


def mapped(certification: str, *, name: str = "", key: str = "") -> config.Mapping:
    return config.Mapping(competence=name, competence_id=key, certification=certification)


def catalogue(*mappings: config.Mapping, known: Mapping[str, Definition] = KNOWN) -> Catalogue:
    return Catalogue(known, mappings)


MAPPED = catalogue(mapped("FIRE", name=FIRE_NAME))


def element(key: str = "12000001", name: str = FIRE_NAME, day: date = DAY, *, line: int = 1, **overrides: str) -> Fact:
    data = {
        "competency_element_id": key,
        "competency_type": "PERSONAL",
        "competency_status": "ACHIEVED",
        "competency_name": name,
        "person_id": "9000001",
        "date_from": day.isoformat(),
    } | overrides
    data = {name: value for name, value in data.items() if value}
    return Fact("999", "competency_element", key, "", "9000001", Version("A.DAT", 1, line), data)


def completion(
    certification: str = "FIRE", at: str = "2026-03-03T10:00:00", *, line: int = 1, **overrides: str
) -> Fact:
    data = {
        "reference": f"r{line}",
        "user_idnumber": "999-9000001",
        "certification_idnumber": certification,
        "completed_at": at,
    } | overrides
    key = f"999-9000001|{certification}|{at}"
    return Fact("999", "completion", key, "", "9000001", Version("C.csv", 7, line), data)


def decide_facts(
    *facts: Fact,
    known: bool = True,
    mapping_catalogue: Catalogue = MAPPED,
    before: Mapping[Identity, Decision] | None = None,
) -> dict[Identity, Decision]:
    return decide(known, facts, mapping_catalogue, before or {})


def only(decisions: Mapping[Identity, Decision]) -> Decision:
    assert len(decisions) == 1, decisions
    return next(iter(decisions.values()))


def verdicts(decisions: Mapping[Identity, Decision]) -> dict[str, str]:
    return {source: decision.verdict for (source, _), decision in decisions.items()}


CAUSE = Cause("feed", "A.DAT", 1)


def published_events(
    decision: Decision | None, before: Decision | None = None, revision: int = 1
) -> list[events.Event]:
    """Return the events published for a decision."""
    uow = UnitOfWork(None, 0)  # type: ignore[arg-type] # nothing is written here
    publish_decision(uow, ("999", "9000001"), decision, before, revision, CAUSE)
    return [events.decode(message.type, message.body) for message in uow.messages]
