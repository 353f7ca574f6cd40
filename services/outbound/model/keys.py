"""The keys by which the bridge knows things in an LMS, and its stand-ins for values that a person cannot have."""

from typing import Final

from shared.lms.writer_port import Account, Candidate

NO_MAIL_DOMAIN: Final = "no-mail.invalid"
"""An LMS requires an e-mail address, and ``.invalid`` is never deliverable (RFC 2606)."""

TEMPORARY_NAME_PREFIX: Final = "moved-"
"""Starts the user name that an account has while it swaps values with another."""


def make_idnumber(vpd: str, key: str) -> str:
    """Build the LMS idnumber for a person, assignment, organisation or position.

    It includes the VPD because ESR IDs are not unique across trusts, and several trusts may share a site.
    """
    return f"{vpd}-{key}"


def make_unlinked_idnumber(account: Account | Candidate) -> str:
    """Return the idnumber for an account that has no earlier one to go back to."""
    return f"unlinked-{account.lms_id}"


def is_retired(account: Account) -> bool:
    """Whether the bridge created this account, and suspended and renamed it when the person got another."""
    return account.username == make_unlinked_idnumber(account)


def make_stand_in_address(idnumber: str) -> str:
    """Return the e-mail address of an account whose owner has none that the LMS would accept."""
    return f"{idnumber}@{NO_MAIL_DOMAIN}"


def is_stand_in_address(email: str) -> bool:
    """Whether an e-mail address is one of the bridge's stand-ins."""
    return email.lower().endswith(f"@{NO_MAIL_DOMAIN}")
