"""A trust that is built without ``tests/support/trust_settings.py`` silently has the oldest defaults."""

import re
from pathlib import Path

TESTS = Path(__file__).parents[1]
DIRECT_USE = re.compile(
    r"\bTrustConfig\("
    r"|\b(Trust|Bridge)Config\.model_(validate|construct)"
    r"|\bBridgeConfig\(\s*(\*\*|trusts=[(\[]\s*\{)"  # it may be given trusts that are already built
    r"|trusts:(\\n|[\s\[{-])+vpd"  # a bridge.yaml that is written by hand
)
EXCEPTIONS = (
    "support/trust_settings.py",
    # The subject of these is how settings are read or checked.
    "unit/shared/config/",
    "unit/shared/esr/test_extension.py",
    "unit/shared/formats/parsing/test_secrets.py",
    "unit/shared/formats/test_framework.py",
    "unit/shared/lms/files/test_profile.py",
    "unit/shared/settings/test_revocation.py",
    "unit/esrbridge/test_init_host.py",
    "unit/esrbridge/test_profile_check.py",
    "service/test_service_start.py",
    "e2e/commands/test_check.py",
    "e2e/commands/test_command_line.py",
    "unit/test_manual.py",  # the manual's examples must be valid as they are printed
)


def test_trusts_are_built_with_the_newest_defaults():
    direct_uses = []
    for path in TESTS.rglob("*.py"):
        name = path.relative_to(TESTS).as_posix()
        if not name.startswith(EXCEPTIONS) and DIRECT_USE.search(path.read_text("utf-8")):
            direct_uses.append(name)
    assert direct_uses == [], (
        "their trusts get the oldest defaults: use build_trust_config, build_bridge_config or format_settings "
        "of tests/support/trust_settings.py"
    )
