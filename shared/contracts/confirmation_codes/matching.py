"""The codes of anomalies that arise when a confirmation is matched by its position or content."""

from shared.codes import Code


class MatchCode(Code):
    """Anomalies in the content of ESR's confirmation of a record; the reason of a ``ConfirmationUnmatched``."""

    C112 = (
        "C112",
        "the confirmation gives a different competence or date from the record that was sent, so it was not applied",
        "Check what ESR holds for the person, and that the profile reads the right columns of the confirmation.",
    )
    C113 = (
        "C113",
        "the confirmation could be for any of several records, so it was not applied",
        "Check in ESR which of the person's open records were loaded. Settle those, and resend the others.",
    )
    C114 = (
        "C114",
        "no record was sent with the position, or the person and competence, that the confirmation gives",
        "Ask ESR which record it means, and check that the profile reads the right columns of the confirmation.",
    )
