"""Where a training record came from and which copies of it exist. Stored with each decision. No I/O."""

from typing import Final

import msgspec

from services.competency.training.translation.acceptance import AcceptanceBasis
from shared.common.basis import Basis
from shared.events import CopyStatus, TrainingCopy, UncountedWork
from shared.events.outbound import Hold


class LmsCopy(msgspec.Struct, frozen=True, order=True, array_like=True, gc=False):
    """A version of an ESR achievement that was published for the LMS. ``certification`` is empty for evidence."""

    certification: str
    day: str
    competence_id: str
    expires_on: str
    """ESR's expiry when this version was first published."""

    @property
    def reference(self) -> TrainingCopy:
        """The copy as events name it."""
        return TrainingCopy(self.certification, self.day)


class Provenance(msgspec.Struct, frozen=True, omit_defaults=True, gc=False):
    """The part of a decision that outlives changes to its fact. Dates are ISO days."""

    is_copy: bool = False
    """Whether the bridge wrote this record, as a copy of one on the other side."""
    conflict: tuple[str, str] | None = None
    """The code and message of a disagreement that a person must resolve."""
    review_on: str = ""
    """The day on which the decision may change without a new fact."""
    shared_from: str = ""
    """The key of the record that it came from, if that is another record of the same person."""
    arrived_in: int = 0
    """The number of the file that brought it, if nothing else shows that. Read it with ``get_arrival``."""
    copy_status: CopyStatus | None = None
    """Set while its copy is held or rejected. An earlier version that the other side has goes on counting."""

    # ESR achievements
    copies: tuple[LmsCopy, ...] = ()
    """Every version ever published under this key."""
    retired: tuple[TrainingCopy, ...] = ()
    """The copies that must no longer be in the LMS."""
    basis: AcceptanceBasis | None = None
    valid_until: str = ""
    """The last valid day, if it is earlier than the expiry that ESR shows."""

    # LMS completions
    identity: str = ""
    """The completion's key when it was first seen. Decision keys begin with it, whatever the date is now."""
    completion: str = ""
    """The completion's present key: account, certification and time."""
    day: str = ""
    lms_expiry: str = ""
    is_undated: bool = False
    """Whether it is known only from a report row that has lost its expiry, and so does not count for compliance."""
    completion_basis: str = ""
    is_doubted: bool = False
    """Whether the trust sends nothing with this basis unasked."""
    is_uncounted: bool = False
    """Whether it is doubted, held or rejected, and ESR lacks it. It is not counted, shared or written to the LMS."""
    is_kept_back: bool = False
    """Whether the trust sends nothing with this basis at all."""
    is_doubted_late: bool = False
    """Whether it was published before it was doubted, so that ESR may have got it without an approval."""
    is_left_over: bool = False
    """Whether it is a copy of training that ESR has since ended, corrected or removed."""
    is_mapped: bool = False
    earlier_days: tuple[str, ...] = ()
    """The days under which it was sent to ESR before it was corrected."""
    unsent_days: tuple[str, ...] = ()
    """The days that it had while it was held or rejected, and under which ESR never got it."""
    earlier_competences: tuple[str, ...] = ()
    """The other versions of its competence that it was sent as."""
    refusal: str = ""
    """The refused item after which it last changed version. That refusal says nothing about the present version."""
    seen_in_esr: bool = False
    """Whether ESR's files have shown the record that was sent for ``day``."""
    seen_before_withdrawal: bool = False
    """What ``seen_in_esr`` was, once a withdrawal has reset that. Only earlier decisions have it, as they are read."""
    withdrawn_copies: int = 0
    """How many earlier, withdrawn copies of its day ESR had shown. One more is the echo of this completion."""
    is_outranked: bool = False
    """Whether ESR shows a newer record and not this one. ESR then does not load it."""
    newer_removed: int = 0
    """How often such a newer record has gone."""
    uncounted_work: UncountedWork | None = None
    """Later work in its course that may have been a renewal, but that the LMS has not counted."""

    @property
    def hold(self) -> Hold:
        """Whether its copy is held or rejected."""
        return self.copy_status.hold if self.copy_status else ""

    @property
    def is_rejected_waiver(self) -> bool:
        """Whether it rests on prior learning that an operator has rejected. A trust that keeps that back wants it."""
        is_rejected = self.is_uncounted and self.hold == "rejected" and not self.is_kept_back
        return is_rejected and self.completion_basis == Basis.PRIOR_LEARNING


NO_PROVENANCE: Final = Provenance()
