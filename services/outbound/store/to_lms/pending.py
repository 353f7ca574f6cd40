"""SQL conditions that hold whenever a part of a trust's sync pass may have work. One statement checks them all."""

from typing import Final

from shared.db.conditions import any_of, has_trust_rows

HAS_REVERSALS: Final = any_of(
    has_trust_rows("outbound.matches", "state = 'returning'"),
    has_trust_rows("outbound.stages", "state = 'rolling-back'"),
)
HAS_ACCOUNTS: Final = any_of(
    has_trust_rows("outbound.accounts", "dirty"), has_trust_rows("outbound.accounts", "look_on <= :today")
)
HAS_LOGIN_MESSAGES: Final = has_trust_rows("outbound.accounts", "login_messages <> ''")
HAS_TRAINING: Final = has_trust_rows("outbound.deliveries", "state IN ('wanted', 'withdrawing')")
HAS_HELD_CHANGES: Final = has_trust_rows("outbound.held_changes")
HAS_DIFFERENCES: Final = has_trust_rows("outbound.differences")
HAS_ACCEPTANCES: Final = has_trust_rows("outbound.accepted_differences")
HAS_CREATED_ACCOUNTS: Final = has_trust_rows(
    "outbound.accounts", "seen IS NOT NULL AND matched NOT IN ('linked', 'asked')"
)
"""Someone has an account that did not exist before the bridge."""
HAS_WRITTEN_ACCOUNTS: Final = has_trust_rows("outbound.accounts", "seen IS NOT NULL")
HAS_QUESTIONS: Final = has_trust_rows("outbound.matches", "state = 'asked'")
