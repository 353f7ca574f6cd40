"""The kinds of issue about failed records."""

from typing import Final

from shared.contracts.attention.declaration import Alert, Category, Declaration, NextCommand, Owner, Topic

DEAD_LETTERS: Final = Declaration(
    "dead-letters",
    meaning="a record could not be applied",
    advice="Fix the cause, then replay the record.",
    page="dead-letters",
    section="letters",
    command=NextCommand("dead groups"),
    needs_decision=False,
    category=Category.TASK,
    owner=Owner.HOSTING,
    alert=Alert(
        "DeadLettersWaitTooLong",
        after="5m",
        query=(
            "max by (vpd) (esrbridge_dead_letter_alarm) > 0 "
            'unless on (vpd) esrbridge_attention_acknowledged{what="dead-letters"}'
        ),
        summary="a dead letter has been open for longer than the limit",
    ),
    topic=Topic.FAILED_RECORDS,
    runbook="""
    A failed record has been open for longer than `ESRBRIDGE_DEAD_ALARM_HOURS`. Run `esrbridge dead groups TARGET`
    to see the causes, then [correct and replay the records](reference/dead-letters.md). Hold any that are waiting for
    someone else.
    """,
    escalation=Alert(
        "DeadLettersForgotten",
        after="5m",
        critical=True,
        query=(
            "max by (vpd) (esrbridge_dead_letter_oldest_seconds) > 259200 "
            'unless on (vpd) esrbridge_attention_acknowledged{what="dead-letters"}'
        ),
        summary="a dead letter has been open for more than 3 days",
        advice="Fix the cause, then replay the record. Or put it on hold with a reason.",
        runbook="""
        A failed record has been open for three days, and a person is still without whatever it said. Give it an
        owner with `esrbridge dead assign`, and [correct it](reference/dead-letters.md#correct-one-record).
        """,
    ),
)

REPLAYS: Final = Declaration(
    "replays",
    meaning="a replay of failed records needs a second person's approval or was halted",
    advice="Approve it, or fix the cause and resume it.",
    page="dead-letter-runs",
    section="letters",
    command=NextCommand("dead runs"),
    needs_decision=True,
    category=Category.TASK,
    owner=Owner.HOSTING,
    alert=Alert("ReplaysWait", by_code=True),
    topic=Topic.FAILED_RECORDS,
    runbook="""
    A replay needs a second person's approval, or has halted because too many records failed again. Check
    `esrbridge dead runs TARGET`. [Approve it](reference/dead-letters.md#replay-many), or fix the cause and resume it.
    """,
)
