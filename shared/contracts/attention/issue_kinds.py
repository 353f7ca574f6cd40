"""Declares each kind of issue that needs attention. No I/O here.

Status lines, notifications and the console read these declarations. ``make docs`` writes the alert rules and the
runbook from them.
"""

from dataclasses import dataclass
from datetime import timedelta
from enum import Enum, StrEnum, auto
from typing import NamedTuple


class Severity(Enum):
    """How soon a kind of issue needs attention."""

    URGENT = auto()
    """It cannot wait until the next morning, so by default it raises a notification."""
    NORMAL = auto()
    ADVANCE = auto()
    """It gives notice of a later problem. Nothing is wrong yet, so it does not change a command's exit code."""


class Topic(StrEnum):
    """A heading of the runbook."""

    FILES = "Files"
    FAILED_RECORDS = "Failed records"
    LMS = "The LMS and its accounts"
    PEOPLE = "People"
    TRAINING = "Training"
    COMPLETIONS = "Completions sent to ESR"
    RECONCILIATION = "Reconciliation"
    INSTALLATION = "The installation"


class Command(NamedTuple):
    """The command that shows an issue's details."""

    words: str
    options: str = ""


@dataclass(frozen=True, slots=True)
class Alert:
    """A Prometheus alert. Its name is also its anchor in the runbook, and people route alerts by name and labels."""

    name: str
    after: str = "1h"
    """How long the condition must last, as a Prometheus duration."""
    critical: bool = False
    """Whether it is for whoever is on call. Otherwise it is a warning."""
    by_code: bool = False
    """Whether each code raises an alert of its own."""
    query: str = ""
    """Replaces the usual condition, which is that the trust has an unacknowledged issue of this kind."""
    summary: str = ""
    """Replaces the kind's meaning, as ``advice`` and ``runbook`` replace its other texts."""
    advice: str = ""
    runbook: str = ""


@dataclass(frozen=True, slots=True)
class Declaration:
    """Everything about a kind of issue, except how a service finds it."""

    name: str
    meaning: str
    advice: str
    alert: Alert
    topic: Topic
    runbook: str
    """The runbook's entry, in Markdown. Links are relative to ``docs/``."""
    severity: Severity = Severity.NORMAL
    notify_after: timedelta = timedelta(minutes=10)
    """How long a notification waits, because many issues resolve themselves."""
    page: str = ""
    """The trust's page in the console that deals with it, if there is one."""
    section: str = "accounts"
    """The section of the page "Last night" that reports it."""
    command: Command | None = None
    """None if the status report itself shows the details."""
    escalation: Alert | None = None
    """A second alert, for an issue that has lasted too long."""
    since: str = ""
    """The release that added it. A console of an earlier one is not told of it."""


