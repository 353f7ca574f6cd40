"""The state of each go-live task."""

import pytest

from services.console.web.pages.go_live.tasks import Progress, list_tasks, list_unwritten
from shared.contracts.lms.plan import STAGE_LABELS, PlanStatus
from tests.support.responses import build_model

PLAN = {"plan": {"number": 1, "state": "ready"}}
APPROVED = {"state": "approved", "organisations": None}


def build_status(*stages, **values):
    padded = [*stages, {}, {}, {}]
    return build_model(
        PlanStatus,
        values | {"stages": [{"stage": name} | stage for name, stage in zip(STAGE_LABELS, padded, strict=False)]},
    )


def list_states(status, **changes):
    values = {
        "have_connections_passed": True,
        "people": 9,
        "unapplied_files": 0,
        "mappings": 2,
        "has_mapping_draft": False,
        "are_requirements_assumed": True,
        "has_requirements_draft": False,
    }
    groups = list_tasks(Progress(status, **values | changes))
    return {task.title: task.state for tasks in groups.values() for task in tasks}


def test_a_new_trust_can_only_prepare():
    states = list_states(build_status(), have_connections_passed=None, people=0, mappings=0)
    assert list(states.values()) == ["Not started"] * 4 + ["Cannot start yet"] * 6


def test_mappings_need_attention_if_the_first_file_shows_errors():
    assert list_states(build_status(), mapping_errors=1)["Map competences to certifications"] == "Needs attention"


@pytest.mark.parametrize(
    ("status", "changes", "title", "state"),
    [
        (build_status(), {"have_connections_passed": False}, "Test the connections", "Needs attention"),
        (build_status(), {"unapplied_files": 1}, "Load a full file from ESR", "Needs attention"),
        (build_status(), {"has_mapping_draft": True}, "Map competences to certifications", "In progress"),
        (build_status(), {"has_requirements_draft": True}, "Choose where requirements come from", "In progress"),
        (build_status(), {"are_requirements_assumed": False}, "Choose where requirements come from", "Completed"),
        (build_status(request={"error": "LMS_UNAVAILABLE"}), {}, "Make and review a plan", "Needs attention"),
        (build_status(**PLAN, questions=2), {}, "Answer the questions about accounts", "Not started"),
        (build_status(**PLAN), {}, "Apply the training stage", "Cannot start yet"),
        (build_status(APPROVED | {"organisations": ["1"]}, **PLAN), {}, "Apply the accounts stage", "In progress"),
        (build_status(APPROVED | {"organisations": ["1"]}, **PLAN), {}, "Apply the training stage", "Not started"),
        (build_status(APPROVED | {"refused": 3}, **PLAN), {}, "Apply the accounts stage", "Needs attention"),
        (build_status(APPROVED, APPROVED, **PLAN), {}, "Go live", "Cannot start yet"),
    ],
)
def test_a_task_is_not_completed_before_its_time(status, changes, title, state):
    assert list_states(status, **changes)[title] == state


def test_what_is_left_of_each_stage_is_listed_before_going_live():
    status = build_status(APPROVED | {"remaining": 1200, "refused": 3}, APPROVED, APPROVED | {"remaining": 5})
    assert list_unwritten(status) == [
        "Accounts: 1,200 waiting to be written. 3 refused.",
        "Completions to ESR: 5 to be sent at the next cut-off.",
    ]
