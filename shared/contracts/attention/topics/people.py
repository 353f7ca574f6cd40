"""The kinds of issue about people."""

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

DUPLICATES: Final = Declaration(
    "duplicates",
    meaning="2 ESR records may be the same person",
    advice="Decide whether they are the same person. If they are, ask for ESR to be corrected.",
    page="duplicates",
    command=NextCommand("people duplicates"),
    needs_decision=True,
    category=Category.TASK,
    owner=Owner.ESR,
    alert=Alert("DuplicatesSuspected"),
    topic=Topic.PEOPLE,
    runbook="""
    Two ESR records may be the same person. [Compare them and decide](reference/people.md#duplicate-records), then ask
    for ESR to be corrected.
    """,
)

PLACEMENTS: Final = Declaration(
    "placements",
    meaning="a placement is not linked to the employer's record, so no training crosses",
    advice="List the unlinked placements and follow the advice for each one.",
    command=NextCommand("people links", "--state unlinked"),
    category=Category.TASK,
    owner=Owner.ESR,
    alert=Alert(
        "PlacementsNotLinked",
        query=(
            'sum by (vpd) (max by (vpd, code) (esrbridge_attention{what="placements"} '
            "unless on (vpd, what, code) esrbridge_attention_acknowledged)) > 0"
        ),
    ),
    topic=Topic.PEOPLE,
    runbook="""
    A [placement](reference/agreements.md#placements) is not linked to the employer's record, so no training crosses.
    `esrbridge people links TARGET --state unlinked` gives the reason. For `no-agreement`, check `employer_vpd` and
    both trusts' settings. For `unknown-number` or `details-differ`, check the number, last name and birth date with
    the employer, and that its restriction includes the person.
    """,
)

LIST_CONFLICTS: Final = Declaration(
    "list-conflicts",
    meaning="a non-staff list has rows for one person that contradict each other",
    advice="Send the person's rows again, with one address, one birth date and one last day for each start.",
    category=Category.TASK,
    alert=Alert("ListConflicts"),
    topic=Topic.PEOPLE,
    runbook="""
    The latest [non-staff list](reference/people.md#people-who-are-not-in-esr) that names a person gives them two
    addresses, two birth dates, or two last days for one start. Meanwhile neither address nor birth date is used, and
    the earlier last day holds. `esrbridge people show TARGET PERSON` shows the rows.
    """,
)

POSTS_UNMATCHED: Final = Declaration(
    "posts-unmatched",
    meaning="the staff list or GO feed does not fit the people in ESR's feed, so wards or managers are missing",
    advice="Check the rows and people concerned, and correct the report.",
    category=Category.TASK,
    owner=Owner.ESR,
    alert=Alert("PostsUnmatched", by_code=True),
    page="staff-list",
    command=NextCommand("people staff-list status"),
    topic=Topic.PEOPLE,
    runbook="""
    `esrbridge people staff-list status TARGET` lists them. With `unknown-number` or `unknown-manager`, a row has a
    number that nobody has in ESR's feed; it is joined if that person arrives. A manager who has left counts too. With
    `manager-circle`, people manage each other, so their jobs get no new manager. With `no-row`, an employee is not in
    the [list](connecting/staff-list.md), and loses any earlier posts. With `unreadable-row`, a row was left out for the
    reason given. Correct the report's filters or the record in ESR, or set the task aside if you expect it.
    """,
)

RESTRICTION: Final = declare_approval(
    "restriction",
    meaning="a restriction was changed in bridge.yaml but has not been applied yet",
    advice="Check who it affects, then approve or reject it.",
    owner=Owner.ESR,
    alert=Alert("RestrictionNotApplied"),
    topic=Topic.PEOPLE,
    runbook="""
    The choice of people was changed in `bridge.yaml` and awaits review.
    [Check its effect](reference/people.md#which-people), and approve or reject it.
    """,
)

