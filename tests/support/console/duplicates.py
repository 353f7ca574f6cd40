"""Sample responses for the console's duplicates pages."""

from typing import Any

PAGE = "/trusts/991/duplicates"
FIRST_ID, SECOND_ID = "9000001", "9000002"
UNMASKED = {"first_name": "Fern", "last_name": "Placeholder", "birth_date": "1990-02-01", "ni_number": "QQ123456A"}
PEOPLE = [{"person_id": FIRST_ID, "state": "employee"}, {"person_id": SECOND_ID, "state": "applicant"}]
PAIR: dict[str, Any] = {
    "person_id": FIRST_ID, "other_person_id": SECOND_ID, "state": "open", "agree": ["birth_date", "ni_number"],
    "who": "", "why": "", "decided_at": None, "people": PEOPLE,
}  # fmt: skip
DECIDED = PAIR | {"state": "same", "who": "sam", "why": "asked her", "decided_at": "2026-03-03T10:00:00+00:00"}
REVEALED = PAIR | {"people": [PEOPLE[0] | UNMASKED, PEOPLE[1] | UNMASKED | {"last_name": "Different"}]}
RESPONSES: dict[str, Any] = {
    "people/duplicates": [PAIR],
    "people/duplicates?state=same": [DECIDED],
    f"people/duplicates/{FIRST_ID}/{SECOND_ID}": PAIR,
    f"people/duplicates/{FIRST_ID}/{SECOND_ID}?reveal=true": REVEALED,
    f"POST people/duplicates/{FIRST_ID}/{SECOND_ID}": {"state": "same"},
}
