"""What one ESR interface can do. The services decide from this, and never from the names in a profile."""

from dataclasses import dataclass
from typing import Literal

Feed = Literal["date_slices", "current_state"]
Correction = Literal["replace", "update", "same_day", "withdraw_and_add", "none"]
"""How a completion that ESR has loaded is changed.

* ``replace``: a new record names our reference of the one that it replaces. Anything may change.
* ``update``: a record changes the dates of the one that it names, by ESR's ID or by its earlier date. The competence
  cannot change.
* ``same_day``: a record overwrites the one with the same person, competence and date. Only the expiry can change.
* ``withdraw_and_add``: the old record is withdrawn, and a new one is sent.
* ``none``: only ESR's administrator can change it.
"""
AnswerDetail = Literal["exceptions_only", "every_record", "file_only"]


@dataclass(frozen=True, slots=True)
class Abilities:
    """The defaults are those of the profile ``esr-cstf``."""

    feed: Feed = "date_slices"
    skips_quiet_nights: bool = False
    """ESR sends no file after a day without changes."""
    leaves_with_last_assignment: bool = False
    """ESR shows a leaver only by ending all their assignments."""
    renews_in_place: bool = False
    """ESR keeps one record for each person and competence, and a renewal overwrites it."""
    correction: Correction = "replace"
    correction_needs_record_id: bool = False
    can_withdraw: bool = True
    withdrawal_needs_record_id: bool = False
    detects_repeats: bool = True
    """A record that is sent twice is loaded once, so it is safe to resend one that has no answer."""
    answer_detail: AnswerDetail = "every_record"
    answers_have_summary: bool = True
    """A file of answers has a summary record, which names the completion file that its lines are about."""
