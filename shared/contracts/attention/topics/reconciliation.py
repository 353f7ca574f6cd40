"""The kinds of issue about reconciliation."""

from typing import Final

from shared.contracts.attention.declaration import Alert, Category, Declaration, NextCommand, Topic, declare_approval

REPAIRS: Final = declare_approval(
    "repairs",
    meaning="repairs to the LMS need approval, because they are over the daily limit or come from a first check",
    advice=("Check that it is the right site, and what would be overwritten. Then approve or reject the repairs."),
    page="reconciliation",
    alert=Alert("RepairsHeld", after="5m"),
    topic=Topic.RECONCILIATION,
    runbook="""
    The nightly check found more to repair than the daily limit, or is
    [a first check](reference/reconciliation.md#repairs-that-wait). Make sure that `lms.url` is the right site, and ask
    whether it was restored, replaced or edited on purpose.

    ```sh
    esrbridge approvals show TARGET repairs --reveal
    esrbridge approvals approve TARGET repairs --checksum CHECKSUM --why REASON
    ```

    Rejecting them leaves the LMS as it is, and needs no more attention. An approved repair
    [can usually be undone](reference/reconciliation.md#undo-a-repair).
    """,
)

LMS_DIFFERS: Final = Declaration(
    "lms-differs",
    meaning="a check found differences in the LMS that have not been repaired yet",
    advice="Run `esrbridge reconciliation run`, or wait for the nightly run.",
    page="reconciliation",
    command=NextCommand("reconciliation run"),
    category=Category.NOTE,
    alert=Alert("LmsDiffers"),
    topic=Topic.RECONCILIATION,
    runbook="""
    A check, usually a dry run, found differences that have not been repaired. Run
    `esrbridge reconciliation run TARGET`, or wait for the night.
    """,
)

DIFFERENCES: Final = Declaration(
    "differences",
    meaning="an account or training record differs between ESR and the LMS, and needs a decision",
    advice="Follow the advice for each one, then repair or accept it.",
    page="reconciliation",
    command=NextCommand("reconciliation list"),
    needs_decision=True,
    category=Category.TASK,
    alert=Alert("DifferencesNeedDecision"),
    topic=Topic.RECONCILIATION,
    runbook="""
    ESR and the LMS disagree about an account or a training record.
    [Repair or accept each difference](reference/reconciliation.md#differences-that-need-a-decision).
    """,
)

LMS_UNCHECKED: Final = Declaration(
    "lms-unchecked",
    meaning="the LMS could not be read, so it has not been checked",
    advice="Fix the problem shown by the error code, then run `esrbridge reconciliation run`.",
    page="reconciliation",
    command=NextCommand("reconciliation run"),
    category=Category.INCIDENT,
    alert=Alert("LmsUnchecked"),
    topic=Topic.RECONCILIATION,
    runbook="""
    The LMS could not be read in ten attempts. Fix the cause as for [LmsWaits](#lmswaits), then run
    `esrbridge reconciliation run TARGET`.
    """,
)
