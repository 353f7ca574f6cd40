"""The kinds of issue about training."""

from typing import Final

from shared.contracts.attention.declaration import (
    Alert,
    Category,
    Declaration,
    NextCommand,
    Owner,
    Topic,
    declare_approval,
)

NOTHING_MAPPED: Final = Declaration(
    "nothing-mapped",
    meaning="no competences are mapped, so training does not count between ESR and the LMS",
    advice="Map competences to certifications.",
    page="mappings",
    command=NextCommand("mappings proposal"),
    category=Category.TASK,
    alert=Alert("NothingMapped"),
    topic=Topic.TRAINING,
    runbook="""
    Training is arriving but nothing is mapped, so none of it counts on the other side.
    [Map the competences](reference/mapping.md#map-competences).
    """,
)

MONTH_NOT_CLOSED: Final = Declaration(
    "month-not-closed",
    meaning="a month's compliance figures are still provisional after 7 days",
    advice="Supply what the month is waiting for, or ask an approver to close it or leave it out.",
    page="compliance/months",
    command=NextCommand("reports months list"),
    needs_decision=True,
    category=Category.TASK,
    alert=Alert("MonthNotClosed"),
    topic=Topic.TRAINING,
    runbook="""
    The board pack lacks this month. The list of months says
    [what it waits for](reference/month-ends.md#when-a-month-closes).
    """,
)

MONTH_IN_DOUBT: Final = Declaration(
    "month-in-doubt",
    meaning="a closed month has another figure since a recall or a correction",
    advice="Ask an approver to restate the month, or to keep its figure.",
    page="compliance/months",
    command=NextCommand("reports months list"),
    needs_decision=True,
    category=Category.TASK,
    alert=Alert("MonthInDoubt"),
    topic=Topic.TRAINING,
    runbook="""
    The board pack still shows the old figure, with a caveat, until an approver
    [decides](reference/month-ends.md#after-a-recall).
    """,
)

RECALL_WAITING: Final = declare_approval(
    "recall-waiting",
    meaning="a recall of false training needs approval",
    advice="Check whose training it covers, then approve or reject it.",
    page="recalls",
    alert=Alert("RecallWaits"),
    topic=Topic.TRAINING,
    runbook="""
    Someone has selected training as false, or has said that a mapping was wrong. It still counts, and ESR still
    passes it on to other employers. Ask an approver to [decide the recall](reference/recall.md#approve-it).
    """,
)

UNEXPLAINED_IN_ESR: Final = Declaration(
    "unexplained-in-esr",
    meaning="ESR was sent completions for which the LMS shows no training, or only prior learning",
    advice="Open a recall to list them. Nothing changes until it is approved.",
    page="recalls",
    command=NextCommand("completions recall open", "--sent unasked --why REASON"),
    needs_decision=True,
    category=Category.TASK,
    alert=Alert("UnexplainedCompletionsInEsr"),
    topic=Topic.TRAINING,
    runbook="""
    They were sent before their basis was known, and they still count. The next command opens a
    [recall](reference/recall.md) that lists them. Approve it for those that are false.
    """,
)

RECALL_ORIGINS: Final = Declaration(
    "recall-origins",
    meaning="recalled training is still in the system where it was entered, which shows those people as trained",
    advice="Remove the records on the recall's list of origins there.",
    page="recalls",
    command=NextCommand("completions recall list"),
    category=Category.TASK,
    alert=Alert("RecalledOriginsRemain", after="1d"),
    topic=Topic.TRAINING,
    runbook="""
    A recall withdraws copies, and never deletes an original. Until the LMS's or ESR's administrator removes the
    records on [the list `origins`](reference/recall.md#follow-it), that system does not ask these people to train.
    """,
)

MAPPING_DRAFT: Final = Declaration(
    "mapping-draft",
    meaning="a draft of the mappings needs approval",
    advice="Preview it, then apply or discard it.",
    page="mappings",
    command=NextCommand("mappings preview"),
    needs_decision=True,
    category=Category.TASK,
    alert=Alert("MappingDraftWaits", after="1d"),
    topic=Topic.TRAINING,
    runbook="""
    A draft of the mappings is waiting. The bridge may have written it for a new version of a competence. Ask an
    approver to [preview it](reference/mapping.md#map-competences), then apply or discard it.
    """,
)