RESTRICTION_UNMATCHED: Final = declare_approval(
    "restriction-unmatched",
    meaning="a value in the restriction matches nobody, so the people whom it may concern keep their present access",
    advice="Correct the value in bridge.yaml and approve the restriction. If the value is right, approve it unchanged.",
    owner=Owner.ESR,
    is_due_at_once=True,
    alert=Alert("RestrictionUnmatched"),
    topic=Topic.PEOPLE,
    runbook="""
    A ward, payroll or other value in the restriction is mistyped, or ESR has renamed, renumbered or emptied it.
    `esrbridge people restriction show TARGET` lists the values and
    [the people who wait](reference/people.md#a-value-that-matches-nobody). Starters among them have no account yet.
    """,
)

ERASURE_UNFINISHED: Final = Declaration(
    "erasure-unfinished",
    meaning="an erasure from an earlier day has not finished, so some of the person's data is still stored",
    advice="Fix any incident first. Check that the services that have not finished are running. In a folder, the next "
    "run finishes it.",
    command=NextCommand("people retention"),
    category=Category.TASK,
    owner=Owner.HOSTING,
    alert=Alert("ErasureUnfinished"),
    topic=Topic.PEOPLE,
    runbook="""
    An [erasure](reference/data-protection.md#erasure) requested before today has not finished.
    `esrbridge people retention TARGET` lists the person IDs and the services that have not finished. In a folder,
    run `esrbridge once TARGET`. With services, look for [ServiceDown](#servicedown) or
    [MessagesUnpublished](#messagesunpublished), first in the people service, because the others wait for it. Each
    service then finishes by itself. `ingest` also waits until it can write [the record](hosting/recovery.md#erasures)
    to both of its disks.
    """,
)

ERASURES_HELD: Final = declare_approval(
    "erasures-held",
    meaning="unusually many people are past their retention period, so their erasure needs approval",
    advice="Check their leaving dates and the periods. Then approve or reject the erasures.",
    owner=Owner.ESR,
    alert=Alert("ErasuresHeld"),
    topic=Topic.PEOPLE,
    runbook="""
    More people are past their [retention period](reference/data-protection.md#retention) than one night may erase. List
    them with `esrbridge approvals show TARGET erasures`, and check the periods and their leaving dates. Have wrong
    dates corrected, and [approve](reference/approvals.md) the others. The next retention step erases them. Raising
    `retention.max_erasures` releases nobody who is on hold.
    """,
)

ERASURE_RECORD: Final = Declaration(
    "erasure-record",
    meaning="the record of erasures could not be applied, so erased people may be stored again",
    advice="Follow the runbook's advice for the code.",
    command=NextCommand("people retention"),
    category=Category.TASK,
    owner=Owner.HOSTING,
    alert=Alert("ErasureRecord", by_code=True),
    topic=Topic.PEOPLE,
    runbook="""
    [The record of erasures](hosting/recovery.md#erasures) could not be applied. `esrbridge people retention TARGET`
    lists the stored people concerned.

    * `restored`: someone erased since the backup is stored again, and is still employed, merged with another
      record, or waiting for their account's suspension. Let the files since the backup load, or request a full
      file. Then they are erased by themselves; `esrbridge people erase` shows any obstacle. If they have really
      come back, set the task aside.
    * `rejected`: a record is damaged or from another installation. It is now `erasures-rejected-*.txt`, in the
      trust's folder or the archive. If the database was restored, check the erasures since the backup against your
      own log of requests, and repeat any that are missing. Then delete the file.
    """,
)

RETENTION_UNSET: Final = Declaration(
    "retention-unset",
    meaning="nobody has said how long leavers are kept, so their data is never erased",
    advice="Ask your information governance team for the period. Then set it, or choose to keep leavers.",
    page="retention",
    command=NextCommand("people set-retention", "--why REASON"),
    category=Category.TASK,
    owner=Owner.ESR,
    alert=Alert("RetentionUnset"),
    topic=Topic.PEOPLE,
    runbook="""
    A live trust has no [retention period](reference/data-protection.md#retention) for leavers. Nothing waits for it.
    An operator answers once, on *How long leavers are kept* or with `esrbridge people set-retention TARGET`, which
    takes `--leavers-days` or `--keep-leavers`.
    """,
)
