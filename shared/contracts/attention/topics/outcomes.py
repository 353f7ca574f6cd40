"""Kinds of issue about the four outcomes. A code is an outcome."""

from typing import Final

from shared.contracts.attention.declaration import Alert, Category, Cover, Declaration, NextCommand, Topic

OUTCOME_FAILING: Final = Declaration(
    "outcome-failing",
    meaning="an outcome fails for an unusual share of people",
    advice="Look at what these people have in common, and at what has changed in the LMS or ESR.",
    page="outcomes",
    command=NextCommand("reports outcomes"),
    category=Category.INCIDENT,
    alert=Alert("OutcomeFailing", after="15m", critical=True, by_code=True),
    topic=Topic.RECONCILIATION,
    runbook="""
    An outcome [fails for many people](reference/outcomes.md#when-it-is-an-incident), and no hold, question or missing
    address explains it. `esrbridge reports outcomes TARGET` lists them. If starters have no training, check the LMS's
    cron, its audiences or cohorts, and the import that gives people their jobs. If ESR rejects training, check the
    mappings.
    """,
)

OUTCOME_MISSED: Final = Declaration(
    "outcome-missed",
    meaning="an outcome does not hold for a person, and no other task explains it",
    advice="Look at the person's account and training in the LMS.",
    page="outcomes",
    command=NextCommand("reports outcomes"),
    category=Category.TASK,
    covered_by=Cover("outcome-failing", has_same_code=True),
    alert=Alert("OutcomeMissed"),
    topic=Topic.RECONCILIATION,
    runbook="""
    `esrbridge reports outcomes TARGET` says what is wrong for each person. Usually no audience covers their job, or
    someone has suspended their account. Correct it in the LMS, and the [miss](reference/outcomes.md) goes with the next
    night's check.
    """,
)

RENEWAL_UNCOUNTED: Final = Declaration(
    "renewal-uncounted",
    meaning="work in the LMS may have been a renewal, and renewed nothing",
    advice="In Moodle, open the course's page Renewals (More, Renewals), and answer 'Was it training?' for everyone.",
    page="outcomes",
    command=NextCommand("reports outcomes", "--outcome lms-training-reaches-esr"),
    category=Category.TASK,
    alert=Alert("RenewalUncounted"),
    topic=Topic.RECONCILIATION,
    runbook="""
    Moodle's plugin cannot tell whether someone's [work was a renewal](reference/outcomes.md#work-that-renewed-nothing),
    so ESR has been sent nothing. There is one task for each course. A teacher or manager decides on the course's page
    *Renewals* in Moodle, or the learner chooses *Start my renewal*. The task ends when the bridge has read that.
    """,
)