SUBJECTS_DIFFER: Final = Declaration(
    "subjects-differ",
    meaning="a mapping joins different subjects, levels or topics, so it carries no training until it is confirmed",
    advice="Correct the mapping, or confirm it if it is intended.",
    page="mappings",
    command=NextCommand("mappings check"),
    needs_decision=True,
    category=Category.TASK,
    alert=Alert("SubjectsDiffer"),
    topic=Topic.TRAINING,
    runbook="""
    The names of a mapping's competence and certification suggest
    [different training](reference/mapping.md#different-subjects-levels-and-topics), and nobody has confirmed it.
    `mappings check` lists it as MW10 or MW11. Correct the mapping, or the name in the LMS. If it is intended, give it
    `confirmed: true` in `bridge.yaml`. If you use drafts, run `mappings apply --confirm`, or save the mapping again on
    the page *Mappings* and tick the box when you apply the draft. The training that waited then follows.
    """,
)

NAME_UNKNOWN: Final = Declaration(
    "competence-name-unknown",
    meaning="the framework does not know what a national competence means, so its training may not count",
    advice="Add the name to your framework file, or list it there under 'ignore'.",
    page="mappings",
    command=NextCommand("mappings check"),
    needs_decision=True,
    category=Category.TASK,
    alert=Alert("CompetenceNameUnknown"),
    topic=Topic.TRAINING,
    runbook="""
    ESR has a national competence whose subject, level or topic is not in the framework, or has given one the name of
    other training. The bridge does not guess. `mappings check` lists them as MW13 and MW14, with any acceptance rule
    whose subject the framework has lost. [Say what each name means](reference/framework.md#a-name-that-is-not-known).
    """,
)

CATALOGUE_CHANGED: Final = Declaration(
    "catalogue-changed",
    meaning="a course or competence in one of ESR's subjects is not mapped, or a mapped course has gone",
    advice="Say what it is on the page Mappings, or with 'esrbridge mappings settle'. Then have the draft applied.",
    page="mappings",
    command=NextCommand("mappings show"),
    needs_decision=True,
    category=Category.TASK,
    alert=Alert("CatalogueChanged", after="1d"),
    topic=Topic.TRAINING,
    runbook="""
    Until the learning team [settles the change](reference/catalogue.md#settle-a-change), passes in the course do not
    reach ESR, and people may repeat training that they have. Nothing is lost: the passes are sent afterwards, with
    their own dates.
    """,
)

MAPPING_REPLACED: Final = Declaration(
    "mapping-replaced",
    meaning="a mapping was changed or removed, and the training that was copied under it may be false",
    advice="Say whether it ended or was wrong.",
    page="mappings",
    command=NextCommand("mappings show"),
    needs_decision=True,
    category=Category.TASK,
    alert=Alert("MappingReplaced", after="1d"),
    topic=Topic.TRAINING,
    runbook="""
    ESR or the LMS keeps training that no mapping covers any more. Ask an approver to say whether the mapping
    [ended or was wrong](reference/mapping.md#after-a-change). The second opens a recall.
    """,
)

MAPPINGS_INVALID: Final = Declaration(
    "mappings-invalid",
    meaning="the mappings in bridge.yaml have an error or need a confirmation, so an edit may not be active",
    advice="Correct them, or add 'confirmed: true' to a mapping whose names differ on purpose.",
    page="mappings",
    command=NextCommand("mappings check"),
    category=Category.TASK,
    alert=Alert("MappingsInvalid"),
    topic=Topic.TRAINING,
    runbook="""
    The mappings in `bridge.yaml` fail [the checks](reference/mapping.md#mappings-in-the-settings). If an edit caused
    this, the earlier mappings stay active, as `mappings show` lists them. Correct what `mappings check` reports.
    """,
)

REQUIREMENTS_DRAFT: Final = declare_approval(
    "requirements-draft",
    meaning="a draft of the training requirements needs approval",
    advice="Preview it, then apply or discard it.",
    page="requirements",
    alert=Alert("RequirementsDraftWaits", after="1d"),
    topic=Topic.TRAINING,
    runbook="""
    A draft of the requirements is waiting. Ask an approver to [preview it](reference/requirements.md#change-them), then
    apply or discard it.
    """,
)

REQUIREMENTS_JUMP: Final = Declaration(
    "requirements-jump",
    meaning="the number of training requirements has jumped",
    advice="Correct the cause in ESR, the LMS or the rules. If the change is right, accept it.",
    page="requirements",
    command=NextCommand("requirements check"),
    needs_decision=True,
    category=Category.TASK,
    alert=Alert("RequirementsJump"),
    topic=Topic.TRAINING,
    runbook="""
    `esrbridge requirements check TARGET` gives the numbers. Look for a reorganisation, an edit of `bridge.yaml`, or
    requirements that were added or ended at their source. Correct that, or [accept
    it](reference/requirements.md#changes-that-need-attention).
    """,
)

