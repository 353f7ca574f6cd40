"""The kinds of issue about the LMS and its accounts."""

from datetime import timedelta
from typing import Final

from shared.contracts.attention.declaration import (
    Alert,
    Category,
    Cover,
    Declaration,
    NextCommand,
    Owner,
    Topic,
    declare_approval,
)

LEAVER_CORRECTION_DAYS: Final = 7
"""How long ESR has to reverse a termination whose suspension was rejected, before that becomes a task."""

_FOLLOW_THE_CODE: Final = "Do what docs/reference/lms-codes.md says for the error code. The bridge tries again daily."
_UNKNOWN_CERTIFICATION: Final = ("certification-unknown", "unknown-certification")
_CORRECT_THE_ID_NUMBER: Final = "Correct its ID number in the LMS, or the mapping."

LMS_WAITS: Final = Declaration(
    "lms-waits",
    meaning="the LMS or its folder is unavailable, or rejects the bridge's requests",
    advice="Run `esrbridge doctor`, and follow its advice. The work that waits then continues by itself.",
    notify_after=timedelta(hours=1),
    page="lms",
    command=NextCommand("doctor"),
    category=Category.INCIDENT,
    alert=Alert(
        "LmsWaits",
        after="30m",
        by_code=True,
        # The metric drops out during each retry, so take its maximum over 15 minutes.
        query=(
            'max by (vpd, code) (max_over_time(esrbridge_attention{what="lms-waits"}[15m]) '
            "unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0"
        ),
    ),
    topic=Topic.LMS,
    runbook="""
    The LMS is unavailable or rejects the bridge. Its work waits and nothing is lost. `esrbridge status TARGET`
    gives the code.

    * `LMS_UNAVAILABLE`: ask the LMS's administrators. The bridge retries at least every five minutes.
    * `LMS_BUSY`: the site asked for fewer calls, or an import file is still waiting. If this is frequent, lower
      `lms.calls_per_minute`.
    * `LMS_MISCONFIGURED`: follow the [finding's](reference/lms-codes.md) message. If a token or secret was refused, get
      a new one and save it in the file that `bridge.yaml` names.
    * `CONFIGURATION`: make the named secret file readable.
    * `STORAGE_UNAVAILABLE`: free space in the trust's `to-lms`, or correct its owner or mode.
    * `DIRECTORY_UNAVAILABLE`: check the server and login in `accounts.directory`.

    Work resumes within ten minutes of the fix, or at once if you choose *Retry now* in the console.
    """,
    escalation=Alert(
        "LmsShutForADay",
        after="1d",
        critical=True,
        query=(
            'max by (vpd) (max_over_time(esrbridge_attention{what="lms-waits"}[15m]) '
            "unless on (vpd, what, code) esrbridge_attention_acknowledged) > 0"
        ),
        summary=("LMS updates have been paused for a day, so starters have no account and leavers are not suspended"),
        runbook="""
        The LMS has been unusable for a day, so starters have no accounts and leavers keep theirs. Follow
        [LmsWaits](#lmswaits), and escalate to its administrators.
        """,
    ),
)

SUSPENSIONS: Final = declare_approval(
    "suspensions",
    meaning="the number of accounts to suspend is over the trust's daily limit",
    advice="Ask HR whether these people have left. Then approve or reject the suspensions.",
    is_due_at_once=True,
    owner=Owner.ESR,
    alert=Alert("SuspensionsWait", after="15m"),
    topic=Topic.LMS,
    runbook="""
    The day's suspensions are over [the limit](reference/accounts.md#too-many-suspensions), and none has been made. Ask
    HR whether these people have left.

    ```sh
    esrbridge approvals list TARGET
    esrbridge approvals show TARGET suspensions
    esrbridge approvals approve TARGET suspensions --checksum CHECKSUM --why REASON
    esrbridge approvals reject TARGET suspensions --checksum CHECKSUM --why REASON
    ```

    If they have, [approve](reference/approvals.md) the suspensions, giving the checksum that you saw. If not, reject
    them and have ESR corrected. Their accounts and jobs then stay open. `--only` decides some of them.
    """,
)

