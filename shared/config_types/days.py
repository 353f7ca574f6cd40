"""A date setting that also accepts the British format."""

import re
from datetime import date
from typing import Annotated, Any, Final

from pydantic import BeforeValidator

_DAY_FIRST: Final = re.compile(r"\s*([0-9]{1,2})([/.-])([0-9]{1,2})\2([0-9]{4})\s*")


def _british(said: Any) -> Any:  # noqa: ANN401 - whatever is written; the schema refuses what is no day
    """Read 02/03/2026 as the second of March."""
    found = _DAY_FIRST.fullmatch(said) if isinstance(said, str) else None
    return date(int(found[4]), int(found[3]), int(found[1])) if found else said


Day = Annotated[date, BeforeValidator(_british)]
"""A day as 2026-03-31 or 31/03/2026."""
