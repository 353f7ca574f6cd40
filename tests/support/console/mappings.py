"""Sample responses for the console's mappings pages."""

from typing import Any

from tests.service.console.web.rig import ConsoleRig
from tests.support.console.completions import get_page

MAPPINGS_PAGE = "/trusts/991/mappings"
DRAFT = f"{MAPPINGS_PAGE}/draft"
LINE = f"{DRAFT}/lines/1"
FIRE = {"competence": "NHS|CSTF|Fire Safety - 2 Years|", "certification": "FIRE"}
SGA = {"competence_id": "3100002", "certification": "SGA1", "direction": "to-lms"}
ACTIVE = {"mappings": [FIRE], "for_esr": ["3100900"]}
CONTENT = {"mappings": [FIRE, SGA], "for_esr": ["3100900"]}
CHECKSUM = "c1" * 8
DRAFT_VERSION = {
    "version": 4,
    "who": "sam",
    "why": "safeguarding",
    "at": "2026-03-03T10:00:00+00:00",
    "content": CONTENT,
}
OVERVIEW = {"version": 3, "in_force": ACTIVE, "draft": DRAFT_VERSION, "checksum": CHECKSUM}
FINDING = {"code": "ME02", "level": "error", "mappings": [2], "sentence": "Mapped twice. Remove one."}
CHANGE = {
    "direction": "to-lms", "competence_id": "3100002", "competence": "Safeguarding", "certification": "SGA1",
    "gain": {"people": 1214, "person_ids": ["9000001", "9000002"]}, "lose": {"people": 0, "person_ids": []},
}  # fmt: skip
NO_CHANGE = {"gain": 0, "lose": 0}
SAFE2 = {
    "competence_id": "3100003", "competence": "Safeguarding 2", "subject": "Safeguarding adults, level 2",
    "period": "3 years", "people": 87, "direction": "both", "certification": "SGA2", "sure": True,
    "reason": "The same subject, level and period", "others": [], "ended": False,
}  # fmt: skip
CONFLICT = SAFE2 | {
    "competence_id": "3100004", "competence": "Conflict", "subject": "Conflict resolution", "people": 0,
    "certification": "", "sure": False, "reason": "2 certifications fit: choose one", "others": ["CR1", "CR2"],
}  # fmt: skip
MAPPINGS: dict[str, Any] = {
    "competency/mappings": OVERVIEW,
    "competency/mappings/missing": [
        {"kind": "competence", "name": "Safeguarding", "competence_id": "3100002", "records": 1214, "people": 1200},
        {"kind": "certification", "name": "MOVE1", "competence_id": "", "records": 3, "people": 3},
    ],
    "competency/mappings/history": [
        {"at": "2026-03-03T10:00:00+00:00", "action": "draft", "version": 4, "who": "sam", "why": "safeguarding"},
        {"at": "2026-03-02T10:00:00+00:00", "action": "apply", "version": 2, "who": "bridge.yaml", "why": "a copy"},
    ],
    "competency/mappings/check": {"version": 4, "errors": 1, "findings": [FINDING]},
    "competency/mappings/preview": {
        "version": 4, "in_place_of": 3, "checksum": CHECKSUM, "people_looked_at": 1214, "changes": [CHANGE],
        "people": {"to-lms": {"gain": 1214, "lose": 0}, "to-esr": NO_CHANGE, "evidence": {"gain": 0, "lose": 1214}},
    },
    "competency/mappings/definitions": [
        {"competence_id": "3100001", "competence": "NHS|CSTF|Fire Safety - 2 Years|"},
        {"competence_id": "3100002", "competence": "Safeguarding"},
        {"competence_id": "3100003", "competence": "Safeguarding 2"},
        {"competence_id": "3100004", "competence": "Conflict"},
    ],
    "competency/mappings/proposal": {
        "version": 4, "listed": True,
        "certifications": [
            {"idnumber": "FIRE", "name": "Fire safety", "period": "2 year"},
            {"idnumber": "SGA1", "name": "Safeguarding adults, level 1", "period": "3 year"},
            {"idnumber": "SGA2", "name": "Safeguarding adults, level 2", "period": "3 year"},
            {"idnumber": "CR1", "name": "Conflict resolution", "period": ""},
            {"idnumber": "CR2", "name": "Conflict resolution", "period": ""},
        ],
        "competences": [SAFE2, CONFLICT],
    },
    f"competency/mappings/bases/{CHECKSUM}": CONTENT,
    "competency/mappings/versions/3": ACTIVE,
    "competency/mappings/versions/9": "there is no version 9",
    "POST competency/mappings/draft": {"version": 4, "mappings": 2, "edits": 1},
    "POST competency/mappings/apply": {"version": 4, "from": "2026-03-04", "people": 1214},
    "POST competency/mappings/discard": {"discarded": 4},
    "POST competency/mappings/undo": {"undone": 3, "version": 2, "people": 0},
}  # fmt: skip
FORM = {
    "competence_id": "3100003", "competence": "", "certification": "SGA2", "direction": "both", "from": "", "until": "",
    "expiry": "lms", "period": "",
}  # fmt: skip


def posted_draft(site: ConsoleRig) -> Any:
    path, payload = site.posted[-1]
    assert (path, payload["who"]) == ("competency/mappings/draft", "person-1")
    return payload["content"]


async def seen_hash(site: ConsoleRig, page: str) -> str:
    return (await get_page(site, page)).partition('name="seen" value="')[2].partition('"')[0]