MATCHES: Final = Declaration(
    "matches",
    meaning="a person may already have an account, or theirs was deleted",
    advice="Decide which account is theirs, or whether they get a new one.",
    page="matches",
    command=NextCommand("accounts matches"),
    needs_decision=True,
    category=Category.TASK,
    alert=Alert("MatchesWait"),
    topic=Topic.LMS,
    runbook="""
    Someone may already have an account, or theirs was deleted. They get nothing until you decide.
    [Answer the questions](connecting/existing-accounts.md#answer-the-questions).
    """,
)

LINKS_REFUSED: Final = Declaration(
    "links-refused",
    meaning="an operator linked a person to an account, but the link could not be made",
    advice="Link the person again, or set this aside if their present account is right.",
    page="lms",
    command=NextCommand("accounts waiting"),
    needs_decision=True,
    category=Category.TASK,
    alert=Alert("LinksRefused"),
    topic=Topic.LMS,
    runbook="""
    The account that an operator chose was missing, was someone else's, contradicted the person's details or was
    refused by the LMS. The person kept their account or was matched afresh, so their earlier training may be in
    another one. `esrbridge accounts waiting TARGET` lists them with the reason.
    [Link them again](reference/matching.md), or set the task aside.
    """,
)

ACCOUNTS_MISSING: Final = Declaration(
    "accounts-missing",
    meaning="a person has had no account for more than a day",
    advice="Run `esrbridge doctor`. The LMS may be busy, slow or not collecting its files.",
    page="lms",
    command=NextCommand("doctor"),
    category=Category.INCIDENT,
    alert=Alert("AccountsMissing"),
    topic=Topic.LMS,
    runbook="""
    People have had no account for more than a day. `esrbridge accounts waiting TARGET` lists them. Follow
    [ChangesOverdue](#changesoverdue).
    """,
)

CHANGES_OVERDUE: Final = Declaration(
    "changes-overdue",
    meaning="work on the LMS has been pending for more than a day",
    advice="Run `esrbridge doctor`. The LMS may be busy, slow or not collecting its files.",
    page="lms",
    command=NextCommand("doctor"),
    category=Category.INCIDENT,
    alert=Alert("ChangesOverdue"),
    topic=Topic.LMS,
    runbook="""
    Work on the LMS has been pending for more than a day, whatever the cause. People who have no account yet are
    counted as `accounts-missing` instead. Run `esrbridge doctor TARGET`, and check whether
    [the LMS is waiting](#lmswaits), whether it keeps answering that it is busy (HTTP 429) and, with HR Import,
    whether Totara's scheduled import has run. The bridge keeps trying, and the issue ends when the work is done.
    """,
)

ACCOUNTS_REFUSED: Final = Declaration(
    "accounts-refused",
    meaning="the LMS rejected an account",
    advice=_FOLLOW_THE_CODE,
    advice_by_code={
        "idnumber-taken": (
            "Search the LMS for the person's number. Link that account if it is theirs, and otherwise correct its ID "
            "number there."
        )
    },
    page="lms",
    command=NextCommand("accounts waiting"),
    category=Category.TASK,
    alert=Alert("AccountsRefused", by_code=True),
    topic=Topic.LMS,
    runbook="""
    The LMS rejected an account. `esrbridge accounts waiting TARGET` gives the code.
    [Fix the cause and retry](reference/lms-codes.md#rejections).
    """,
)

LEARNING_REFUSED: Final = Declaration(
    "learning-refused",
    meaning="the LMS rejected a training record",
    advice=_FOLLOW_THE_CODE,
    advice_by_code=dict.fromkeys(_UNKNOWN_CERTIFICATION, _CORRECT_THE_ID_NUMBER),
    page="lms",
    category=Category.TASK,
    alert=Alert("LearningRefused", by_code=True),
    topic=Topic.LMS,
    runbook="""
    The LMS rejected a training record, often because no certification has the mapping's ID number.
    `esrbridge status TARGET` gives the code. [Fix the cause and retry](reference/lms-codes.md#rejections).
    """,
)

