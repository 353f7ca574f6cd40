"""The kinds of issue about failed records."""

from typing import Final

from shared.contracts.attention.declaration import (
    Alert,
    Category,
    Cover,
    Declaration,
    NextCommand,
    Owner,
    Topic,
)

RECORDS_FAILING: Final = Declaration(
    "records-failing",
    meaning="many records of a recent file have failed, and the bridge will not try them again by itself",
    advice="`esrbridge dead groups` lists the failed records by cause. If their values are right, correct the profile "
    "and replay them with `esrbridge dead plan --all` and `esrbridge dead run`. Otherwise have them corrected and sent "
    "again.",
    advice_by_code={
        "L113": "No row of the file has a number. Correct the export and send it again. Then discard the failed "
        "records with `esrbridge dead plan --all --code L113 --discard`."
    },
    page="dead-letters",
    command=NextCommand("dead groups"),
    category=Category.INCIDENT,
    alert=Alert("RecordsFailing", after="10m", critical=True, by_code=True),
    topic=Topic.FAILED_RECORDS,
    runbook="""
    [Much of a recent file](reference/tasks.md) has failed, usually because its format has changed. The rest of it has
    been applied. List the failed records by cause, and look at one of each:

    ```sh
    esrbridge dead groups TARGET
    esrbridge dead list TARGET --code CODE
    esrbridge dead show TARGET LETTER
    ```

    If the values are right, correct the profile. Then [replay the records](reference/dead-letters.md#replay-many):

    ```sh
    esrbridge dead plan TARGET --all --code CODE --why REASON
    esrbridge dead run TARGET NUMBER
    ```

    If the values are wrong, have them corrected and sent again. The incident ends when the records have been applied,
    replaced, discarded or put on hold.
    """,
)

DEAD_LETTERS: Final = Declaration(
    "dead-letters",
    meaning="a record could not be applied",
    advice="Have it corrected where it was entered. If it is right, correct the profile and replay the record.",
    page="dead-letters",
    command=NextCommand("dead groups"),
    category=Category.TASK,
    owner=Owner.HOSTING,
    covered_by=Cover("records-failing", has_same_code=True),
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
)

REPLAYS: Final = Declaration(
    "replays",
    meaning="a plan to replay or discard failed records needs a second person's approval or was halted",
    advice="Approve or reject it, or fix the cause and resume it.",
    advice_by_code={
        "proposed": "Ask a second person, who is an approver, to approve or reject it. Once it is approved, start it "
        "on its page or with `esrbridge dead run`.",
        "halted": "Fix the cause, and continue with `esrbridge dead resume`. Then replay the records that failed again "
        "with a new plan.",
    },
    page="dead-letter-runs",
    command=NextCommand("dead runs"),
    needs_decision=True,
    category=Category.TASK,
    owner=Owner.HOSTING,
    alert=Alert("ReplaysWait", by_code=True),
    topic=Topic.FAILED_RECORDS,
    runbook="""
    A plan needs a second person's approval, or has halted because too many records failed again. Check
    `esrbridge dead runs TARGET`. [Approve it](reference/dead-letters.md#replay-many), or fix the cause and resume it.
    """,
)
