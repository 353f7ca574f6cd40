"""A completion as a sender posts it."""

from typing import Any


def item(vpd: str, number: int, **overrides: object) -> dict[str, Any]:
    return {
        "reference": f"r{number}",
        "user_idnumber": f"{vpd}-{9000000 + number}",
        "certification_idnumber": "FIRE",
        "completed_at": "2026-03-03T14:22:10+00:00",
        "expires_on": "2028-03-03",
        **overrides,
    }
