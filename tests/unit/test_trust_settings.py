"""A trust that is built without ``tests/support/trust_settings.py`` silently has the oldest defaults."""

import re
from pathlib import Path

TESTS = Path(__file__).parents[1]
DIRECT_USE = re.compile(
    r"\bTrustConfig\("
    r"|\b(Trust|Bridge)Config\.model_(validate|construct)"
    r"|\bBridgeConfig\((\*\*|trusts=[(\[]\{)"  # it may be given trusts that are already built
)
EXCEPTIONS = (
    "support/trust_settings.py",
    "unit/shared/config/",  # the tests of parsing
    "unit/test_manual.py",  # the manual's examples must be valid as they are printed
)


def test_trusts_are_built_with_the_newest_defaults():
    direct_uses = []
    for path in TESTS.rglob("*.py"):
        name = path.relative_to(TESTS).as_posix()
        if not name.startswith(EXCEPTIONS) and DIRECT_USE.search(path.read_text("utf-8")):
            direct_uses.append(name)
    assert direct_uses == [], "use build_trust_config or build_bridge_config"