class IssueKind(StrEnum):
    """A kind of issue that needs attention."""

    declaration: Declaration

    def __new__(cls, declaration: Declaration | str) -> "IssueKind":
        """Create a member from its declaration. Only a lookup passes a string, and that does not call this."""
        if isinstance(declaration, str):
            raise TypeError(f"the kind {declaration} has no declaration")
        member = str.__new__(cls, declaration.name)
        member._value_ = declaration.name
        member.declaration = declaration
        return member

    @property
    def meaning(self) -> str:
        """The problem, as a sentence without its capital and full stop."""
        return self.declaration.meaning

    @property
    def advice(self) -> str:
        """The remedy, in a sentence or two."""
        return self.declaration.advice

    @property
    def page(self) -> str:
        """The trust's page in the console that deals with it, or an empty string."""
        return self.declaration.page

    @property
    def is_urgent(self) -> bool:
        """Whether it cannot wait until the next morning."""
        return self.declaration.severity is Severity.URGENT

    # Lists show urgent kinds first, and otherwise follow this order.
    TRUST_REMOVED = Declaration(
        "trust-removed",
        meaning="the trust has been removed from the settings, so its data is not being processed",
        advice="Add the trust again, or acknowledge that it has left.",
        severity=Severity.URGENT,
        alert=Alert("TrustRemoved", after="5m", critical=True),
        topic=Topic.INSTALLATION,
        runbook="""
        A trust has disappeared from the settings and is not being served. Put it back. If it
        [has left](go-live.md#when-a-trust-leaves), acknowledge the issue or delete its data.
        """,
    )
    WORK_STOPPED = Declaration(
        "work-stopped",
        since="0.4.0",
        meaning="work has stopped on its way to the LMS or ESR",
        advice="Run `esrbridge doctor`, and fix what it or the code names. The bridge then continues by itself.",
        severity=Severity.URGENT,
        section="stopped",
        command=Command("doctor"),
        alert=Alert("WorkStopped", after="10m", critical=True, by_code=True),
        topic=Topic.INSTALLATION,
        runbook="""
        A trust's work [is not getting through](monitoring.md#what-green-means). The code gives the direction (unless
        both are affected), the service and the place, followed by [the error](codes.md) if there is one. For example,
        `to-esr outbound deliver/esr TRANSPORT_FOLDER` says that ESR's upload folder cannot be used. The service's log
        has the details. Nothing is lost, and the issue ends when the work goes on.

        | Place | What to check |
        |---|---|
        | `collect/…`, `deliver/…` | That [connection](connections.md), and the trust's folder of the same name |
        | `door/…` | That `from-` folder and its files, and the space in the archive |
        | `answers/esr`, `requests`, `completion-files`, `files-not-sent` | `to-esr`, `sent-to-esr` and the archive |
        | `…/totara`, `…/moodle` | The LMS, and the credentials with which it is read |
        | `lms-silent` | The LMS's export. Training came on most days, and now none has come for a week |
        | `unpublished`, `sweep`, or a queue | RabbitMQ |
        | `services-differ` | A resync has not repaired [lost data](recovery.md#after-a-database-failover) |
        | `not-running`, `not-compared`, or any other | Each service's `/health/ready` and log |
        """,
    )
    TRUST_PAUSED = Declaration(
        "trust-paused",
        meaning="the trust is paused or has been handed over, so nothing is read or written for it here",
        advice="If it has moved, remove it from the settings. To serve it here, run `esrbridge admin resume`.",
        alert=Alert("TrustPaused"),
        topic=Topic.INSTALLATION,
        since="0.4.0",
        runbook="""
        The trust is [being moved or restored](moving.md). With the code `handed-over`, remove it from the settings once
        its new home works. With `by-administrator`, resume it after its import. With `importing`, an import is running
        or was killed: wait for it, or run it again.
        """,
    )
    FILE_LATE = Declaration(
        "file-late",
        meaning="an expected file has not arrived",
        advice="Ask the ESR service desk for the file.",
        page="files",
        section="files",
        command=Command("files alarms"),
        alert=Alert("FileLate", after="5m"),
        topic=Topic.FILES,
        runbook="""
        An expected file had not arrived by `calendar.latest`. Check `esrbridge files alarms TARGET` and the connection,
        then ask ESR's service desk for the file.
        """,
    )
    FEED_SILENT = Declaration(
        "feed-silent",
        meaning="no files have arrived from ESR for several days",
        advice="Check that the bridge can access the ESR files, then contact the ESR service desk.",
        severity=Severity.URGENT,
        page="files",
        section="files",
        command=Command("files alarms"),
        alert=Alert("FeedSilent", after="5m", critical=True),
        topic=Topic.FILES,
        runbook="""
        ESR has sent nothing for `calendar.silent_after_days`. Test the connection with `esrbridge doctor TARGET`, then
        contact ESR's service desk. The backlog is applied in order when it arrives.
        """,
    )
    FILE_HELD = Declaration(
        "file-held",
        meaning="a file is on hold and has not been applied",
        advice="Get the missing or complete file, or release or discard this one.",
        severity=Severity.URGENT,
        notify_after=timedelta(hours=1),
        page="files",
        section="files",
        command=Command("files list"),
        alert=Alert("FileHeld", after="2h", by_code=True),
        topic=Topic.FILES,
        runbook="""
        A valid file is on hold, and later files wait behind it. Find its code:

        ```sh
        esrbridge files list TARGET
        esrbridge files show TARGET NAME
        ```

        * **F006 or F008:** an earlier file is missing. Ask ESR for it and put it into the trust's `from-esr`. If ESR no
          longer has it, request a full file, which overtakes the held ones. Release the file only if ESR confirms that
          there never was an earlier one, because the missing changes are lost.
        * **F016:** changes came before the first full file. Wait for one, or request it.
        * **F017:** more full files came than agreed. Release the newest and discard the others.
        * **F023:** a [staff list](staff-list.md#what-needs-attention) seems cut off or filtered. Send a whole one, or
          release it.
        * **F018:** a full file leaves out too many people. Ask ESR or HR whether it is complete. If so, release it:
          nobody loses an account merely by being absent. If not, discard it and request another.

        ```sh
        esrbridge files release TARGET NAME --why REASON
        esrbridge files discard TARGET NAME --why REASON
        esrbridge files request TARGET --why REASON
        esrbridge files requests TARGET
        ```

        A request must reach ESR before the end of its next window.
        """,
        escalation=Alert(
            "FilesHeldForADay",
            after="5m",
            critical=True,
            query=(
                'max by (vpd) (esrbridge_attention_seconds{what="file-held"} '
                "unless on (vpd, what, code) esrbridge_attention_acknowledged) > 86400"
            ),
            summary="a file has been on hold for a day and may be blocking later files",
            runbook="""
            A file has been on hold for a day, so the LMS is falling behind ESR. Follow [FileHeld](#fileheld) now.
            """,
        ),
    )
    FILE_QUARANTINED = Declaration(
        "file-quarantined",
        meaning="a file was rejected and has been quarantined",
        advice="Ask for the file to be sent again, correct the profile and recheck the file, or discard it. "
        "If it came too late (F015), get a full file. A staff list belongs in from-posts; check its columns.",
        severity=Severity.URGENT,
        page="files",
        section="files",
        command=Command("files list"),
        alert=Alert("FileRefused", after="5m", by_code=True),
        topic=Topic.FILES,
        runbook="""
        A file was rejected as a whole. `esrbridge files show TARGET NAME` gives the code and line. If the profile is
        wrong, correct it and run `esrbridge files recheck TARGET NAME --why REASON`. Otherwise ask the sender for a
        corrected file.

        The issue ends with a valid file of the same name, a later full file, or `files discard`. An export of
        completions counts as the replacement only if it comes within 12 hours and has at least as many rows. Otherwise
        send the missing rows, then discard the file.
        """,
    )
    FILE_STUCK = Declaration(
        "file-stuck",
        meaning="a file has made no progress for an hour",
        advice="Check whether the services are waiting for anything. If they are not, resync the trust.",
        severity=Severity.URGENT,
        page="files",
        section="files",
        command=Command("files list"),
        alert=Alert("FileStuck", after="10m", critical=True),
        topic=Topic.FILES,
        runbook="""
        A file has made no progress for an hour. Check each service's `/health/ready` and fix what it is waiting for. If
        none is waiting, messages were lost, so [resync the trust](recovery.md#after-a-lost-broker).
        """,
    )
    FILE_LOST = Declaration(
        "file-lost",
        meaning="a file was lost from the archive before it was fully read",
        advice="Ask the sender for the same file, then put it in its folder.",
        severity=Severity.URGENT,
        page="files",
        section="files",
        command=Command("files list"),
        alert=Alert("FileLost", after="5m"),
        topic=Topic.FILES,
        runbook="""
        A file vanished from the archive before it was fully read. `esrbridge files list TARGET` shows it with F019. Ask
        its sender for the same file and put it into its folder, or have an HTTP batch posted again.
        """,
    )
    STEP_LATE = Declaration(
        "step-late",
        meaning="a scheduled step did not finish on time",
        advice="Check what is blocking the step. Fix the cause, then run the step.",
        section="steps",
        command=Command("nights show"),
        alert=Alert(
            "NightlyStepLate",
            after="5m",
            query=(
                "max by (service, step, vpd) (esrbridge_late_steps) > 0 "
                "unless on (vpd, step) "
                'label_replace(esrbridge_attention_acknowledged{what="step-late"}, "step", "$1", "code", "(.*)")'
            ),
            summary="step {{ $labels.step }} in {{ $labels.service }} did not finish on time",
        ),
        topic=Topic.INSTALLATION,
        runbook="""
        A [scheduled step](operating.md#scheduled-steps) is half an hour late. Run `esrbridge nights show TARGET`. If
        the step is still `due`, check that its service is up. If it is `running`, wait, because a first load can take
        several rounds. If it `failed`, fix what its code names, or report the log line `step failed` as a bug.
        """,
        escalation=Alert(
            "CompletionFileLate",
            after="30m",
            critical=True,
            query=(
                'max by (vpd) (esrbridge_late_steps{step="completion-file"}) > 0 '
                'unless on (vpd) esrbridge_attention_acknowledged{what="step-late", code="completion-file"}'
            ),
            summary="tonight's completion file has not been sent to ESR",
            runbook="""
            A trust's completion file has not left an hour after its cut-off. Follow [NightlyStepLate](#nightlysteplate)
            for the step `completion-file`, and check the [connection to ESR](#connectionwaits).
            """,
        ),
    )
    LMS_WAITS = Declaration(
        "lms-waits",
        meaning="the LMS or its folder is unavailable, or rejects the bridge's requests",
        advice="Fix the problem shown by the error code.",
        severity=Severity.URGENT,
        notify_after=timedelta(hours=1),
        page="lms",
        command=Command("doctor"),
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
        * `LMS_MISCONFIGURED`: follow the [finding's](lms-codes.md) message. If a token or secret was refused, get a new
          one and save it in the file that `bridge.yaml` names.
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
            summary=(
                "LMS updates have been paused for a day, so starters have no account and leavers are not suspended"
            ),
            runbook="""
            The LMS has been unusable for a day, so starters have no accounts and leavers keep theirs. Follow
            [LmsWaits](#lmswaits), and escalate to its administrators.
            """,
        ),
    )
    SUSPENSIONS = Declaration(
        "suspensions",
        meaning="the number of accounts to suspend is over the trust's daily limit",
        advice="Ask HR whether these people have left. Then approve or reject the suspensions.",
        severity=Severity.URGENT,
        page="guards",
        command=Command("approvals list"),
        alert=Alert("SuspensionsWait", after="15m"),
        topic=Topic.LMS,
        runbook="""
        The day's suspensions are over [the limit](accounts.md#too-many-suspensions), and none has been made. Ask HR
        whether these people have left.

        ```sh
        esrbridge approvals list TARGET
        esrbridge approvals show TARGET suspensions
        esrbridge approvals approve TARGET suspensions --checksum CHECKSUM --why REASON
        esrbridge approvals reject TARGET suspensions --checksum CHECKSUM --why REASON
        ```

        If they have, [approve](approvals.md) the suspensions, giving the checksum that you saw. If not, reject them and
        have ESR corrected. Their accounts and jobs then stay open. `--only` decides some of them.
        """,
    )
    MATCHES = Declaration(
        "matches",
        meaning="a person may already have an account, or theirs was deleted",
        advice="Decide which account is theirs, or whether they get a new one.",
        page="matches",
        command=Command("accounts matches"),
        alert=Alert("MatchesWait"),
        topic=Topic.LMS,
        runbook="""
        Someone may already have an account, or theirs was deleted. They get nothing until you decide.
        [Answer the questions](matching.md#answer-the-questions).
        """,
    )
    LINKS_REFUSED = Declaration(
        "links-refused",
        since="0.4.0",
        meaning="an operator linked a person to an account, but the link could not be made",
        advice="Link the person again, or acknowledge that their present account is right.",
        page="lms",
        command=Command("accounts waiting"),
        alert=Alert("LinksRefused"),
        topic=Topic.LMS,
        runbook="""
        The account that an operator chose was missing, was someone else's, contradicted the person's details or was
        refused by the LMS. The person kept their account or was matched afresh, so their earlier training may be in
        another one. `esrbridge accounts waiting TARGET` lists them with the reason. [Link them again](matching.md), or
        acknowledge the issue.
        """,
    )
    ACCOUNTS_MISSING = Declaration(
        "accounts-missing",
        meaning="a person has had no account for more than a day",
        advice="Check why the LMS did not create the account.",
        page="lms",
        alert=Alert("AccountsMissing"),
        topic=Topic.LMS,
        runbook="""
        People have had no account for more than a day. `esrbridge accounts waiting TARGET` lists them. Follow
        [ChangesOverdue](#changesoverdue).
        """,
    )
    CHANGES_OVERDUE = Declaration(
        "changes-overdue",
        since="0.3.0",
        meaning="work on the LMS has been pending for more than a day",
        advice="Check why the LMS is not taking the changes. It may be busy, slow or not collecting its files.",
        page="lms",
        command=Command("doctor"),
        alert=Alert("ChangesOverdue"),
        topic=Topic.LMS,
        runbook="""
        Work on the LMS has been pending for more than a day, whatever the cause. People who have no account yet are
        counted as `accounts-missing` instead. Run `esrbridge doctor TARGET`, and check whether
        [the LMS is waiting](#lmswaits), whether it keeps answering that it is busy (HTTP 429) and, with HR Import,
        whether Totara's scheduled import has run. The bridge keeps trying, and the issue ends when the work is done.
        """,
    )
    ACCOUNTS_REFUSED = Declaration(
        "accounts-refused",
        meaning="the LMS rejected an account",
        advice="Fix the problem shown by the error code.",
        page="lms",
        command=Command("accounts waiting"),
        alert=Alert("AccountsRefused", by_code=True),
        topic=Topic.LMS,
        runbook="""
        The LMS rejected an account. `esrbridge accounts waiting TARGET` gives the code.
        [Fix the cause and retry](lms-codes.md#rejections).
        """,
    )
    LEARNING_REFUSED = Declaration(
        "learning-refused",
        meaning="the LMS rejected a training record",
        advice="Fix the problem shown by the error code.",
        page="lms",
        alert=Alert("LearningRefused", by_code=True),
        topic=Topic.LMS,
        runbook="""
        The LMS rejected a training record, often because no certification has the mapping's ID number.
        `esrbridge status TARGET` gives the code. [Fix the cause and retry](lms-codes.md#rejections).
        """,
    )
    COMPLETIONS = Declaration(
        "completions",
        meaning="ESR has not accepted a completion or its withdrawal, and the bridge will not resend it unchanged",
        advice="Fix the problem shown by the error code. Then resend the completion or abandon it.",
        page="completions/cases",
        section="sent",
        command=Command("completions cases"),
        alert=Alert("CompletionsNeedSomebody", by_code=True),
        topic=Topic.COMPLETIONS,
        runbook="""
        A completion will not reach ESR until something is corrected. The list gives advice for each case:

        ```sh
        esrbridge completions cases TARGET
        esrbridge completions resend TARGET --file NAME --why REASON
        ```

        If ESR rejected the person or the content, correct that, and the completion is resent automatically. If ESR
        rejected the whole file or never answered (O201), resolve it with the service desk and resend each file. Use
        `completions settle` only for a completion that is not wanted.
        """,
    )
    ESR_WORKLIST = Declaration(
        "esr-worklist",
        meaning="ESR holds a wrong training record that only its administrator can change",
        advice="Give the worklist to the trust's ESR administrator.",
        page="worklist",
        section="sent",
        command=Command("completions worklist"),
        alert=Alert("EsrWorklistOpen"),
        topic=Topic.COMPLETIONS,
        runbook="""
        A completion was corrected or withdrawn, and ESR's interface cannot make the change. Give
        [the worklist](corrections.md#the-worklist) to ESR's administrator. An entry closes when ESR's feed shows the
        change. If the feed does not show it, close the entry with `completions done`.
        """,
        since="0.4.0",
    )
    ANSWERS_OVERDUE = Declaration(
        "answers-overdue",
        meaning="a confirmation from ESR is overdue",
        advice="Ask the ESR service desk what happened to the file.",
        page="completions",
        section="sent",
        command=Command("completions files"),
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
        ESR has not confirmed a completion in time. The bridge [resends it](completions.md#confirmations), and a late
        reply still counts. Find the file with `esrbridge completions files TARGET`, and ask ESR's service desk whether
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
    ANSWERS_ODD = Declaration(
        "answers-odd",
        meaning="a confirmation from ESR is unmatched or conflicts with another",
        advice="Follow the advice for its code.",
        page="completions/unmatched",
        section="sent",
        command=Command("completions unmatched"),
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
        [each code's advice](codes.md#esr-confirmations-of-completion-files), and then acknowledge the issue.
        """,
    )
    DEAD_LETTERS = Declaration(
        "dead-letters",
        meaning="a record could not be applied",
        advice="Fix the cause, then replay the record.",
        page="dead-letters",
        section="letters",
        command=Command("dead groups"),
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
        to see the causes, then [correct and replay the records](dead-letters.md). Hold any that are waiting for someone
        else.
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
            owner with `esrbridge dead assign`, and [correct it](dead-letters.md#correct-one-record).
            """,
        ),
    )
    REPLAYS = Declaration(
        "replays",
        meaning="a replay of failed records needs a second person's approval or was halted",
        advice="Approve it, or fix the cause and resume it.",
        page="dead-letter-runs",
        section="letters",
        command=Command("dead runs"),
        alert=Alert("ReplaysWait", by_code=True),
        topic=Topic.FAILED_RECORDS,
        runbook="""
        A replay needs a second person's approval, or has halted because too many records failed again. Check
        `esrbridge dead runs TARGET`. [Approve it](dead-letters.md#replay-many), or fix the cause and resume it.
        """,
    )
    DUPLICATES = Declaration(
        "duplicates",
        meaning="2 ESR records may be the same person",
        advice="Decide whether they are the same person. If they are, ask for ESR to be corrected.",
        page="duplicates",
        command=Command("people duplicates"),
        alert=Alert("DuplicatesSuspected"),
        topic=Topic.PEOPLE,
        runbook="""
        Two ESR records may be the same person. [Compare them and decide](people.md#duplicate-records), then ask for ESR
        to be corrected.
        """,
    )
    PLACEMENTS = Declaration(
        "placements",
        meaning="a placement is not linked to the employer's record, so no training crosses",
        advice="List the unlinked placements and follow the advice for each one.",
        command=Command("people links", "--state unlinked"),
        alert=Alert(
            "PlacementsNotLinked",
            query=(
                'sum by (vpd) (max by (vpd, code) (esrbridge_attention{what="placements"} '
                "unless on (vpd, what, code) esrbridge_attention_acknowledged)) > 0"
            ),
        ),
        topic=Topic.PEOPLE,
        runbook="""
        A [placement](agreements.md#placements) is not linked to the employer's record, so no training crosses.
        `esrbridge people links TARGET --state unlinked` gives the reason. For `no-agreement`, check `employer_vpd` and
        both trusts' settings. For `unknown-number` or `details-differ`, check the number, last name and birth date with
        the employer, and that its restriction includes the person.
        """,
    )
    POSTS_STALE = Declaration(
        "posts-stale",
        since="0.4.0",
        meaning="no staff list or GO file has been applied lately, so wards and managers may be out of date",
        advice="Deliver a new one. If you have, check why it was not applied.",
        section="files",
        alert=Alert("PostsStale"),
        page="staff-list",
        command=Command("staff-list status"),
        topic=Topic.FILES,
        runbook="""
        Nothing from the [source of posts](staff-list.md) has been applied for `posts.stale_after_days`. Everyone keeps
        their last posts, and starters have none. Put a new file in `from-posts`, or restart the job that exports it.
        """,
    )
    POSTS_UNMATCHED = Declaration(
        "posts-unmatched",
        since="0.4.0",
        meaning="the staff list or GO feed does not fit the people in ESR's feed, so wards or managers are missing",
        advice="Check the rows and people concerned, and correct the report.",
        alert=Alert("PostsUnmatched", by_code=True),
        page="staff-list",
        command=Command("staff-list status"),
        topic=Topic.PEOPLE,
        runbook="""
        `esrbridge staff-list status TARGET` lists them. With `unknown-number` or `unknown-manager`, a row has a number
        that nobody has in ESR's feed; it is joined if that person arrives. A manager who has left counts too.
        With `no-row`, an employee is not in the
        [list](staff-list.md), and keeps any earlier posts. With `unreadable-row`, a row was left out for the reason
        given. Correct the report's filters or the record in ESR, or acknowledge a difference that you expect.
        """,
    )
    RESTRICTION = Declaration(
        "restriction",
        meaning="a restriction was changed in bridge.yaml but has not been applied yet",
        advice="Check who it affects, then apply it.",
        command=Command("people restriction show"),
        alert=Alert("RestrictionNotApplied"),
        topic=Topic.PEOPLE,
        runbook="""
        The choice of people was changed in `bridge.yaml` and awaits review.
        [Check its effect and apply it](people.md#which-people), or revert the edit.
        """,
    )
    SETTINGS = Declaration(
        "settings",
        meaning="some of the trust's settings are invalid or cannot be used, so they are not active",
        advice="Run `esrbridge check` and fix the errors it lists.",
        page="settings",
        section="settings",
        alert=Alert(
            "SettingsFaulty",
            after="5m",
            query=(
                "max by (vpd) (esrbridge_settings_faults) > 0 "
                'unless on (vpd) esrbridge_attention_acknowledged{what="settings"}'
            ),
        ),
        topic=Topic.INSTALLATION,
        runbook="""
        A trust's settings are invalid, so its previous ones are still active, except for
        [revoked rights](access.md#revoke-access). Or a service cannot use one of them, such as a token whose file is
        gone. The console's *Settings* page and that service's log have the cause. Run `esrbridge check PATH` and
        correct what it lists.
        """,
    )
    PROFILE_INCOMPLETE = Declaration(
        "profile-incomplete",
        since="0.4.0",
        meaning="the trust's ESR profile is invalid or lacks something, so files are not being read or written",
        advice="Run `esrbridge check` and fix the errors it lists.",
        page="settings",
        section="files",
        alert=Alert("ProfileIncomplete", after="5m", critical=True),
        topic=Topic.FILES,
        runbook="""
        The bridge cannot do all its work with the trust's [profile](your-esr.md). Run `esrbridge check PATH`, which
        names what is missing. Waiting files and completions go on once it is corrected.
        """,
    )
    UPGRADE_UNFINISHED = Declaration(
        "upgrade-unfinished",
        since="0.3.0",
        meaning="a service has run an earlier release than the others for half an hour, so new features are waiting",
        advice="Replace or stop the named service's remaining processes, or go back with all the services.",
        section="settings",
        alert=Alert("UpgradeUnfinished", after="5m", by_code=True),
        topic=Topic.INSTALLATION,
        runbook="""
        An [upgrade](upgrading.md#while-two-releases-run) has stopped halfway. Find out why the named service was not
        replaced, with `kubectl get pods` or `docker compose ps`. If no earlier process is left, a lost machine's
        database sessions are still open. In `pg_stat_activity`, their `application_name` does not end in the new
        version; end them with `pg_terminate_backend`.
        """,
    )
    NOTIFICATIONS_FAILING = Declaration(
        "notifications-failing",
        meaning="notifications are not reaching a recipient",
        advice="Correct the recipient or the channel's settings, then run `esrbridge notify test`.",
        page="settings",
        section="notifications",
        alert=Alert("NotificationsFailing", after="15m", by_code=True),
        topic=Topic.INSTALLATION,
        runbook="""
        Notifications are not reaching a recipient. The trust's *Settings* page names the recipient and the reason.
        Correct or remove it, then run `esrbridge notify test TARGET`. A delivered message ends the issue.
        """,
    )
    FULL_FILE_NEEDED = Declaration(
        "full-file-needed",
        meaning="a full file is needed, to replace a discarded file or for people who moved into scope or were erased",
        advice="Request a full file from ESR.",
        page="full-file",
        section="files",
        command=Command("files request", "--why REASON"),
        alert=Alert("FullFileNeeded"),
        topic=Topic.FILES,
        runbook="""
        An ESR file was discarded, so its changes are missing. With the code `moved-into-scope`, people
        [whose details were not stored](data-protection.md#people-out-of-scope) now need accounts. With
        `returned-after-erasure`, an [erased person is back](data-protection.md#someone-comes-back) without their
        training. Run `esrbridge files request TARGET --why REASON`. For a discarded file, the issue returns if the full
        file is two days late; for people, it stays until the file has come.
        """,
    )
    JOBS_REFUSED = Declaration(
        "jobs-refused",
        meaning="the LMS rejected a job assignment, organisation or position",
        advice="Fix the problem shown by the error code.",
        page="lms",
        alert=Alert("JobsRefused", by_code=True),
        topic=Topic.LMS,
        runbook="""
        Totara rejected a job assignment, organisation or position. `esrbridge status TARGET` gives the code.
        [Fix the cause and retry](lms-codes.md#rejections).
        """,
    )
    NOTHING_MAPPED = Declaration(
        "nothing-mapped",
        meaning="no competences are mapped, so training does not count between ESR and the LMS",
        advice="Map competences to certifications.",
        page="mappings",
        section="mappings",
        command=Command("mappings proposal"),
        alert=Alert("NothingMapped"),
        topic=Topic.TRAINING,
        runbook="""
        Training is arriving but nothing is mapped, so none of it counts on the other side.
        [Map the competences](mapping.md#map-competences).
        """,
    )
    MONTH_NOT_CLOSED = Declaration(
        "month-not-closed",
        meaning="a month's compliance figures are still provisional after 7 days",
        advice="Supply what the month is waiting for, or ask an approver to close it or leave it out.",
        page="compliance/months",
        section="requirements",
        command=Command("reports months list"),
        alert=Alert("MonthNotClosed"),
        topic=Topic.TRAINING,
        runbook="""
        The board pack lacks this month. The list of months says [what it waits for](month-ends.md#when-a-month-closes).
        """,
        since="0.4.0",
    )
    MONTH_IN_DOUBT = Declaration(
        "month-in-doubt",
        meaning="a closed month has another figure since a recall",
        advice="Ask an approver to restate the month, or to keep its figure.",
        page="compliance/months",
        section="requirements",
        command=Command("reports months list"),
        alert=Alert("MonthInDoubt"),
        topic=Topic.TRAINING,
        runbook="""
        The board pack still shows the old figure, with a caveat, until an approver
        [decides](month-ends.md#after-a-recall).
        """,
        since="0.4.0",
    )
    RECALL_WAITING = Declaration(
        "recall-waiting",
        meaning="a recall of false training needs approval",
        advice="Check whose training it covers, then approve or reject it.",
        page="recalls",
        section="mappings",
        command=Command("approvals list"),
        alert=Alert("RecallWaits"),
        topic=Topic.TRAINING,
        runbook="""
        Someone has selected training as false, or has said that a mapping was wrong. It still counts, and ESR still
        passes it on to other employers. Ask an approver to [decide the recall](recall.md#approve-it).
        """,
        since="0.4.0",
    )
    UNEXPLAINED_IN_ESR = Declaration(
        "unexplained-in-esr",
        meaning="ESR was sent completions for which the LMS shows no training",
        advice="Open a recall to list them. Nothing changes until it is approved.",
        page="recalls",
        section="mappings",
        command=Command("completions recall open", "--basis unknown --sent unasked --why REASON"),
        alert=Alert("UnexplainedCompletionsInEsr"),
        topic=Topic.TRAINING,
        runbook="""
        They were sent before their basis was known, usually before an upgrade, and they still count.
        [List them](prior-learning.md#unexplained-renewals-that-esr-already-has), and recall those that are false.
        """,
        since="0.4.0",
    )
    RECALL_ORIGINS = Declaration(
        "recall-origins",
        meaning="recalled training is still in the system where it was entered, which shows those people as trained",
        advice="Remove the records on the recall's list of origins there.",
        page="recalls",
        section="mappings",
        command=Command("completions recall list"),
        alert=Alert("RecalledOriginsRemain", after="1d"),
        topic=Topic.TRAINING,
        runbook="""
        A recall withdraws copies, and never deletes an original. Until the LMS's or ESR's administrator removes the
        records on [the list `origins`](recall.md#follow-it), that system does not ask these people to train.
        """,
        since="0.4.0",
    )
    MAPPING_DRAFT = Declaration(
        "mapping-draft",
        meaning="a draft of the mappings needs approval",
        advice="Preview it, then apply or discard it.",
        page="mappings",
        section="mappings",
        command=Command("mappings preview"),
        alert=Alert("MappingDraftWaits", after="1d"),
        topic=Topic.TRAINING,
        runbook="""
        A draft of the mappings is waiting. The bridge may have written it for a new version of a competence. Ask an
        approver to [preview it](mapping.md#map-competences), then apply or discard it.
        """,
    )
    SUBJECTS_DIFFER = Declaration(
        "subjects-differ",
        since="0.3.0",
        meaning="a mapping joins different subjects, levels or topics, so untrained people may count as trained",
        advice="Correct the mapping, or acknowledge this issue if it is intended.",
        page="mappings",
        section="mappings",
        command=Command("mappings check"),
        alert=Alert("SubjectsDiffer"),
        topic=Topic.TRAINING,
        runbook="""
        A mapping is active, although the names of its competence and its certification suggest
        [different training](mapping.md#different-subjects-levels-and-topics) and nobody has confirmed it.
        `mappings check` lists it as MW10 or MW11. Correct it, and say that it [was wrong](mapping.md#after-a-change).
        If it is intended, give it `confirmed: true` or acknowledge the issue.
        """,
    )
    MAPPING_REPLACED = Declaration(
        "mapping-replaced",
        since="0.4.0",
        meaning="a mapping was changed or removed, and the training that was copied under it may be false",
        advice="Say whether it ended or was wrong.",
        page="mappings",
        section="mappings",
        command=Command("mappings show"),
        alert=Alert("MappingReplaced", after="1d"),
        topic=Topic.TRAINING,
        runbook="""
        ESR or the LMS keeps training that no mapping covers any more. Ask an approver to say whether the mapping
        [ended or was wrong](mapping.md#after-a-change). The second opens a recall.
        """,
    )
    MAPPINGS_INVALID = Declaration(
        "mappings-invalid",
        since="0.4.0",
        meaning="the mappings in bridge.yaml have an error or need a confirmation, so an edit may not be active",
        advice="Correct them, or add 'confirmed: true' to a mapping whose names differ on purpose.",
        page="mappings",
        section="mappings",
        command=Command("mappings check"),
        alert=Alert("MappingsInvalid"),
        topic=Topic.TRAINING,
        runbook="""
        The mappings in `bridge.yaml` fail [the checks](mapping.md#mappings-in-the-settings). If an edit caused this,
        the earlier mappings stay active, as `mappings show` lists them. Correct what `mappings check` reports.
        """,
    )
    REQUIREMENTS_DRAFT = Declaration(
        "requirements-draft",
        meaning="a draft of the training requirements needs approval",
        advice="Preview it, then apply or discard it.",
        page="requirements",
        section="requirements",
        alert=Alert("RequirementsDraftWaits", after="1d"),
        topic=Topic.TRAINING,
        runbook="""
        A draft of the requirements is waiting. Ask an approver to [preview it](requirements.md#change-them), then apply
        or discard it.
        """,
    )
    REQUIREMENTS_JUMP = Declaration(
        "requirements-jump",
        since="0.4.0",
        meaning="the number of training requirements has jumped",
        advice="Correct the cause in ESR, the LMS or the rules. If the change is right, acknowledge this issue.",
        page="requirements",
        section="requirements",
        command=Command("requirements check"),
        alert=Alert("RequirementsJump"),
        topic=Topic.TRAINING,
        runbook="""
        `esrbridge requirements check TARGET` gives the numbers. Look for a reorganisation, an edit of `bridge.yaml`, or
        requirements that were added or ended at their source. Correct that, or [accept
        it](requirements.md#changes-that-need-attention).
        """,
    )
    RULE_UNMATCHED = Declaration(
        "rule-unmatched",
        since="0.4.0",
        meaning="a requirement rule, or one of its values, no longer matches anybody",
        advice="Correct the rule. If nobody should match it for now, acknowledge this issue.",
        page="requirements",
        section="requirements",
        command=Command("requirements check"),
        alert=Alert("RuleUnmatched"),
        topic=Topic.TRAINING,
        runbook="""
        `esrbridge requirements check TARGET` names the rule. Its people may have moved to a new ward, or their job role
        may have a new name, so that they need nothing now. Correct the rule. If the post is only vacant, [accept
        it](requirements.md#changes-that-need-attention).
        """,
    )
    RULE_NAME_REUSED = Declaration(
        "rule-name-reused",
        since="0.4.0",
        meaning="ESR has given a name that a requirement rule uses to something else",
        advice="Put the ID of the right one in the rule. If the rule is right, acknowledge this issue.",
        page="requirements",
        section="requirements",
        command=Command("requirements check"),
        alert=Alert("RuleNameReused"),
        topic=Topic.TRAINING,
        runbook="""
        `esrbridge requirements check TARGET` says what the rule applies to now. Replace the name with the ID of the
        organisation, position or competence that you mean, or [accept it](requirements.md#changes-that-need-attention).
        """,
    )
    REQUIREMENTS_EMPTY = Declaration(
        "requirements-empty",
        since="0.4.0",
        meaning="ESR's latest full file has no training requirements",
        advice="Ask the ESR team for a complete file. To keep the earlier requirements, acknowledge this issue.",
        page="requirements",
        section="requirements",
        command=Command("requirements check"),
        alert=Alert("RequirementsEmpty"),
        topic=Topic.TRAINING,
        runbook="""
        The earlier requirements still apply. Ask for a full file that has them, or [accept
        it](requirements.md#changes-that-need-attention). If the trust no longer keeps requirements in ESR, set
        `esr_requirements: ignored`.
        """,
    )
    REQUIREMENT_UNUSABLE = Declaration(
        "requirement-unusable",
        since="0.4.0",
        meaning="a training requirement from ESR cannot be applied",
        advice="Have it corrected in ESR, or add a rule in its place and acknowledge this issue.",
        page="requirements",
        section="requirements",
        command=Command("requirements check"),
        alert=Alert("RequirementUnusable"),
        topic=Topic.TRAINING,
        runbook="""
        `esrbridge requirements check TARGET` lists these as QW07 and QW08, each with what to do. If you add a rule in
        its place and it stays in ESR, acknowledge the issue.
        """,
    )
    MISSING_IN_ESR = Declaration(
        "missing-in-esr",
        meaning="a completion that ESR confirmed is missing from its latest full file",
        advice="Ask the ESR service desk whether it was removed on purpose.",
        page="completions",
        section="sent",
        command=Command("completions differences"),
        alert=Alert("MissingInEsr"),
        topic=Topic.TRAINING,
        runbook="""
        ESR's latest full file lacks a completion that it had confirmed. List these with
        `esrbridge completions differences TARGET`, and ask ESR's service desk. The bridge does not resend them, because
        they may have been removed on purpose.
        """,
    )
    ASSIGNMENTS_UNREAD = Declaration(
        "assignments-unread",
        meaning="requirements come from the LMS, but its assignments have not been read in the last 2 days",
        advice="Check that the LMS is reachable and has this release's plugin, or take requirements from rules.",
        page="lms",
        alert=Alert("AssignmentsUnread", after="1h"),
        topic=Topic.TRAINING,
        runbook="""
        Figures use the last complete read, and count nothing if there is none. Only
        [Totara plugin 6.0 and Moodle plugin 5.0](lms-requirements.md) list assignments, with the driver `totara-plugin`
        or `moodle-plugin`. Run `esrbridge doctor TARGET`, and look for `failed to read assignments` in the log of
        `ingest`. If both are clear, events were lost: run `esrbridge resync TARGET --why TEXT`.
        """,
        since="0.4.0",
    )
    MISSING_IN_LMS = Declaration(
        "missing-in-lms",
        meaning="training was included in upload files 3 times but is still not in the LMS",
        advice="Check that the files are being submitted, and check the import log in the LMS.",
        page="lms",
        alert=Alert("MissingInLms"),
        topic=Topic.TRAINING,
        runbook="""
        Training was in three upload files but is still not in Totara. `esrbridge mappings warnings TARGET` lists it as
        RW18. Check that the files are [being submitted](lms-totara.md#upload-training), and read Totara's import
        report.
        """,
    )
    COMPLETIONS_PARKED = Declaration(
        "completions-parked",
        meaning="a completion has been waiting a week for ESR to send the person's record",
        advice="Check the learner's ID number in the LMS.",
        page="files",
        section="sent",
        command=Command("files list"),
        alert=Alert("CompletionsParked"),
        topic=Topic.TRAINING,
        runbook="""
        A completion has waited a week for ESR to send its person. The learner's ID number in the LMS is probably wrong:
        it needs ESR's person ID, not the employee number. `GET /v1/trusts/{vpd}/parked` at `competency` lists the
        lines. Correct the ID number, send the completion again, and acknowledge the issue, because the first line keeps
        waiting.
        """,
    )
    REPAIRS = Declaration(
        "repairs",
        meaning="repairs to the LMS need approval, because they are over the daily limit or come from a first check",
        advice=("Check that it is the right site, and what would be overwritten. Then approve or reject the repairs."),
        page="reconciliation",
        section="reconciliation",
        command=Command("approvals list"),
        alert=Alert("RepairsHeld", after="5m"),
        topic=Topic.RECONCILIATION,
        runbook="""
        The nightly check found more to repair than the daily limit, or is
        [a first check](reconciliation.md#repairs-that-wait). Make sure that `lms.url` is the right site, and ask
        whether it was restored, replaced or edited on purpose.

        ```sh
        esrbridge approvals show TARGET repairs --reveal
        esrbridge approvals approve TARGET repairs --checksum CHECKSUM --why REASON
        ```

        Rejecting them leaves the LMS as it is, and needs no more attention. An approved repair
        [can usually be undone](reconciliation.md#undo-a-repair).
        """,
    )
    LMS_DIFFERS = Declaration(
        "lms-differs",
        meaning="a check found differences in the LMS that have not been repaired yet",
        advice="Run `esrbridge reconcile`, or wait for the nightly run.",
        page="reconciliation",
        section="reconciliation",
        command=Command("reconcile"),
        alert=Alert("LmsDiffers"),
        topic=Topic.RECONCILIATION,
        runbook="""
        A check, usually a dry run, found differences that have not been repaired. Run `esrbridge reconcile TARGET`, or
        wait for the night.
        """,
    )
    DIFFERENCES = Declaration(
        "differences",
        meaning="an account or training record differs between ESR and the LMS, and needs a decision",
        advice="Follow the advice for each one, then repair or accept it.",
        page="reconciliation",
        section="reconciliation",
        command=Command("reconciliation list"),
        alert=Alert("DifferencesNeedDecision"),
        topic=Topic.RECONCILIATION,
        runbook="""
        ESR and the LMS disagree about an account or a training record.
        [Repair or accept each difference](reconciliation.md#differences-that-need-a-decision).
        """,
    )
    LMS_UNCHECKED = Declaration(
        "lms-unchecked",
        meaning="the LMS could not be read, so it has not been checked",
        advice="Fix the problem shown by the error code, then run `esrbridge reconcile`.",
        page="reconciliation",
        section="reconciliation",
        command=Command("reconcile"),
        alert=Alert("LmsUnchecked"),
        topic=Topic.RECONCILIATION,
        runbook="""
        The LMS could not be read in ten attempts. Fix the cause as for [LmsWaits](#lmswaits), then run
        `esrbridge reconcile TARGET`.
        """,
    )
    ESR_COMPLETIONS = Declaration(
        "esr-completions",
        since="0.4.0",
        meaning="completions for ESR need approval: they may not be training, are unusually many, or expire too late",
        advice="Check in the LMS whether the training took place. Then approve or reject the completions.",
        page="guards",
        command=Command("approvals list"),
        alert=Alert("EsrCompletionsHeld", after="15m"),
        topic=Topic.TRAINING,
        runbook="""
        A course or the whole trust has [far more completions than usual](approvals.md#surges), or one expires years too
        late. Ask whether a course was edited, a mapping added or a file uploaded. For
        [prior learning](prior-learning.md), read the reason in the LMS. If the plugin cannot tell what a course's
        learners did, [decide once for that course](prior-learning.md#decide-once-for-a-course).

        ```sh
        esrbridge approvals show TARGET esr-completions
        esrbridge approvals approve TARGET esr-completions --checksum CHECKSUM --why REASON
        esrbridge approvals reject TARGET esr-completions --checksum CHECKSUM --why REASON
        ```

        A rejected completion is not sent. Unless its basis is in doubt, it counts for compliance until it is corrected
        in the LMS or [recalled](recall.md).
        """,
    )
    ACCOUNT_UPDATES = Declaration(
        "account-updates",
        since="0.4.0",
        meaning="account updates wait: ID numbers that do not match ESR's, or one field of unusually many accounts",
        advice="Look at the values. For many, check ESR's last file and the settings. Then approve or reject them.",
        page="guards",
        command=Command("approvals list"),
        alert=Alert("AccountUpdatesHeld", after="15m"),
        topic=Topic.LMS,
        runbook="""
        [A mass update](approvals.md#surges) of accounts is on hold. Their other fields are kept up to date. See the
        values with `esrbridge approvals show TARGET account-updates --reveal`. If they are wrong, reject them, and
        correct ESR, the profile or `accounts.fields`.

        The group `idnumber unmatched` has [accounts that your own import cannot
        match](own-import.md#correct-existing-accounts). They may have no job and no training until you approve.
        """,
    )
    JOB_UPDATES = Declaration(
        "job-updates",
        since="0.4.0",
        meaning="unusually many job assignments would change, or one that an administrator entered would be replaced",
        advice="Check them with HR or the LMS's administrator. Then approve or reject the updates.",
        page="guards",
        command=Command("approvals list"),
        alert=Alert("JobUpdatesHeld", after="15m"),
        topic=Topic.LMS,
        runbook="""
        [A mass update](approvals.md#surges) of jobs is on hold. It could change who must do which training. See the
        values with `esrbridge approvals show TARGET job-updates`. If they are wrong, reject them, and correct ESR or
        the settings. Some changes to [an administrator's jobs](accounts.md#jobs-that-an-administrator-entered) always
        wait.
        """,
    )
    TRAINING_ASSIGNS = Declaration(
        "training-assigns",
        since="0.4.0",
        meaning="recording training still assigns people to its certification, so they must renew it in any job",
        advice="Set lms.plugin.assign to false to stop that, or to true to keep it.",
        severity=Severity.ADVANCE,
        alert=Alert("TrainingAssigns"),
        topic=Topic.TRAINING,
        runbook="""
        The trust recorded training in Totara before 0.4, and keeps that behaviour until it
        [chooses](upgrading.md#choose-whether-training-assigns-people). Neither choice removes an assignment unasked.
        """,
    )
    ASSIGNMENT_REMOVALS = Declaration(
        "assignment-removals",
        since="0.4.0",
        meaning="the LMS still has individual assignments that the bridge made when it recorded training",
        advice="Check who would stop being required to do the training. Then approve or reject the removals.",
        page="guards",
        command=Command("approvals list"),
        alert=Alert("AssignmentRemovalsHeld"),
        topic=Topic.TRAINING,
        runbook="""
        See them with `esrbridge approvals show TARGET assignment-removals`, and
        [decide them](approvals.md#the-bridges-own-assignments). One that returns unchanged after approval could not be
        removed: check the person's record in Totara's completion editor, or remove the assignment there.
        """,
    )
    ESR_WITHDRAWALS = Declaration(
        "esr-withdrawals",
        meaning="the number of completions to withdraw from ESR is over the trust's daily limit",
        advice="Check whether the LMS has lost data. Then approve or reject the withdrawals.",
        page="guards",
        command=Command("approvals list"),
        alert=Alert("EsrWithdrawalsHeld", after="15m"),
        topic=Topic.TRAINING,
        runbook="""
        The LMS has removed more completions than [the daily limit](corrections.md#too-many-withdrawals). Ask its
        administrators whether that was intended.

        ```sh
        esrbridge approvals show TARGET esr-withdrawals
        esrbridge approvals approve TARGET esr-withdrawals --checksum CHECKSUM --why REASON
        esrbridge approvals reject TARGET esr-withdrawals --checksum CHECKSUM --why REASON
        ```

        Approving withdraws them from ESR. Rejecting keeps them there and writes them back to the LMS. Reject them even
        if you restore the LMS from a backup, because a restore does not cancel a removal.
        """,
    )
    LMS_WITHDRAWALS = Declaration(
        "lms-withdrawals",
        meaning="the number of training records to withdraw from the LMS is over the trust's daily limit",
        advice="Check that they were removed from ESR on purpose. Then approve or reject the withdrawals.",
        page="guards",
        command=Command("approvals list"),
        alert=Alert("LmsWithdrawalsHeld", after="15m"),
        topic=Topic.TRAINING,
        runbook="""
        ESR has removed more records than the daily limit. Ask whether that was intended, and use the commands above
        with the ID `lms-withdrawals`. Approving removes the training from the LMS, and rejecting keeps it.
        """,
    )
    VALUES_NOT_CLEARED = Declaration(
        "values-not-cleared",
        meaning="ESR has cleared a value, but the import cannot clear it in the LMS",
        advice="Clear the value in the LMS, then acknowledge this issue.",
        command=Command("accounts waiting"),
        alert=Alert("ValuesNotCleared"),
        topic=Topic.LMS,
        runbook="""
        ESR cleared a value that HR Import cannot clear. `esrbridge accounts waiting TARGET` lists these under
        `uncleared`. Clear them in Totara and acknowledge the issue, or
        [let HR Import erase values](lms-totara.md#accounts-through-hr-import).
        """,
    )
    UPCOMING_SUSPENSIONS = Declaration(
        "upcoming-suspensions",
        meaning="the number of accounts to suspend on a coming day is over the trust's daily limit",
        advice="Check the leavers with HR, then approve or reject them in advance.",
        severity=Severity.ADVANCE,
        page="guards",
        command=Command("approvals list"),
        alert=Alert("UpcomingSuspensionsOverLimit"),
        topic=Topic.LMS,
        runbook="""
        A day in the next 14 will exceed the limit. Check the leavers with HR, then
        [approve the day in advance](accounts.md#too-many-suspensions). This issue does not change a command's exit
        code.
        """,
    )
    ERASURE_UNFINISHED = Declaration(
        "erasure-unfinished",
        meaning="an erasure from an earlier day has not finished, so some of the person's data is still stored",
        advice="Check that the services that have not finished are running. In a folder, the next run finishes it.",
        command=Command("people retention"),
        alert=Alert("ErasureUnfinished"),
        topic=Topic.PEOPLE,
        runbook="""
        An [erasure](data-protection.md#erasure) requested before today has not finished.
        `esrbridge people retention TARGET` lists the person IDs and the services that have not finished. In a folder,
        run `esrbridge once TARGET`. With services, look for [ServiceDown](#servicedown) or
        [MessagesUnpublished](#messagesunpublished), first in the people service, because the others wait for it. Each
        service then finishes by itself. `ingest` also waits until it can write [the record](recovery.md#erasures) to
        both of its disks.
        """,
    )
    ERASURES_HELD = Declaration(
        "erasures-held",
        since="0.3.0",
        meaning="unusually many people are past their retention period, so their erasure needs approval",
        advice="Check their leaving dates and the periods. Then approve or reject the erasures.",
        page="guards",
        command=Command("approvals list"),
        alert=Alert("ErasuresHeld"),
        topic=Topic.PEOPLE,
        runbook="""
        More people are past their [retention period](data-protection.md#retention) than one night may erase. List them
        with `esrbridge approvals show TARGET erasures`, and check the periods and their leaving dates. Have wrong dates
        corrected, and [approve](approvals.md) the others. The next retention step erases them. Raising
        `retention.max_erasures` releases nobody who is on hold.
        """,
    )
    ERASURE_RECORD = Declaration(
        "erasure-record",
        since="0.3.0",
        meaning="the record of erasures could not be applied, so erased people may be stored again",
        advice="Follow the runbook's advice for the code.",
        command=Command("people retention"),
        alert=Alert("ErasureRecord", by_code=True),
        topic=Topic.PEOPLE,
        runbook="""
        [The record of erasures](recovery.md#erasures) could not be applied. `esrbridge people retention TARGET` lists
        the stored people concerned.

        * `restored`: someone erased since the backup is stored again, and is still employed, merged with another
          record, or waiting for their account's suspension. Let the files since the backup load, or request a full
          file. Then they are erased by themselves; `esrbridge people erase` shows any obstacle. If they have really
          come back, acknowledge the issue.
        * `rejected`: a record is damaged or from another installation. It is now `erasures-rejected-*.txt`, in the
          trust's folder or the archive. If the database was restored, check the erasures since the backup against your
          own log of requests, and repeat any that are missing. Then delete the file.
        """,
    )
    LMS_UNHEALTHY = Declaration(
        "lms-unhealthy",
        since="0.3.0",
        meaning="the plugin reports a problem in the LMS",
        advice="Run `esrbridge doctor`, and follow its advice.",
        command=Command("doctor"),
        alert=Alert("LmsUnhealthy", by_code=True),
        topic=Topic.LMS,
        runbook="""
        The plugin reports a problem in the LMS, such as a stopped cron, a course that nobody can complete, or resets
        that wait for approval. `esrbridge doctor TARGET` has the details. [Fix it in the LMS](lms-codes.md#health). The
        issue clears with a folder's next run, or within an hour for services.
        """,
    )
    CERTIFICATION_MISSING = Declaration(
        "certification-missing",
        since="0.3.0",
        meaning="a mapping names a certification or course that the LMS does not have",
        advice="Correct its ID number in the LMS, or the mapping.",
        command=Command("mappings check"),
        alert=Alert("CertificationMissing"),
        topic=Topic.LMS,
        runbook="""
        An active mapping names an ID number that no certification or course has. `esrbridge mappings check TARGET`
        names it as ME06. Correct the LMS or the mapping. In Moodle, a course counts only while it tracks completion.
        """,
    )
    CANNOT_SIGN_IN = Declaration(
        "cannot-sign-in",
        since="0.3.0",
        meaning="an account has no working e-mail address, so no password can be sent to its owner",
        advice="Add an address in ESR, or set a password in the LMS and acknowledge this issue.",
        command=Command("accounts waiting", "--warnings"),
        alert=Alert("CannotSignIn"),
        topic=Topic.LMS,
        runbook="""
        An account has no working e-mail address, so the LMS can send no password.
        `esrbridge accounts waiting TARGET --warnings` lists these: the address is missing (A105), invalid (A104) or
        shared (A107). Correct it in ESR, and the password follows. Or set a password in the LMS, give it to the person,
        and acknowledge the issue.
        """,
    )
