"""The menu: which pages each role has in the header, and where each role starts. No I/O."""

from dataclasses import dataclass
from typing import Final, Protocol

from services.console.web.access.rights import Caller
from shared.config import TrustConfig
from shared.config.console import RoleName

MAX_MAIN_ENTRIES: Final = 7
"""The limit for a user with several roles. The rest are under *Other pages*."""


@dataclass(frozen=True, slots=True)
class MenuEntry:
    """A page of a trust. It is offered only to users who have its right."""

    page: str
    label: str
    description: str
    main_for: tuple[RoleName, ...] = ()
    """The roles that have it in the header. Others find it under *Other pages*."""


# A user starts on the first entry of their header, so the order matters.
MENU: Final = (
    MenuEntry("tonight", "Last night", "What arrived, and what needs attention.", ("operator", "viewer", "approver")),
    MenuEntry("home", "Home", "The outcomes, and the learning team's tasks.", ("learning manager",)),
    MenuEntry(
        "people",
        "Find a person",
        "A person's account and training.",
        ("help desk", "manager", "learning manager", "operator"),
    ),
    MenuEntry(
        "go-live",
        "Go live",
        "The tasks from the first file to live.",
        ("operator", "viewer", "approver", "learning manager"),
    ),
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
    MenuEntry("tasks", "Tasks", "What someone must decide or correct.", ("operator", "approver")),
    MenuEntry("approvals", "Approvals", "What waits for a yes or a no, and coming suspensions.", ("approver",)),
    MenuEntry("completions", "Completions", "Training sent to ESR, and what ESR did with it.", ("operator",)),
    MenuEntry("requirements", "Requirements", "Who needs which training.", ("learning manager", "approver")),
    MenuEntry(
        "mappings", "Mappings", "Which ESR competence is which LMS certification.", ("learning manager", "approver")
    ),
    MenuEntry("matches", "Accounts", "People whose LMS account needs a decision.", ("operator", "learning manager")),
    MenuEntry("files", "Files", "Every file received from ESR and the LMS.", ("viewer",)),
    MenuEntry("staff-list", "Staff list", "Wards and managers, if ESR's feed lacks them."),
    MenuEntry("outcomes", "Outcomes", "People whose account or training is not as it should be."),
    MenuEntry("reconciliation", "Reconciliation", "Differences between the bridge and the LMS."),
    MenuEntry("worklist", "ESR worklist", "Changes that only ESR's administrator can make."),
    MenuEntry("recalls", "Recalls", "Take false training back from ESR and the LMS."),
    MenuEntry("duplicates", "Duplicates", "ESR records that may be the same person."),
    MenuEntry("person", "Subject access", "Everything that is stored about one person."),
    MenuEntry("erasure", "Erase a person", "Erase someone who has left, or readmit them."),
    MenuEntry("retention", "How long leavers are kept", "See or choose when the bridge erases leavers."),
    MenuEntry("audit", "Audit", "Who did what, and when.", ("auditor",)),
    MenuEntry("settings", "Settings", "The trust's settings.", ("auditor",)),
)
OTHER_PAGES: Final = MenuEntry("menu", "Other pages", "")


class Visitor(Protocol):
    """A signed-in user's request."""

    @property
    def caller(self) -> Caller:
        """The user."""

    def may_open(self, url: str) -> bool:
        """Whether the user has the right to open a URL of the console."""


def list_entries(visitor: Visitor, trust: TrustConfig) -> list[MenuEntry]:
    """Return every entry that the user may open at a trust."""
    return [entry for entry in MENU if visitor.may_open(f"/trusts/{trust.vpd}/{entry.page}")]


def list_main_entries(visitor: Visitor, trust: TrustConfig) -> list[MenuEntry]:
    """Return the entries of the user's header."""
    entries = list_entries(visitor, trust)
    if not visitor.may_open(f"/trusts/{trust.vpd}/{OTHER_PAGES.page}"):
        return entries
    roles = visitor.caller.roles[trust.vpd]
    main = [entry for entry in entries if roles & {*entry.main_for} and (entry.page != "go-live" or trust.is_planning)]
    return [*main[:MAX_MAIN_ENTRIES], OTHER_PAGES]


def find_start_page(visitor: Visitor, trust: TrustConfig) -> str:
    """Return the URL at which the user starts at a trust; empty if they may open nothing there."""
    entries = list_main_entries(visitor, trust)
    return f"/trusts/{trust.vpd}/{entries[0].page}" if entries else ""
