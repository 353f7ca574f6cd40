"""What a completion in the LMS rests on, as the plugins report it. It is empty where nothing records that."""

from enum import StrEnum
from typing import Final


class Basis(StrEnum):
    """``UNKNOWN``: the plugin has the records, and nothing that the learner did explains the date."""

    ATTEMPT = "attempt"
    MARK = "mark"
    ATTENDANCE = "attendance"
    SIGN_OFF = "sign-off"
    UPLOAD = "upload"
    PRIOR_LEARNING = "prior-learning"
    UNKNOWN = "unknown"


DOUBTS: Final[dict[str, str]] = {
    Basis.PRIOR_LEARNING: "granted for prior learning, which may be a waiver",
    Basis.UNKNOWN: "the LMS shows no pass, mark or attendance that explains this date",
}
"""The bases that may not be training, each with its reason."""
