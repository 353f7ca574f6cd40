"""Domain events: unique names, lossless encoding, and tolerance of added fields."""

import json
from datetime import date, datetime
from typing import Any, Literal, get_args, get_origin

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st

from shared import events
from shared.events import NAMES, TYPES, Cause, Event, Person
from shared.events.omissions import Completeness


def tree(root: type[Event]) -> list[type[Event]]:
    return [root, *(subclass for child in root.__subclasses__() for subclass in tree(child))]


ALL_EVENTS = list(TYPES.items())

FIXED_SAMPLES = {
    Cause: {"stream": "feed", "file": "A.DAT", "file_no": 7},
    Person: {"person_id": "9000001", "state": "employee"},
    date: "2026-03-02",
    float: 2.5,
    dict[str, Completeness]: {"employees": {"file_no": 7, "repeated_file_no": 5}},
    datetime: "2026-03-02T06:00:00Z",
    dict[int, date]: {"7": "2026-03-02"},
}


def strategy(kind: Any) -> st.SearchStrategy[Any]:
    """Return values for a field of an event."""
    scalars = {str: st.text(), int: st.integers(0, 2**53), bool: st.booleans()}
    scalars |= {date: st.dates(), datetime: st.datetimes(), float: st.floats(0, 100)}
    if kind in scalars:
        return scalars[kind]
    if get_origin(kind) is Literal:
        return st.sampled_from(get_args(kind))
    if type(None) in get_args(kind):
        return st.none() | strategy(get_args(kind)[0])
    if get_origin(kind) is tuple:
        return st.lists(strategy(get_args(kind)[0]), max_size=3).map(tuple)
    if get_origin(kind) is dict:
        return st.dictionaries(*map(strategy, get_args(kind)), max_size=3)
    assert issubclass(kind, msgspec.Struct), kind
    return st.builds(kind, **{field.name: strategy(field.type) for field in msgspec.structs.fields(kind)})


def sample_json(kind: type[msgspec.Struct], *, optional: bool) -> dict[str, Any]:
    """Return the JSON of an event with distinct values, with or without the members that have a default."""
    payload: dict[str, Any] = {}
    for number, field in enumerate(msgspec.structs.fields(kind)):
        if field.required or optional:
            payload[field.encode_name] = sample_value(field.type, number)
    return payload


def sample_value(kind: Any, number: int) -> Any:
    if type(None) in get_args(kind):
        kind = get_args(kind)[0]
    if kind in FIXED_SAMPLES:
        return FIXED_SAMPLES[kind]
    if get_origin(kind) is Literal:
        return next(filter(None, get_args(kind)))
    if get_origin(kind) is tuple:
        return [sample_value(get_args(kind)[0], number)]
    if get_origin(kind) is dict and get_args(kind)[0] is int:
        return {str(number): sample_value(get_args(kind)[1], number)}
    if issubclass(kind, msgspec.Struct):
        return sample_json(kind, optional=True)
    return {str: f"text {number}", int: number, bool: True, dict[str, int]: {"key": number}}[kind]


MANDATORY = {
    "ingest.FileReceived": "status",
    "ingest.FileQuarantined": "status",
    "ingest.FileHeld": "status",
    "ingest.FileSplit": "status",
    "ingest.FileCompleted": "status records",
    "people.ApplicantOffered": "person",
    "people.ApplicantWithdrawn": "person",
    "people.EmployeeHired": "person",
    "people.EmployeeChanged": "person",
    "people.EmployeeTerminated": "person",
    "people.EmployeeRehired": "person",
    "people.NonStaffRegistered": "person",
    "people.NonStaffEnded": "person",
    "people.DuplicatePersonSuspected": "person_id other_person_id agree",
    "people.HierarchyChanged": "kind key revision",
    "competency.CompetenceAchieved": "person_id key revision competence_name achieved_on certification",
    "competency.EvidenceRecorded": "person_id key revision competence_name achieved_on",
    "competency.CompetenceWithdrawn": "person_id key revision",
    "competency.CompetenceMirrored": "person_id key revision competence_id completed_on",
    "competency.CertificationCompleted": (
        "person_id key revision certification competence_id competence_name achieved_on"
    ),
    "competency.MappingMissing": "kind name",
    "outbound.AccountProvisioned": "person_id revision account_type",
    "outbound.AccountPromoted": "person_id revision account_type",
    "outbound.AccountSuspended": "person_id revision",
    "outbound.AccountReactivated": "person_id revision",
    "outbound.PersonMatchNeeded": "person_id revision reason candidates",
    "outbound.PersonLinked": "person_id revision decided_by",
    "outbound.SuspensionsHeld": "suspensions accounts",
    "outbound.CertificationDelivered": "person_id key revision as",
    "outbound.DeliveryFailed": "subject code",
    "outbound.CompletionSent": "reference person_id key competence_id achieved_on sent_file position",
    "confirmations.CompletionConfirmed": "reference person_id key",
    "confirmations.CompletionRejected": "reference person_id key",
}
"""Fields that the first release required, besides ``vpd`` and ``cause``. Old replicas may send no others."""


