"""The kinds of issue about the installation."""

from typing import Final

from shared.contracts.attention.declaration import Alert, Category, Declaration, NextCommand, Owner, Topic

TRUST_REMOVED: Final = Declaration(
    "trust-removed",
    meaning="the trust has been removed from the settings, so its data is not being processed",
    advice="Add the trust again, or acknowledge that it has left.",
    category=Category.INCIDENT,
    alert=Alert("TrustRemoved", after="5m", critical=True),
    topic=Topic.INSTALLATION,
    runbook="""
    A trust has disappeared from the settings and is not being served. Put it back. If it
    [has left](reference/plans.md#when-a-trust-leaves), acknowledge the incident or delete its data.
    """,
)

WORK_STOPPED: Final = Declaration(
    "work-stopped",
    meaning="work has stopped on its way to the LMS or ESR",
    advice="Run `esrbridge doctor`, and fix what it or the code names. The bridge then continues by itself.",
    advice_by_code={
        "to-esr ingest lms-silent": "No training has come from the LMS for a week. Restart its export, and send the "
        "days that were missed. If there really was none, acknowledge the incident.",
        "console services-differ": "The services hold different data, and a resync has not repaired it. Follow the "
        "runbook's steps for lost data.",
    },
    command=NextCommand("doctor"),
    category=Category.INCIDENT,
    alert=Alert("WorkStopped", after="10m", critical=True, by_code=True),
    topic=Topic.INSTALLATION,
    runbook="""
    A trust's work [is not getting through](hosting/monitoring.md#what-green-means). The code gives the direction
    (unless both are affected), the service and the place, followed by [the error](reference/codes.md) if there is one.
    For example, `to-esr outbound deliver/esr TRANSPORT_FOLDER` says that ESR's upload folder cannot be used. The
    service's log has the details. Nothing is lost, and the issue ends when the work goes on.

    | Place | What to check |
    |---|---|
    | `collect/…`, `deliver/…` | That [connection](connecting/connections.md), and the trust's folder of the same name |
    | `door/…` | That `from-` folder and its files, and the space in the archive |
    | `answers/esr`, `requests`, `completion-files`, `files-not-sent` | `to-esr`, `sent-to-esr` and the archive |
    | `…/totara`, `…/moodle` | The LMS, and the credentials with which it is read |
    | `lms-silent` | The LMS's export. Training came on most days, and now none has come for a week |
    | `unpublished`, `sweep`, or a queue | RabbitMQ |
    | `services-differ` | A resync has not repaired [lost data](hosting/recovery.md#after-a-database-failover) |
    | `not-running`, `not-compared`, or any other | Each service's `/health/ready` and log |
    """,
)

TRUST_PAUSED: Final = Declaration(
    "trust-paused",
    meaning="the trust is paused or has been handed over, so nothing is read or written for it here",
    advice="If it has moved, remove it from the settings. To serve it here, run `esrbridge admin resume`.",
    category=Category.INCIDENT,
    alert=Alert("TrustPaused"),
    topic=Topic.INSTALLATION,
    runbook="""
    The trust is [being moved or restored](hosting/moving.md). With the code `handed-over`, remove it from the settings
    once its new home works. With `by-administrator`, resume it after its import. With `importing`, an import is running
    or was killed: wait for it, or run it again.
    """,
)

STEP_LATE: Final = Declaration(
    "step-late",
    meaning="a scheduled step did not finish on time",
    advice="Check what is blocking the step. Fix the cause, then run the step.",
    command=NextCommand("admin nights show"),
    category=Category.INCIDENT,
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
    A [scheduled step](reference/operating.md#scheduled-steps) is half an hour late. Run
    `esrbridge admin nights show TARGET`. If the step is still `due`, check that its service is up. If it is `running`,
    wait, because a first load can take several rounds. If it `failed`, fix what its code names, or report the log line
    `step failed` as a bug.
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

SETTINGS: Final = Declaration(
    "settings",
    meaning="some of the trust's settings are invalid or cannot be used, so they are not active",
    advice="Run `esrbridge check` and fix the errors it lists.",
    page="settings",
    category=Category.TASK,
    owner=Owner.HOSTING,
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
    [revoked rights](reference/access.md#revoke-access). Or a service cannot use one of them, such as a token whose file
    is gone. The console's *Settings* page and that service's log have the cause. Run `esrbridge check PATH` and correct
    what it lists.
    """,
)


NOTIFICATIONS_FAILING: Final = Declaration(
    "notifications-failing",
    meaning="notifications are not reaching a recipient",
    advice="Correct the recipient or the channel's settings, then run `esrbridge admin notify test`.",
    advice_by_code={
        "LOGIN_REFUSED": "The hosting team must restore the mail account in `console.mail`. Messages wait until then.",
        "ACCESS_REFUSED": "Replace the channel's secret or URL. Its messages wait until then.",
    },
    page="settings",
    category=Category.TASK,
    owner=Owner.HOSTING,
    alert=Alert("NotificationsFailing", after="15m", by_code=True),
    topic=Topic.INSTALLATION,
    runbook="""
    Notifications are not reaching a recipient. The trust's *Settings* page names the recipient and the reason.
    Correct or remove it, then run `esrbridge admin notify test TARGET`. A delivered message ends the issue.

    * `LOGIN_REFUSED`: the mail server refuses the bridge's account. Save the new password or client secret in its file,
      unlock the account, or let it send as `console.mail.sender`. The waiting messages are then sent.
    * `ACCESS_REFUSED`: a webhook or chat service refuses the channel's secret or URL. Replace it in its file.
    """,
)
