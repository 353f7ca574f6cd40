"""What the first three nights of the story leave in a trust on the example of docs/reference/profiles.md."""

from pathlib import Path

from tests.dialects import story

VPD = "901"
SETTINGS = {"profile": str(Path(__file__).parents[2] / "docs/examples/example-esr.yaml")}
NIGHTS = story.DAYS[:3]
MORNING_AFTER = story.DAYS[3]

IN_ESR = [
    "Fern BLS 2026-02-20 2027-02-20",
    "Fern FIRE 2024-04-10 2026-04-10",
    "Fern FIRE 2026-03-02 2028-03-02",
    "Fern SGA1 2026-02-27 2028-12-31",
    "Rowan FIRE 2026-03-02 2028-03-02",
    "Rowan SGA1 2024-06-11 2027-06-11",
    "Zoë BLS 2025-09-01 2026-09-01",
]
WRITTEN_TO_LMS = {
    "Ash Dummett person5@trust.example suspended",
    "Fern FIRE 2024-04-10 2026-04-10 history",
    "Fern Sampleton person1@trust.example PERM",
    "Orla O'Specimen person4@trust.example PERM",
    "Rowan Mockford person2@trust.example PERM",
    "Rowan SGA1 2024-06-11 2027-06-11 current",
    "Zoë BLS 2025-09-01 2026-09-01 current",
    "Zoë Placeholder person3@trust.example suspended",
}
FINAL_COUNTS = {"confirmed": 3, "rejected": 1, "worklist": 1}


def assert_story_has_arrived(trust, worklist):
    assert trust.describe_esr() == IN_ESR
    assert set(trust.describe_lms()) >= WRITTEN_TO_LMS
    assert [(entry["action"], entry["person_id"]) for entry in worklist] == [("delete", "9000002")]
