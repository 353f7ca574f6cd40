"""The rights that operations and pages require. The console grants them through roles."""

from enum import Enum, auto


class Right(Enum):
    """A permission that a user can have at a trust."""

    SEE = auto()
    """View nights, files, counts and masked dead letters, but no row that says who someone is."""
    SETTINGS = auto()
    """View a trust's settings. Secrets are never shown."""
    REVEAL = auto()
    """Reveal one personal value at a time, with an audited reason."""
    PERSON = auto()
    """See the rows about single people behind any count, and view and export all data held about one person."""
    TRAINING = auto()
    """Find people by name and see their training. It is audited, and no reason is asked."""
    NAMED_LISTS = auto()
    """List and download many people with their training. This is audited, without a reason."""
    REPORTS = auto()
    """View the figures on compliance and starters, without the people."""
    RESOLVE = auto()
    """Edit, replay, assign, hold and annotate; resend, withdraw or abandon completions.

    Also decide whether two ESR records are the same person, start a resync or a reconciliation, and decide on
    differences in the LMS.
    """
    DISCARD = auto()
    """Discard a dead letter without replaying it, and undo that."""
    ERASE = auto()
    """Erase a person from every service. Deciding on held erasures needs it too."""
    MATCH = auto()
    """Match people to LMS accounts, undo a match, make a go-live plan, and set a task aside."""
    RELEASE = auto()
    """Approve or reject what is on hold, and apply or roll back a stage of a go-live plan."""
    DRAFT = auto()
    """Edit, check, preview and discard a draft of the mappings or requirements, and import monthly figures."""
    EXEMPT = auto()
    """Exempt people from required training, end exemptions, and see their reasons. This is audited."""
    APPLY = auto()
    """Activate draft mappings or requirements, roll back to the previous version, and restate a month."""
    APPROVE = auto()
    """Approve another user's proposal."""
    AUDIT = auto()
    """View the audit log."""
    TABLES = auto()
    """Fetch the warehouse's tables and read the feed, which have person IDs and employee numbers. This is audited."""
    TABLE_NAMES = auto()
    """Have names and e-mail addresses with those."""
    INTERNAL = auto()
    """Call a route that exists for other services. No role has it."""
