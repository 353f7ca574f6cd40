"""A date setting that also accepts the British format."""

import re
from datetime import date
from typing import Annotated, Any, Final

from pydantic import BeforeValidator

_DAY_FIRST: Final = re.compile(r"\s*([0-9]{1,2})([/.-])([0-9]{1,2})\2([0-9]{4})\s*")


def _parse_day_first(value: Any) -> Any:  # noqa: ANN401 - raw input, validated afterwards by pydantic
    """Parse a day-first date, such as 02/03/2026 for 2 March. Other values are left for pydantic to validate."""
    match = _DAY_FIRST.fullmatch(value) if isinstance(value, str) else None
    return date(int(match[4]), int(match[3]), int(match[1])) if match else value


Day = Annotated[date, BeforeValidator(_parse_day_first)]
"""A date written as 2026-03-31 or 31/03/2026."""
