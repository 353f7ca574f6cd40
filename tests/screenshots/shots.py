"""The manual's screenshots. Each is written to docs/images under its name."""

from typing import Final

from tests.screenshots import steps
from tests.screenshots.camera import Shot

DEMO_SHOTS: Final = (
    Shot("home", "home", bottom="table"),
    Shot("tasks", "tasks?owner=esr", bottom="table"),
    Shot("person", "outcomes", bottom="tbody tr >> nth=3", prepare=steps.open_first_person),
    Shot("starters", "starters", bottom=".app-starter"),
    Shot("wards", "compliance/matrix", bottom="table"),
    Shot("board-pack", "compliance/pack", top=".app-pack", bottom="text=Process limits >> visible=true"),
    Shot("rejected", "completions/refused", bottom="section"),
    Shot("map-competences", "mappings/proposal", bottom="button:has-text('Save to draft')"),
    # These change the trust, so they come last.
    Shot("requirements", "requirements", bottom="table", prepare=steps.preview_new_rule),
    Shot("recall", "recalls", bottom="tbody tr >> nth=1", prepare=steps.open_recall),
    Shot(
        "approvals",
        "approvals/holds/esr-completions",
        top="h1",
        bottom=".app-row >> nth=1",
        prepare=steps.cause_surge,
    ),
)

SAMPLE_SHOTS: Final = (
    Shot("go-live", "go-live", bottom=".nhsuk-task-list__item >> nth=-1", prepare=steps.check_connections),
    Shot("plan", "plan", bottom="section[aria-labelledby=stage-completions]"),
    Shot("matches", "matches", top="h2", bottom=".app-row >> nth=1"),
)