JOBS_REFUSED: Final = Declaration(
    "jobs-refused",
    meaning="the LMS rejected a job assignment, organisation or position",
    advice=_FOLLOW_THE_CODE,
    advice_by_code={
        "manager-circle": "These people manage each other. Correct a supervisor in ESR, or one typed in Totara."
    },
    page="lms",
    category=Category.TASK,
    alert=Alert("JobsRefused", by_code=True),
    topic=Topic.LMS,
    runbook="""
    Totara rejected a job assignment, organisation or position. `esrbridge status TARGET` gives the code.
    With `manager-circle`, people manage each other. Correct a supervisor in ESR.
    [Fix the cause and retry](reference/lms-codes.md#rejections).
    """,
)

ACCOUNT_UPDATES: Final = declare_approval(
    "account-updates",
    meaning="account updates wait: ID numbers that do not match ESR's, or one field of unusually many accounts",
    advice="Look at the values. For many, check ESR's last file and the settings. Then approve or reject them.",
    alert=Alert("AccountUpdatesHeld", after="15m"),
    topic=Topic.LMS,
    runbook="""
    [A mass update](reference/approvals.md#surges) of accounts is on hold. Their other fields are kept up to date. See
    the values with `esrbridge approvals show TARGET account-updates --reveal`. If they are wrong, reject them, and
    correct ESR, the profile or `accounts.fields`.

    The group `idnumber unmatched` has [accounts that your own import cannot
    match](reference/own-import.md#correct-existing-accounts). They may have no job and no training until you approve.
    """,
)

JOB_UPDATES: Final = declare_approval(
    "job-updates",
    meaning="unusually many job assignments would change, or one that an administrator entered would be replaced",
    advice="Check them with HR or the LMS's administrator. Then approve or reject the updates.",
    alert=Alert("JobUpdatesHeld", after="15m"),
    topic=Topic.LMS,
    runbook="""
    [A mass update](reference/approvals.md#surges) of jobs is on hold. It could change who must do which training. See
    the values with `esrbridge approvals show TARGET job-updates`. If they are wrong, reject them, and correct ESR or
    the settings. Some changes to [an administrator's jobs](reference/accounts.md#jobs-that-an-administrator-entered)
    always wait.
    """,
)

VALUES_NOT_CLEARED: Final = Declaration(
    "values-not-cleared",
    meaning="ESR has cleared a value, but the import cannot clear it in the LMS",
    advice="Clear the value in the LMS, then set this aside.",
    command=NextCommand("accounts waiting"),
    category=Category.TASK,
    alert=Alert("ValuesNotCleared"),
    topic=Topic.LMS,
    runbook="""
    ESR cleared a value that HR Import cannot clear. `esrbridge accounts waiting TARGET` lists these under
    `uncleared`. Clear them in Totara and set the task aside, or
    [let HR Import erase values](reference/lms-totara.md#accounts-through-hr-import).
    """,
)

UPCOMING_SUSPENSIONS: Final = declare_approval(
    "upcoming-suspensions",
    meaning="the number of accounts to suspend on a coming day is over the trust's daily limit",
    advice="Check the leavers with HR, then approve or reject them in advance.",
    owner=Owner.ESR,
    alert=Alert("UpcomingSuspensionsOverLimit"),
    topic=Topic.LMS,
    runbook="""
    A day in the next 14 will exceed the limit. Check the leavers with HR, then
    [approve the day in advance](reference/accounts.md#too-many-suspensions). This issue does not change a command's
    exit code.
    """,
)

ANNOUNCED_LEAVERS: Final = Declaration(
    "announced-leavers",
    meaning="many people leave on a coming day, and their accounts will be suspended unless someone objects",
    advice="If they are leaving, do nothing. Otherwise reject their suspensions, and have ESR corrected.",
    page="approvals",
    command=NextCommand("accounts upcoming"),
    category=Category.TASK,
    owner=Owner.ESR,
    alert=Alert("LeaversAnnounced"),
    topic=Topic.LMS,
    runbook="""
    A day in the next 14 has many [announced leavers](reference/accounts.md#announced-leavers), as at a doctors'
    rotation. They need no approval. `esrbridge accounts upcoming TARGET` lists them.
    """,
)

