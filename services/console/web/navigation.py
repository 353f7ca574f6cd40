"""The menu: which pages each role has in the header, and where each role starts. No I/O."""

from dataclasses import dataclass
from typing import Final
from urllib.parse import urlsplit

from starlette.routing import compile_path

from services.console.web.access.rights import PAGES, Caller, OpenAccess
from shared.config import TrustConfig
from shared.config.console import RoleName

MAX_MAIN_ENTRIES: Final = 7
"""The limit for a user with several roles. The rest are under *Other pages*."""


@dataclass(frozen=True, slots=True)
class MenuEntry:
    """A page of a trust. It is offered only to users who have the right that ``PAGES`` gives it."""

    page: str
    label: str
    description: str
    main_for: tuple[RoleName, ...] = ()
    """The roles that have it in the header. Others find it under *Other pages*."""


# A user starts on the first entry of their header, so the order matters.
MENU: Final = (
    MenuEntry("tonight", "Last night", "What arrived, and what needs attention.", ("operator", "viewer", "approver")),
    MenuEntry(
        "people",
        "Find a person",
        "A person's account and training.",
        ("help desk", "manager", "learning manager", "operator"),
    ),
    MenuEntry("plan", "Plan", "What going live would change.", ("operator", "viewer", "approver", "learning manager")),
    MenuEntry(
        "dead-letters", "Failed records", "Records that could not be applied.", ("operator", "viewer", "approver")
    ),
    MenuEntry(
        "starters",
        "Starters",
        "Who starts soon, and the training they bring and need.",
        ("learning manager", "manager", "viewer"),
    ),
    MenuEntry(
        "compliance",
        "Compliance",
        "Who is up to date, by subject and organisation.",
        ("learning manager", "manager", "viewer"),
    ),
    MenuEntry("guards", "Approvals", "Changes and files that are on hold.", ("operator",)),
    MenuEntry("completions", "Completions", "Training sent to ESR, and what ESR did with it.", ("operator",)),
    MenuEntry("requirements", "Requirements", "Who needs which training.", ("learning manager", "approver")),
    MenuEntry(
        "mappings", "Mappings", "Which ESR competence is which LMS certification.", ("learning manager", "approver")
    ),
    MenuEntry("matches", "Accounts", "People whose LMS account needs a decision.", ("operator", "learning manager")),
    MenuEntry("files", "Files", "Every file received from ESR and the LMS.", ("viewer",)),
    MenuEntry("reconciliation", "Reconciliation", "Differences between the bridge and the LMS."),
    MenuEntry("duplicates", "Duplicates", "ESR records that may be the same person."),
    MenuEntry("person", "Subject access", "Everything that is stored about one person."),
    MenuEntry("audit", "Audit", "Who did what, and when.", ("auditor",)),
    MenuEntry("settings", "Settings", "The trust's settings.", ("auditor",)),
)
OTHER_PAGES: Final = MenuEntry("menu", "Other pages", "")

_GET_ROUTES: Final = [(compile_path(path)[0], right) for (method, path), right in PAGES.items() if method == "GET"]


def may_open(caller: Caller, url: str) -> bool:
    """Whether the caller has the right to open a URL of the console."""
    path = urlsplit(url).path
    for pattern, right in _GET_ROUTES:
        if match := pattern.match(path):
            return isinstance(right, OpenAccess) or caller.may(match["vpd"], right)
    return False


def list_entries(caller: Caller, trust: TrustConfig) -> list[MenuEntry]:
    """Return every entry that the caller may open at a trust."""
    return [
        entry
        for entry in MENU
        if (entry.page != "plan" or trust.is_planning) and may_open(caller, f"/trusts/{trust.vpd}/{entry.page}")
    ]


def list_main_entries(caller: Caller, trust: TrustConfig) -> list[MenuEntry]:
    """Return the entries of the caller's header."""
    entries = list_entries(caller, trust)
    if not may_open(caller, f"/trusts/{trust.vpd}/{OTHER_PAGES.page}"):
        return entries
    main = [entry for entry in entries if caller.roles[trust.vpd].intersection(entry.main_for)]
    return [*main[:MAX_MAIN_ENTRIES], OTHER_PAGES]


def find_start_page(caller: Caller, trust: TrustConfig) -> str:
    """Return the URL at which the caller starts at a trust; empty if they may open nothing there."""
    entries = list_main_entries(caller, trust)
    return f"/trusts/{trust.vpd}/{entries[0].page}" if entries else ""
