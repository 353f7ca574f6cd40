"""The kinds of issue about completions sent to ESR."""

from typing import Final

from shared.contracts.attention.declaration import Alert, Category, Declaration, NextCommand, Owner, Topic

COMPLETIONS: Final = Declaration(
    "completions",
    meaning="ESR has not accepted a completion or its withdrawal, and the bridge will not resend it unchanged",
    advice="Fix the problem shown by the error code. Then resend the completion or abandon it.",
    page="completions",
    command=NextCommand("tasks list", "--kind completions"),
    needs_decision=True,
    category=Category.TASK,
    owner=Owner.ESR,
    owner_by_code=dict.fromkeys(("B202", "B203"), Owner.HR)
    | dict.fromkeys(("B204", "B205", "B207", "B210", "B212"), Owner.LEARNING),
    alert=Alert("CompletionsNeedSomebody", by_code=True),
    topic=Topic.COMPLETIONS,
    runbook="""
    A completion will not reach ESR until something is corrected. The list gives advice for each case:

    ```sh
    esrbridge tasks list TARGET --kind completions
    esrbridge completions list TARGET
    esrbridge completions resend TARGET --file NAME --why REASON
    ```

    If ESR rejected the person or the content, correct that, and the completion is resent automatically. If ESR
    rejected the whole file or never answered (O201), resolve it with the service desk and resend each file. Use
    `completions settle` only for a completion that is not wanted.
    """,
)

ESR_WORKLIST: Final = Declaration(
    "esr-worklist",
    meaning="a training record in ESR is wrong or missing, and only its administrator can put it right",
    advice="Give the worklist to the trust's ESR administrator.",
    page="worklist",
    command=NextCommand("completions worklist"),
    category=Category.TASK,
    owner=Owner.ESR,
    alert=Alert("EsrWorklistOpen"),
    topic=Topic.COMPLETIONS,
    runbook="""
    A completion was corrected or withdrawn, or is a leaver's, and ESR's interface cannot make the change. Give
    [the worklist](reference/corrections.md#the-worklist) to ESR's administrator. An entry closes when ESR's feed shows
    the change. If the feed does not show it, close the entry with `completions done`.
    """,
)

ANSWERS_OVERDUE: Final = Declaration(
    "answers-overdue",
    meaning="a confirmation from ESR is overdue",
    advice="Ask the ESR service desk what happened to the file.",
    page="completions",
    command=NextCommand("completions files"),
    category=Category.INCIDENT,
    alert=Alert(
        "CompletionsOverdue",
        after="5m",
        query=(
            "max by (vpd) (esrbridge_completions_overdue) > 0 "
            'unless on (vpd) esrbridge_attention_acknowledged{what="answers-overdue"}'
        ),
    ),
    topic=Topic.COMPLETIONS,
    runbook="""
    ESR has not confirmed a completion in time. The bridge [resends it](reference/completions.md#confirmations), and a
    late reply still counts. Find the file with `esrbridge completions files TARGET`, and ask ESR's service desk whether
    it arrived. If it did, ask for the confirmation again.
    """,
    escalation=Alert(
        "CompletionsOpenForAWeek",
        after="5m",
        critical=True,
        query=(
            "max by (vpd) (esrbridge_completions_oldest_open_seconds) > 7 * 86400 "
            'unless on (vpd) esrbridge_attention_acknowledged{what="answers-overdue"}'
        ),
        summary="a completion has been awaiting confirmation for more than a week",
        advice="Ask the ESR service desk what happened to the file, then resend its completions.",
        runbook="""
        A completion has been unconfirmed for a week, so ESR may show the person as untrained. Follow
        [CompletionsOverdue](#completionsoverdue), and check that files are leaving `to-esr`.
        """,
    ),
)

ANSWERS_ODD: Final = Declaration(
    "answers-odd",
    meaning="a confirmation from ESR is unmatched or conflicts with another",
    advice="Follow the advice for its code, and then set the task aside.",
    page="completions/unmatched",
    command=NextCommand("completions unmatched"),
    category=Category.TASK,
    owner=Owner.ESR,
    alert=Alert(
        "ConfirmationsUnmatched",
        after="5m",
        query=(
            "max by (vpd) (esrbridge_confirmations_unmatched) > 0 "
            'unless on (vpd) esrbridge_attention_acknowledged{what="answers-odd"}'
        ),
    ),
    topic=Topic.COMPLETIONS,
    runbook="""
    A confirmation fits nothing that was sent, or contradicts another. List them with
    `esrbridge completions unmatched TARGET`, follow
    [each code's advice](reference/codes.md#esr-confirmations-of-completion-files), and then set the task aside.
    """,
)