RULE_UNMATCHED: Final = Declaration(
    "rule-unmatched",
    meaning="a requirement rule, or one of its values, matches nobody",
    advice="Correct the rule. If nobody should match it for now, accept the change.",
    page="requirements",
    command=NextCommand("requirements check"),
    needs_decision=True,
    category=Category.TASK,
    alert=Alert("RuleUnmatched"),
    topic=Topic.TRAINING,
    runbook="""
    `esrbridge requirements check TARGET` names the rule. The value may be mistyped, its people may have moved to a new
    ward, or their job role may have a new name. Correct the rule. If the post is only vacant, [accept
    it](reference/requirements.md#changes-that-need-attention).
    """,
)

RULE_NAME_REUSED: Final = Declaration(
    "rule-name-reused",
    meaning="ESR has given a name that a requirement rule uses to something else",
    advice="Put the ID of the right one in the rule. If the rule is right, accept the change.",
    page="requirements",
    command=NextCommand("requirements check"),
    needs_decision=True,
    category=Category.TASK,
    alert=Alert("RuleNameReused"),
    topic=Topic.TRAINING,
    runbook="""
    `esrbridge requirements check TARGET` says what the rule applies to now. Replace the name with the ID of the
    organisation, position or competence that you mean, or
    [accept it](reference/requirements.md#changes-that-need-attention).
    """,
)

REQUIREMENTS_EMPTY: Final = Declaration(
    "requirements-empty",
    meaning="ESR's latest full file has no training requirements",
    advice="Ask the ESR team for a complete file. To keep the earlier requirements, accept the change.",
    page="requirements",
    command=NextCommand("requirements check"),
    needs_decision=True,
    category=Category.TASK,
    owner=Owner.ESR,
    alert=Alert("RequirementsEmpty"),
    topic=Topic.TRAINING,
    runbook="""
    The earlier requirements still apply. Ask for a full file that has them, or [accept
    it](reference/requirements.md#changes-that-need-attention). If the trust no longer keeps requirements in ESR, set
    `esr_requirements: ignored`.
    """,
)

REQUIREMENT_UNUSABLE: Final = Declaration(
    "requirement-unusable",
    meaning="a training requirement from ESR cannot be applied",
    advice="Have it corrected in ESR, or add a rule in its place and set this aside.",
    page="requirements",
    command=NextCommand("requirements check"),
    category=Category.TASK,
    owner=Owner.ESR,
    alert=Alert("RequirementUnusable"),
    topic=Topic.TRAINING,
    runbook="""
    `esrbridge requirements check TARGET` lists these as QW07 and QW08, each with what to do. If you add a rule in
    its place and it stays in ESR, set the task aside.
    """,
)

MISSING_IN_ESR: Final = Declaration(
    "missing-in-esr",
    meaning="a completion that ESR confirmed is missing from its latest full file",
    advice=(
        "Ask the ESR service desk whether it was removed on purpose. If so, have it removed from the LMS too. If not, "
        "enter it in ESR again."
    ),
    page="completions",
    command=NextCommand("completions differences"),
    category=Category.TASK,
    owner=Owner.ESR,
    alert=Alert("MissingInEsr"),
    topic=Topic.TRAINING,
    runbook="""
    ESR's latest full file lacks a completion that it had confirmed. List these with
    `esrbridge completions differences TARGET`, and ask ESR's service desk. The bridge does not resend them, because
    they may have been removed on purpose. The issue ends when the LMS loses the completion or ESR has it again.
    """,
)

ASSIGNMENTS_UNREAD: Final = Declaration(
    "assignments-unread",
    meaning="requirements come from the LMS, but its assignments have not been read in the last 2 days",
    advice="Check that the LMS is reachable and has this release's plugin, or take requirements from rules.",
    page="lms",
    category=Category.INCIDENT,
    alert=Alert("AssignmentsUnread", after="1h"),
    topic=Topic.TRAINING,
    runbook="""
    Figures use the last complete read, and count nothing if there is none. Only
    [Both plugins](reference/lms-requirements.md) list assignments, with the driver
    `totara-plugin` or `moodle-plugin`. Run `esrbridge doctor TARGET`, and look for `failed to read assignments` in the
    log of `ingest`. If both are clear, events were lost: run `esrbridge admin resync TARGET --why TEXT`.
    """,
)

MISSING_IN_LMS: Final = Declaration(
    "missing-in-lms",
    meaning="training was included in upload files 3 times but is still not in the LMS",
    advice="Check that the files are being submitted, and check the import log in the LMS.",
    page="lms",
    category=Category.TASK,
    alert=Alert("MissingInLms"),
    topic=Topic.TRAINING,
    runbook="""
    Training was in three upload files but is still not in Totara. `esrbridge mappings warnings TARGET` lists it as
    RW18. Check that the files are [being submitted](reference/lms-totara.md#upload-training), and read Totara's import
    report.
    """,
)

