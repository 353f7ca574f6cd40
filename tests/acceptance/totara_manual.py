"""What ``docs/connecting/totara.md`` tells an administrator to do, so that tests follow the manual itself."""

import re
from pathlib import Path

MANUAL = Path(__file__).parents[2] / "docs/connecting/totara.md"
REFERENCE = MANUAL.parents[1] / "reference/lms-totara.md"

API_USER = {
    "auth/approved:approve", "moodle/course:useremail", "moodle/site:viewfullnames", "moodle/user:create",
    "moodle/user:delete", "moodle/user:editprofile", "moodle/user:managelogin", "moodle/user:update",
    "moodle/user:viewalldetails", "moodle/user:viewdetails", "moodle/user:viewhiddendetails",
    "totara/api:viewdocumentation", "totara/core:delegateusersmanager", "totara/hierarchy:assignuserposition",
    "totara/job:managejobs", "totara/tenant:usercreate",
}  # fmt: skip
"""What the role *API User* allows on a new Totara 17.3."""


def _find_capabilities(page: Path, pattern: str) -> set[str]:
    (passage,) = re.findall(pattern, page.read_text("utf-8"))
    return set(re.findall(r"`(\w+/\w+:\w+)`", passage))


def read_added_capabilities() -> set[str]:
    """Return the capabilities that the set-up gives the service account besides those of *API User*."""
    return _find_capabilities(MANUAL, r"(?ms)^## Set up.*?(?=^## )")


def read_capabilities() -> set[str]:
    """Return the capabilities of a role that is made only for the bridge."""
    return read_added_capabilities() | _find_capabilities(REFERENCE, r"(?m)^\| You want a narrower role.*")
