"""The ``retention`` section of a trust in ``bridge.yaml``: how long personal data is stored."""

from pathlib import Path
from typing import Final, Self

from pydantic import BaseModel, ConfigDict, Field, model_validator

from shared.common.own_folders import is_own_folder

PERIODS: Final = ("leavers_days", "withdrawn_applicants_days", "dead_letters_days", "audit_days")


class RetentionSettings(BaseModel):
    """How long personal data is stored. Every period is off until it is set, and is then applied each night."""

    model_config = ConfigDict(extra="forbid", frozen=True, defer_build=True)

    leavers_days: int | None = Field(default=None, ge=30, le=36_500)
    """Days after their last day until a leaver, or a non-staff person whose record has ended, is erased.

    It is never sooner than 30 days after the bridge learnt of that day.
    """
    keep_leavers: bool = False
    """Whether the trust has chosen to keep leavers until someone erases them. A live trust is otherwise asked."""
    withdrawn_applicants_days: int | None = Field(default=None, ge=7, le=36_500)
    """Days after ESR withdrew an applicant until they are erased."""
    max_erasures: int = Field(default=10, ge=1)
    """If more people than this, and more than 2 % of those stored, are due on one night, nobody is erased."""
    dead_letters_days: int | None = Field(default=None, ge=7, le=36_500)
    """Days after a dead letter was resolved or discarded until it is deleted, with its edits. Open ones are kept."""
    audit_days: int | None = Field(default=None, ge=365, le=36_500)
    """Days until an entry of the audit trail is deleted."""
    purge_delivered_files: bool | None = None
    """Whether files that others put into the trust's folders are deleted after ``archive_days`` too.

    By default they are deleted only from the folders that the bridge made.
    """

    @model_validator(mode="after")
    def _check_leavers(self) -> Self:
        if self.keep_leavers and self.leavers_days:
            raise ValueError("set 'leavers_days' or 'keep_leavers', not both")
        return self

    @property
    def has_leavers_answer(self) -> bool:
        """Whether someone has said how long leavers are kept."""
        return self.keep_leavers or self.leavers_days is not None

    def purges(self, folder: Path) -> bool:
        """Whether the files that others put into this folder are deleted."""
        return is_own_folder(folder) if self.purge_delivered_files is None else self.purge_delivered_files
