"""No response that a role without a right to people can get has an unmarked field that says who someone is."""

import re
from typing import Annotated, get_args

import pytest
from pydantic import BaseModel, Field

from services.console.web.access.rights import ROLES, create_caller
from shared.catalogue import list_operations
from shared.config.console import TokenGrant
from shared.contracts.base import ResponseModel
from shared.contracts.lms.effects import Effect, Effects, FoundEffects
from shared.contracts.personal import PERSONAL, Personal, is_withheld, use_counts_only, withhold_people
from shared.contracts.rights import Right

COUNTING_RIGHTS = ROLES["viewer"] | ROLES["approver"] | ROLES["auditor"]
IDENTIFYING = re.compile(
    r"person|employee_number|assignment_number|applicant|idnumber|user_?name|lms_(user_)?id|email|manager"
    r"|^(ward|position|post|absent|about|first_name|last_name|same_as)$"
)
NOT_ABOUT_A_PERSON = {
    "Certification.idnumber",
    "AuditTrailEntry.about",  # a keyed hash, or the ID of something else
}


def list_unmarked_fields(kind, seen=()):
    if not (isinstance(kind, type) and issubclass(kind, BaseModel)):
        return {name for argument in get_args(kind) for name in list_unmarked_fields(argument, seen)}
    found = set()
    for name, field in kind.model_fields.items() if kind not in seen else ():
        marks = [mark for mark in field.metadata if isinstance(mark, Personal)]
        assert not (marks and field.is_required()), f"{kind.__name__}.{name} needs a default"
        if PERSONAL in marks:
            continue
        if IDENTIFYING.search(name) and field.annotation is not int:
            found.add(f"{kind.__name__}.{name}")
        found |= list_unmarked_fields(field.annotation, (*seen, kind))
    return found


def test_every_field_about_a_person_is_marked_or_needs_a_right_to_people():
    unmarked = {
        (operation.path, name)
        for operation in list_operations()
        if operation.right in COUNTING_RIGHTS
        for name in list_unmarked_fields(operation.response) - NOT_ABOUT_A_PERSON
    }
    assert not unmarked


class Group(ResponseModel):
    people: int
    person_ids: Annotated[list[str], PERSONAL] = Field(default_factory=list)
    notes: Annotated[list[str], Personal(only_with="people")] = Field(default_factory=list)


class Report(ResponseModel):
    groups: dict[str, list[Group]]


REPORT = Report(groups={"a": [Group(people=1, person_ids=["7"], notes=["hers"]), Group(people=0, notes=["a course"])]})


def test_personal_fields_are_omitted_at_any_depth_and_never_look_empty():
    with use_counts_only(True):
        shown = withhold_people(REPORT)
    assert shown.to_json() == {"groups": {"a": [{"people": 1}, {"people": 0, "notes": ["a course"]}]}}
    assert is_withheld(shown.groups["a"][0], "person_ids")
    assert withhold_people(REPORT).groups["a"][0].person_ids == ["7"]


@pytest.mark.parametrize(
    ("roles", "right", "sees_people"),
    [
        *((["viewer", "approver", "auditor"], right, False) for right in sorted(COUNTING_RIGHTS, key=str)),
        (["operator"], Right.SEE, True),
        (["learning manager"], Right.REPORTS, True),
        (["help desk"], Right.TRAINING, True),
        (["help desk", "viewer"], Right.SEE, False),
        (["manager"], Right.REPORTS, True),
        (["manager", "viewer"], Right.REPORTS, False),
        (["manager", "viewer"], Right.SEE, False),
        (["manager", "viewer"], Right.NAMED_LISTS, True),
    ],
)
def test_who_gets_the_people_behind_a_count(roles, right, sees_people):
    grants = [TokenGrant(trust="991", roles=(role,), organisations=("1",) * (role == "manager")) for role in roles]
    assert create_caller("a", "A", grants, ["991"]).sees_people("991", right) is sees_people


def test_a_preview_for_a_role_without_people_can_still_count_its_effects():
    found = FoundEffects(effects=[Effect("to-lms", "gain", "7")])
    with use_counts_only(True):
        effects = withhold_people(found).effects
        shown = withhold_people(Effects.count(effects, 5))
    assert shown.to_json()["changes"][0]["gain"] == {"people": 1}