COMPLETIONS_PARKED: Final = Declaration(
    "completions-parked",
    meaning="a completion has been waiting a week for ESR to send the person's record",
    advice="Correct the learner's ID number in the LMS, and send the completion again under its reference.",
    page="files",
    command=NextCommand("files list"),
    category=Category.TASK,
    owner=Owner.ESR,
    alert=Alert("CompletionsParked"),
    topic=Topic.TRAINING,
    runbook="""
    A completion has waited a week for ESR to send its person. The learner's ID number in the LMS is probably wrong:
    it needs ESR's person ID, not the employee number. `esrbridge status TARGET --json` lists the lines under
    `parked`. Correct the ID number, and send the completion again with the same reference and time. If the person
    will never be in ESR, or the reference has changed, set the task aside.
    """,
)

LMS_COMPLETIONS: Final = declare_approval(
    "lms-completions",
    meaning="training from ESR needs approval, because it would certify unusually many people in the LMS",
    advice="Check the mappings, and ask ESR's administrator about a bulk load. Then approve or reject the training.",
    alert=Alert("LmsCompletionsHeld", after="15m"),
    topic=Topic.TRAINING,
    runbook="""
    ESR or a mapping has brought [far more certifications than usual](reference/approvals.md#training-into-the-lms). See
    them with `esrbridge approvals show TARGET lms-completions`. If they are wrong, correct ESR or the mapping, or
    [recall](reference/recall.md) them. A rejection keeps them out of the LMS, but they still count for compliance.
    """,
)

ESR_COMPLETIONS: Final = declare_approval(
    "esr-completions",
    meaning="completions for ESR need approval: they may not be training, are unusually many, or expire too late",
    advice="Check in the LMS whether the training took place. Then approve or reject the completions.",
    alert=Alert("EsrCompletionsHeld", after="15m"),
    topic=Topic.COMPLETIONS,
    runbook="""
    A course or the whole trust has [far more completions than usual](reference/approvals.md#surges), or one expires
    years too late. Ask whether a course was edited, a mapping added or a file uploaded. For
    [prior learning](reference/prior-learning.md), read the reason in the LMS. If the plugin cannot tell what a course's
    learners did, [decide once for that course](reference/prior-learning.md#decide-once-for-a-course).

    ```sh
    esrbridge approvals show TARGET esr-completions
    esrbridge approvals approve TARGET esr-completions --checksum CHECKSUM --why REASON
    esrbridge approvals reject TARGET esr-completions --checksum CHECKSUM --why REASON
    ```

    A rejected completion is not sent. Unless its basis is in doubt, it counts for compliance until it is corrected
    in the LMS or [recalled](reference/recall.md).
    """,
)

ASSIGNMENT_REMOVALS: Final = declare_approval(
    "assignment-removals",
    meaning="the LMS still has individual assignments that the bridge made when it recorded training",
    advice="Check who would stop being required to do the training. Then approve or reject the removals.",
    alert=Alert("AssignmentRemovalsHeld"),
    topic=Topic.TRAINING,
    runbook="""
    See them with `esrbridge approvals show TARGET assignment-removals`, and
    [decide them](reference/approvals.md#the-bridges-own-assignments). One that returns unchanged after approval could
    not be removed: check the person's record in Totara's completion editor, or remove the assignment there.
    """,
)

ESR_WITHDRAWALS: Final = declare_approval(
    "esr-withdrawals",
    meaning="the number of completions to withdraw from ESR is over the trust's daily limit",
    advice="Check whether the LMS has lost data. Then approve or reject the withdrawals.",
    alert=Alert("EsrWithdrawalsHeld", after="15m"),
    topic=Topic.COMPLETIONS,
    runbook="""
    The LMS has removed more completions than [the daily limit](reference/corrections.md#too-many-withdrawals). Ask its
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

LMS_WITHDRAWALS: Final = declare_approval(
    "lms-withdrawals",
    meaning="the number of training records to withdraw from the LMS is over the trust's daily limit",
    advice="Check that they were removed from ESR on purpose. Then approve or reject the withdrawals.",
    alert=Alert("LmsWithdrawalsHeld", after="15m"),
    topic=Topic.TRAINING,
    runbook="""
    ESR has removed more records than the daily limit. Ask whether that was intended, and use the commands above
    with the ID `lms-withdrawals`. Approving removes the training from the LMS, and rejecting keeps it.
    """,
)
