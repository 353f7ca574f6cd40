"""The services' responses for a trust that has four tasks."""

PAGE = "/trusts/991/tasks"
CAUSES = [
    {"what": "cannot-sign-in", "code": "A105", "subject": "9000001", "person_ids": ["9000001"]},
    {"what": "matches", "subject": "9000002", "person_ids": ["9000002"]},
    {
        "what": "outcome-missed",
        "code": "starters-ready",
        "person_ids": ["9000001"],
        "explained_by": "cannot-sign-in",
        "consequence": "starts today, and cannot sign in",
        "due": "2026-03-02",
    },
]
WEEKS = [
    {"day": day, "held": 40, "missed": missed}
    for day, missed in (("2026-01-25", 0), ("2026-02-01", 1240), ("2026-02-22", 310), ("2026-03-02", 2))
]
OUTCOMES = [
    {"outcome": "starters-ready", "verified": True, "held": 41, "missed": 2, "text": "41 of 43 starters are ready"},
    {"outcome": "leavers-closed", "verified": False, "text": "Leavers: not verified since 1 March"},
]
RESPONSES = {
    "outbound/attention/causes": CAUSES,
    "outbound/outcomes": [figures | {"weeks": WEEKS} for figures in OUTCOMES],
    "competency/mappings/certifications": [{"idnumber": "FIRE-2Y", "name": "Fire safety"}],
    "competency/mappings/definitions": [],
    "POST outbound/labels": {"9000001": {"name": "=<b>Ada", "employee_number": "20000001"}},
    "people/attention": [{"vpd": "991", "what": "restriction", "number": 1}],
    "competency/attention": [{"vpd": "991", "what": "month-in-doubt", "number": 1}],
}