@pytest.mark.parametrize("name", sorted(MANDATORY))
def test_no_field_is_required_that_an_older_release_omitted(name: str) -> None:
    required = {field.encode_name for field in msgspec.structs.fields(TYPES[name]) if field.required}
    assert required <= {"vpd", "cause", *MANDATORY[name].split()}


def test_every_concrete_event_has_a_name() -> None:
    unnamed = {kind for kind in tree(Event) if kind not in NAMES}
    assert all(kind.__subclasses__() for kind in unnamed), unnamed
    assert {kind.__name__ for kind in unnamed} == {
        "Event",
        "PersonEvent",
        "AchievementEvent",
        "CompletionAnswer",
        "FileEvent",
        "OmissionEvent",
    }


def test_names_are_unique_and_say_service_and_event() -> None:
    assert len(NAMES) == len(TYPES) == sum(len(published) for published in events.catalogue._EVENTS_BY_SERVICE.values())
    assert {name.partition(".")[2] for name in TYPES} == {kind.__name__ for kind in NAMES}
    assert {name.partition(".")[0] for name in TYPES} == {
        "ingest",
        "people",
        "competency",
        "outbound",
        "confirmations",
        "console",
    }


@pytest.mark.parametrize(("name", "kind"), ALL_EVENTS)
def test_a_whole_event_is_read_and_written_unchanged(name: str, kind: type[Event]) -> None:
    payload = sample_json(kind, optional=True)
    decoded = events.decode(name, json.dumps(payload).encode())
    assert type(decoded) is kind
    assert json.loads(events.encode(decoded)) == payload


@pytest.mark.parametrize(("name", "kind"), ALL_EVENTS)
def test_fields_of_a_newer_release_are_ignored(name: str, kind: type[Event]) -> None:
    payload = sample_json(kind, optional=True)
    newer = payload | {"added_later": {"any": ["thing"]}, "cause": {**payload["cause"], "added_later": 1}}
    assert events.decode(name, json.dumps(newer).encode()) == events.decode(name, json.dumps(payload).encode())


@pytest.mark.parametrize(("name", "kind"), ALL_EVENTS)
def test_members_that_an_older_release_left_out_have_defaults(name: str, kind: type[Event]) -> None:
    decoded = events.decode(name, json.dumps(sample_json(kind, optional=False)).encode())
    for field in msgspec.structs.fields(kind):
        if not field.required:
            default = field.default_factory() if field.default is msgspec.NODEFAULT else field.default
            assert getattr(decoded, field.name) == default


@pytest.mark.parametrize(("name", "kind"), ALL_EVENTS)
def test_an_event_without_trust_or_cause_is_refused(name: str, kind: type[Event]) -> None:
    for member in ("vpd", "cause"):
        payload = sample_json(kind, optional=True)
        del payload[member]
        with pytest.raises(msgspec.ValidationError, match=member):
            events.decode(name, json.dumps(payload).encode())


@given(st.data())
def test_any_event_round_trips(data: st.DataObject) -> None:
    name, kind = data.draw(st.sampled_from(ALL_EVENTS))
    event = data.draw(strategy(kind))
    assert events.decode(name, events.encode(event)) == event


def test_unknown_event_and_invalid_event_raise_different_errors() -> None:
    with pytest.raises(KeyError):
        events.decode("people.EmployeePromoted", b"{}")
    with pytest.raises(msgspec.ValidationError):
        events.decode("people.EmployeeHired", b"{}")


def test_a_state_unknown_to_this_release_is_refused() -> None:
    payload = sample_json(events.EmployeeHired, optional=True)
    payload["person"]["state"] = "ghost"
    with pytest.raises(msgspec.ValidationError):
        events.decode("people.EmployeeHired", json.dumps(payload).encode())


def test_empty_person_fields_are_not_encoded() -> None:
    event = events.EmployeeHired(
        vpd="999", cause=Cause("feed", "A.DAT", 7), person=Person(person_id="1", state="employee")
    )
    assert json.loads(events.encode(event))["person"] == {"person_id": "1", "state": "employee"}
