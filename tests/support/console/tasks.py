"""The services' responses for a trust that has four tasks."""

PAGE = "/trusts/991/tasks"
CAUSES = [
    {"what": "cannot-sign-in", "code": "A105", "subject": "9000001", "person_ids": ["9000001"]},
    {"what": "matches", "subject": "9000002", "person_ids": ["9000002"]},
    {
        "what": "outcome-missed",
        "person_ids": ["9000001"],
        "explained_by": "cannot-sign-in",
        "consequence": "starts today, and cannot sign in",
        "due": "2026-03-02",
    },
]
RESPONSES = {
    "outbound/attention/causes": CAUSES,
    "outbound/outcomes": [
        {"outcome": "starters-ready", "verified": True, "held": 41, "missed": 2, "text": "41 of 43 starters are ready"}
    ],
    "POST outbound/labels": {"9000001": {"name": "=<b>Ada", "employee_number": "20000001"}},
    "people/attention": [{"vpd": "991", "what": "restriction", "number": 1}],
    "competency/attention": [{"vpd": "991", "what": "month-in-doubt", "number": 1}],
}
