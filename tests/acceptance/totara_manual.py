"""What ``docs/connecting/totara.md`` tells an administrator to do, so that tests follow the manual itself."""

import re
from pathlib import Path

MANUAL = Path(__file__).parents[2] / "docs/connecting/totara.md"


def read_capabilities() -> set[str]:
    """Return the capabilities that the set-up gives the service account."""
    (step,) = re.findall(r"(?ms)^\d\. Give the client a service account.*?(?=^\d\.)", MANUAL.read_text("utf-8"))
    return set(re.findall(r"`(\w+/\w+:\w+)`", step))