REJECTION_UNCORRECTED: Final = Declaration(
    "rejection-uncorrected",
    meaning="a change was rejected, but the system that it came from has not been corrected",
    advice="Correct it in the LMS or ESR. If it was right after all, approve it.",
    advice_by_code={
        "esr-completions": "Correct or remove the completion in the LMS. If it is meant to stay, set this task aside.",
        "lms-completions": "Correct or delete the record in ESR, or ask the learning team to correct the mapping.",
        "suspensions": (
            "If they are staying, have the termination reversed in ESR. If they have left, approve the suspension."
        ),
    },
    page="approvals",
    command=NextCommand("approvals list"),
    category=Category.TASK,
    owner_by_code={"suspensions": Owner.ESR, "lms-completions": Owner.ESR},
    alert=Alert("RejectionUncorrected", after="1d", by_code=True),
    topic=Topic.LMS,
    runbook=f"""
    A [rejection](reference/approvals.md#rejections) corrects nothing at the source. The code is the ID of the hold, and
    `esrbridge approvals show TARGET ID` lists the people. This issue does not change a command's exit code.

    * `esr-completions`: the LMS still shows them as trained. Correct or remove the completion there.
    * `lms-completions`: ESR still shows them as trained. Correct ESR or the mapping.
    * `suspensions`: {LEAVER_CORRECTION_DAYS} days after the suspension was due, ESR still says that they have left.
      Have the termination reversed, or approve the suspension.
    """,
)

LMS_UNHEALTHY: Final = Declaration(
    "lms-unhealthy",
    meaning="the plugin reports a problem in the LMS",
    advice="Run `esrbridge doctor`, and follow its advice.",
    command=NextCommand("doctor"),
    category=Category.TASK,
    category_by_code=dict.fromkeys(
        ("cron-stopped", "task-disabled", "task-failing", "function-missing", "completion-tracking-off"),
        Category.INCIDENT,
    ),
    alert=Alert("LmsUnhealthy", by_code=True),
    topic=Topic.LMS,
    runbook="""
    The plugin reports a problem in the LMS, such as a stopped cron, a course that nobody can complete, or resets
    that wait for approval. `esrbridge doctor TARGET` has the details.
    [Fix it in the LMS](reference/lms-codes.md#health). The issue clears with a folder's next run, or within an hour for
    services.
    """,
)

CERTIFICATION_MISSING: Final = Declaration(
    "certification-missing",
    meaning="a mapping names a certification or course that the LMS does not have",
    advice=_CORRECT_THE_ID_NUMBER,
    command=NextCommand("mappings check"),
    category=Category.TASK,
    covered_by=Cover("learning-refused", _UNKNOWN_CERTIFICATION),
    alert=Alert("CertificationMissing"),
    topic=Topic.LMS,
    runbook="""
    An active mapping names an ID number that no certification or course has. `esrbridge mappings check TARGET`
    names it as ME06. Correct the LMS or the mapping. In Moodle, a course counts only while it tracks completion.
    """,
)

CANNOT_SIGN_IN: Final = Declaration(
    "cannot-sign-in",
    meaning="an account has no working e-mail address, so no password can be sent to its owner",
    advice="Add an address in ESR, or set a password in the LMS and give it to the person.",
    command=NextCommand("accounts waiting", "--warnings"),
    category=Category.TASK,
    owner=Owner.HR,
    alert=Alert("CannotSignIn"),
    topic=Topic.LMS,
    runbook="""
    An account has no working e-mail address, so the LMS can send no password.
    `esrbridge accounts waiting TARGET --warnings` lists these: the address is missing (A105), invalid (A104) or
    shared (A107). Correct it in ESR, and the password follows. Or set a password in the LMS, give it to the person,
    and set the task aside.
    """,
)
