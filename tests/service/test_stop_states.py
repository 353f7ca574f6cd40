"""Every state in which processing stops is retried, is a policy or is an issue."""

import re
from collections.abc import AsyncIterator
from datetime import UTC, date, datetime, timedelta
from typing import get_args

import pytest
from sqlalchemy import insert

from esrbridge.embedded import as_role
from services.competency.training.renewal.renewal_warnings import NOT_SHOWN_WARNING
from services.competency.training.translation.decision import Verdict
from services.console.issues.acknowledgements import acknowledge, load_all, split_acknowledged
from services.outbound.model.completions import CompletionState
from shared.accounting import GROUPS
from shared.contracts.attention.issues import IssueKind
from shared.contracts.choices import DeadLetterState, FileStatus
from shared.db.conditions import check_conditions
from shared.db.engine import TrustReader, make_engine
from shared.db.releases import SERVICES
from shared.esr.faults import RecordCode
from shared.platform.features.declaration import load_services
from shared.platform.features.issues import IssueFinder
from shared.settings.schema import ERASED_PEOPLE, ERASURE_TASKS, MARKS
from tests.service.stop_states import STOP_STATES
from tests.support.tables import TABLES, sample_row
from tests.support.trust_settings import build_trust_config

VPD = "991"
NOW = datetime(2026, 3, 20, 11, tzinfo=UTC)
LAST_WEEK = NOW - timedelta(days=7)
MAPPED = build_trust_config(vpd=VPD, mappings=[{"competence_id": "1", "certification": "FIRE"}])

# The states in the code, except those in which processing has finished or moved on.
STATES = {
    "file": set(get_args(FileStatus)) - {"complete"},
    "record": {*GROUPS, *get_args(DeadLetterState)} - {"applied", "unchanged", "resolved"},
    "training": set(get_args(Verdict)) - {"certification", "to_esr"},
    "completion": set(get_args(CompletionState)) - {"confirmed"},
}


def file(status, code="", **columns):
    feed = {"stream": "feed", "mode": "changes", "number": 2026031300000002, "received_at": LAST_WEEK, "name": "second"}
    return "ingest.files", feed | {"status": status, "code": code} | columns


def lms_files(days_before):
    times = [LAST_WEEK - timedelta(days=days) for days in days_before]
    return [file("complete", origin="lms", stream="lms", name=str(at), number=0, received_at=at) for at in times]


def mark(**columns):
    running = {"service": "ingest", "direction": "to-lms", "checked_at": NOW, "expires_at": NOW.replace(year=2999)}
    return "settings.marks", running | {"causes": []} | columns


def account(**columns):
    return "outbound.accounts", {"file_no": 0, "dirty": False, "seen": {"suspended": False}} | columns


def completion(state, code="", **columns):
    return "outbound.completions", {"state": state, "code": code} | columns


def difference(state):
    return "outbound.differences", {"state": state, "code": "copy-missing", "change": {}}


def decision(verdict, **columns):
    return "competency.decisions", {"verdict": verdict, "source": "esr"} | columns


def held(kind):
    return [[("outbound.held_changes", {"kind": kind, "state": "held"})]]


def erasure(requested, **task):
    return [
        ("settings.erased_people", {"person_id": "1", "erased_on": requested.date()}),
        ("settings.erasure_tasks", {"person_id": "1", "service": "outbound"} | task),
    ]


def assignments_read(at, *, has_arrived=True):
    return "competency.lms_assignment_reads", {"read_at": at, "has_arrived": has_arrived}


LMS_AS_SOURCE = [
    ("competency.requirement_state", {"version": 1}),
    ("competency.requirement_versions", {"version": 1, "state": "applied", "content": {"source": "lms"}}),
]
OVERDUE_SITE = ("outbound.sites", {"code": "", "pending_since": LAST_WEEK})
FULL_FILE = file("complete", mode="full", name="third", number=2026031400000003)
PARKED_COMPLETION = {"origin": "lms", "stream": "lms", "fates": {"16": 9, "64": 1}}
FIRE_AS_GOVERNANCE = {"competence": "NHS|CSTF|Fire Safety - 2 Years|", "certification": "IG-1Y"}
OTHER_REFUSALS = [code for code in RecordCode if code not in ("B203", "B206", "B208", "B209", "B211", "B213")]

# For each row of the page: cases, each a list of table rows, that put a trust into the state.
FALSE_RECORD = {"source": "esr", "key": "1", "day": "2026-03-01", "is_mapping": False}

COPIES = [{"certification": "FIRE", "completed_on": "2026-01-05"}]

EXAMPLES = {
    "file: not arrived on its day": [[("ingest.alarms", {"kind": "late", "subject": "2026-03-19"})]],
    "file: none for days": [[("ingest.alarms", {"kind": "silent", "subject": "2026-03-13T06:00:00"})]],
    "file: misread, and the archive has no full file": [[("ingest.rereadings", {"full_file_needed_since": LAST_WEEK})]],
    "record: of a type that the profile does not know": [
        [file("complete", faults=[{"code": "R105", "column": "LVR"}])]
    ],
    "file: missing from the archive": [[file("checked", "F019")]],
    "file: `received`, `checked`": [[file("received", received_at=NOW)], [file("checked", received_at=NOW)]],
    "file: `received`, `checked` for three hours": [[file("received")], [file("checked")]],
    "file: not sent for an hour": [
        [("ingest.answers", {"current_run": LAST_WEEK.replace(tzinfo=None)})],
        [("ingest.requests", {"asked_at": LAST_WEEK})],
        [("outbound.outfiles", {"current_run": LAST_WEEK.replace(tzinfo=None), "announced": False})],
        [file("complete", completed_at=LAST_WEEK)],
    ],
    "file: none for a week from an LMS that sent them on most days": [lms_files(range(10))],
    "file: none for a week from any other LMS": [lms_files(range(0, 70, 7))],
    "task: failing": [[mark(failing_since=NOW, causes=["sweep BROKER_UNAVAILABLE"])]],
    "task: failing for an hour or at the end of a run, or not running": [
        [mark(failing_since=LAST_WEEK, causes=["sweep BROKER_UNAVAILABLE"])],
        [mark(failing_since=NOW, causes=["door/esr STORAGE_UNAVAILABLE"], expires_at=None)],
        [mark(expires_at=LAST_WEEK)],
    ],
    "message: unpublished for an hour, lost despite a resync, or not checked": [
        [("people.outbox", {"written_at": LAST_WEEK})],
        [("console.comparisons", {"due_at": NOW, "unrepaired": 2})],
        [("console.comparisons", {"began_at": LAST_WEEK})],
    ],
    "file: `ready`, `splitting`, `split` for an hour": [[file(status)] for status in ("ready", "splitting", "split")],
    "file: `held`": [[file("held", "F006")]],
    "file: `quarantined`": [[file("quarantined", "F005")], [file("quarantined", "L002", stream="lms"), FULL_FILE]],
    "file: `refused`": [[file("refused", "F015")], [file("refused", "F014"), file("complete", sha256="other")]],
    "file: `discarded`, from ESR": [[file("discarded", "F018", mode="full")], [file("discarded", "F008")]],
    "file: `discarded`, a surplus full file or not from ESR": [
        [file("discarded", "F017", mode="full")],
        [file("discarded", "L002", stream="lms")],
    ],
    "record: `parked`": [[file("complete", fates={"64": 1})], [file("complete", received_at=NOW, **PARKED_COMPLETION)]],
    "record: `parked`, a completion, for a week": [
        [file("complete", received_at=NOW - timedelta(days=8), **PARKED_COMPLETION)]
    ],
    "record: `dead_lettered`, `open`": [[("console.dead_letters", {"state": "open"})]],
    "record: `replayed`": [[("console.dead_letters", {"state": "replayed"})]],
    "record: `discarded`": [[("console.dead_letters", {"state": "discarded"})]],
    "record: in a replay that is proposed or halted": [
        [("console.operations", {"state": state})] for state in ("proposed", "halted")
    ],
    "person: perhaps a duplicate": [[("people.duplicates", {"state": "open"})]],
    "person: on a placement that is not linked to the employer": [
        [("people.unlinked_placements", {"reason": "unknown-number"})]
    ],
    "person: under a changed restriction": [[("people.restrictions", {"content": {"exclude": {"payrolls": ["B"]}}})]],
    "person: perhaps meant by a restriction's value that matches nobody": [
        [("people.restrictions", {"content": {}, "targets": {"exclude payrolls b": "asked"}})]
    ],
    "person: with contradictory rows in a non-staff list": [
        [("people.facts", {"entity": "non_staff", "slice": email, "data": {"email": email}}) for email in "ab"]
    ],
    "person: erasure requested today, or only its second pass is left": [
        erasure(NOW),
        erasure(LAST_WEEK, repeat_at=NOW),
        erasure(LAST_WEEK, service="storage"),
    ],
    "person: erasure unfinished since an earlier day": [erasure(NOW - timedelta(days=1))],
    "account: waiting for a day": [[OVERDUE_SITE, ("outbound.accounts", {"file_no": 0, "dirty": True})]],
    "account: a change or its training pending for a day": [
        [OVERDUE_SITE, account(dirty=True)],
        [OVERDUE_SITE, account(), ("outbound.deliveries", {"state": "wanted"})],
    ],
    "account: LMS unavailable or misconfigured": [[("outbound.sites", {"code": "LMS_MISCONFIGURED"})]],
    "account: perhaps exists already": [[("outbound.matches", {"state": "asked"})]],
    "account: suspension held": held("suspensions"),
    "person: past their retention period, among unusually many": held("erasures"),
    "account: refused": [[account(refused="email-taken")]],
    "account: job assignment refused": [[account(jobs_refused="manager-unknown")]],
    "account: organisation or position refused": [[("outbound.hierarchy", {"refused": "parent-unknown"})]],
    "training: `evidence`, `unmapped`, with no mapping at all": [
        [
            decision(verdict),
            ("competency.mapping_state", {"version": 1}),
            ("competency.mapping_versions", {"state": "applied", "content": {"mappings": []}}),
        ]
        for verdict in ("evidence", "unmapped")
    ],
    "training: `evidence`, `unmapped`, `not_for_esr`, `not_staff`": [[decision("evidence")], [decision("unmapped")]],
    "training: mapped to another subject, level or topic without a confirmation": [
        [("competency.mapping_state", {"version": 0, "configured": {"mappings": [FIRE_AS_GOVERNANCE]}})]
    ],
    "training: copied under a mapping that has since changed": [
        [("competency.mapping_versions", {"state": "replaced"})]
    ],
    "training: mapped in a draft only": [[("competency.mapping_versions", {"state": "draft"})]],
    "training: required in a draft only": [[("competency.requirement_versions", {"state": "draft"})]],
    "training: required of far more or fewer people": [
        [("competency.requirement_findings", {"kind": "requirements-jump"})]
    ],
    "training: required by a rule that has lost its people": [
        [("competency.requirement_findings", {"kind": "rule-unmatched"})]
    ],
    "training: required by a name that something else has taken": [
        [("competency.requirement_findings", {"kind": "rule-name-reused"})]
    ],
    "training: required by ESR, but not in its full file": [
        [("competency.requirement_findings", {"kind": "requirements-empty"})]
    ],
    "training: required by ESR of people who cannot be found": [
        [("competency.requirement_findings", {"kind": "requirement-unusable"})]
    ],
    "training: refused by the LMS": [[("outbound.deliveries", {"state": "refused", "code": "unknown-certification"})]],
    "training: refused because its account is suspended or missing": [
        [("outbound.deliveries", {"state": "refused", "code": "account-suspended"})]
    ],
    "requirements: from an LMS that has not been read lately": [
        LMS_AS_SOURCE,
        [*LMS_AS_SOURCE, assignments_read(LAST_WEEK)],
        [*LMS_AS_SOURCE, assignments_read(NOW, has_arrived=False)],
    ],
    "training: uploaded and not shown": [
        [
            ("competency.uploads", {"times": 3}),
            decision("certification", decision={"warnings": ["RW01", NOT_SHOWN_WARNING]}),
        ]
    ],
    "training: corrected or removed in ESR, but still in the LMS": [
        [account(), ("outbound.deliveries", {"content": {"achieved_on": "2026-01-05"}, "there": True} | columns)]
        for columns in (
            {"state": "withdrawn", "ended": "reported", "written": COPIES},
            {
                "state": "delivered",
                "ended": "withdrawn",
                "code": "cannot-withdraw",
                "written": COPIES,
                "retired": COPIES,
            },
        )
    ],
    "training: in conflict between ESR and the LMS": [
        [("outbound.training_history", {"completions": [], "conflicts": [{"code": "echoed", "key": "1"}]})]
    ],
    "repair: not made yet, as after a dry run": [[difference("found")]],
    "training: withdrawal held": held("lms-withdrawals"),
    "completion: withdrawal held": [
        [
            completion("waiting", "O105", withdrawn=True, person_id="1", key="a"),
            ("outbound.held_changes", {"kind": "esr-withdrawals", "state": "held", "person_id": "1", "key": "1/a"}),
        ]
    ],
    "account: a cleared value stays in the LMS": [[account(uncleared={"middle names": "2026-03-19"})]],
    "repair: held": held("repairs"),
    "repair: queued, or waiting for the next check": [[difference("queued")], [difference("watched")]],
    "repair: refused, undone again, or needing a decision": [
        [difference(state)] for state in ("refused", "returned", "conflict")
    ],
    "repair: the LMS cannot be read": [[("outbound.reconciliations", {"state": "failed", "code": "LMS_UNAVAILABLE"})]],
    "completion: `waiting`, `written`, `sent`": [[completion(state)] for state in ("waiting", "written", "sent")],
    "completion: `withheld`, `held_by_esr`, `withdrawn`, `settled`": [[completion("settled", "O202")]],
    "completion: `unsendable`": [[completion("unsendable", "R102", waits_for="content")]],
    "completion: `overdue`": [[("confirmations.items", {"state": "open", "overdue_at": LAST_WEEK})]],
    "completion: `overdue` after the last resend": [[completion("overdue", "O201", waits_for="operator")]],
    "completion: `rejected` with `B203`": [[completion("rejected", "B203")]],
    "completion: `rejected` with `B206`": [[completion("rejected", "B206", waits_for="day")]],
    "completion: `rejected` with `B208`, `B209`, `B211`, `B213`": [
        [completion("rejected", code)] for code in ("B208", "B209", "B211", "B213")
    ],
    "completion: `rejected` with any other code": [
        [completion("rejected", code)] for code in (*OTHER_REFUSALS, "F005")
    ],
    "completion: `overdue` at an ESR that cannot detect a repeat": [
        [completion("overdue", "O204", waits_for="operator")]
    ],
    "completion: `worklist`": [[completion("worklist", "O301", tasks=[{"action": "delete"}])]],
    "recall: a false original remains": [
        [
            ("competency.recalled_records", {"state": "approved", "record": FALSE_RECORD}),
            ("competency.decisions", {"source": "esr", "key": "1", "decision": {"achieved_on": "2026-03-01"}}),
        ]
    ],
    "outcome: missed for no known cause": [[("outbound.outcome_misses", {"cause": "", "since": LAST_WEEK})]],
    "outcome: work may have been a renewal, and renewed nothing": [
        [
            ("outbound.outcome_misses", {"outcome": "lms-training-reaches-esr", "subject": "FIRE", "cause": "any"}),
            ("outbound.training_history", {"uncounted": [{"certification": "FIRE"}], "conflicts": []}),
        ]
    ],
    "outcome: missed by unusually many people": [
        [("outbound.outcome_checks", {"figures": [{"outcome": "starters-ready", "failing": 3}]})]
    ],
    "surge: of completions": [[("outbound.held_changes", {"kind": "esr-completions", "state": "held"})]],
    "surge: of account updates": [[("outbound.held_changes", {"kind": "account-updates", "state": "held"})]],
    "surge: of job updates": [[("outbound.held_changes", {"kind": "job-updates", "state": "held"})]],
    "surge: of certifications": [[("outbound.held_changes", {"kind": "lms-completions", "state": "held"})]],
    "assignment: the bridge's own, offered for removal or not removed": [
        [("outbound.held_changes", {"kind": "assignment-removals", "state": "held"})]
    ],
    "hold: rejected": [
        [("outbound.held_changes", {"kind": "repairs", "state": "rejected"})],
        [("outbound.held_changes", {"kind": "esr-completions", "state": "rejected"})],
    ],
    "month: still provisional": [[("competency.open_months", {"day": date(2026, 1, 31)})]],
    "month: changed by a recall": [[("competency.month_entries", {"day": date(2026, 1, 31), "action": "recounted"})]],
    "recall: waits for approval": [
        [("competency.recalls", {"number": 1}), ("competency.recalled_records", {"number": 1, "state": "waiting"})]
    ],
    "completion: its answer fits nothing": [[("confirmations.findings", {"stands": True, "reason": "C101"})]],
    "completion: confirmed, and missing from ESR's next full file": [
        [
            ("competency.comparisons", {"compared_at": NOW}),
            ("competency.differences", {"difference": "missing", "person_id": "1", "key": "K"}),
            decision("to_esr", source="lms", person_id="1", key="K"),
        ]
    ],
}

# These are held by running services, not in a trust's tables.
TESTED_WITH_SERVICES = {
    "hold: rejected, and its source still has the training or the leaver": "tests/advice/rows/lms.py",
    "record: failed with much of its file": "tests/advice/rows/failed_records.py",
    "account: an operator's link could not be made": "tests/service/outbound/accounts/test_matching_a_site.py",
    "completion: sent, and then found to be unexplained": "tests/service/competency/training/test_basis.py",
    "person: erased since a restored backup, and not erased again yet": "tests/acceptance/test_erasure_restored.py",
    "person: in a record of erasures that is damaged or foreign": "tests/acceptance/test_erasure_restored.py",
    "person: back after their erasure, without their history": "tests/acceptance/test_erasure.py",
    "person: a leaver of a live trust that has not said how long leavers are kept": "tests/e2e/commands/test_plan.py",
    "account: among many announced leavers": "tests/service/outbound/accounts/test_announced_leavers.py",
    "account: to be suspended on a coming day that would be held": "tests/service/outbound/accounts/test_upcoming.py",
    "training: mapped to a certification that the LMS lacks": "tests/acceptance/moodle/test_health.py",
    "training: in a course or a version of a competence that is not settled": "tests/acceptance/test_catalogue.py",
    "account: its owner was sent no password": "tests/acceptance/moodle/test_health.py",
    "LMS: its plugin reports a problem, or resets wait for approval": "tests/acceptance/moodle/test_health.py",
    "completion: its file not written in time": "tests/service/test_metrics.py",
    "training: mapped by an edit of the settings that fails the checks": "tests/service/competency/",
    "training: of a national competence that the framework does not know": "tests/acceptance/test_framework.py",
    "trust: errors in its settings": "tests/service/test_settings_replicas.py",
    "trust: its profile is invalid or lacks a fact": "tests/e2e/test_own_profile.py",
    "trust: its staff list is out of date": "tests/dialects/test_posts.py",
    "post: unreadable, missing, or without its holder or manager": "tests/dialects/test_posts.py",
    "trust: paused or handed over": "tests/acceptance/test_moving.py",
    "trust: removed from the settings": "tests/service/test_settings_replicas.py",
    "trust: a notification is refused": "tests/service/console/",
}


@pytest.mark.parametrize("thing", STATES)
def test_the_table_lists_every_state_of_the_code(thing) -> None:
    listed = {
        state for name in STOP_STATES if name.startswith(f"{thing}:") for state in re.findall(r"`([a-z_]+)`", name)
    }
    assert listed == STATES[thing]


def test_every_row_is_retried_or_a_policy_or_an_issue_with_an_example() -> None:
    issues = {name for name, result in STOP_STATES.items() if result not in ("retried", "policy")}
    assert issues - EXAMPLES.keys() == TESTED_WITH_SERVICES.keys()
    assert EXAMPLES.keys() <= STOP_STATES.keys()
    assert {STOP_STATES[name] for name in issues} == set(IssueKind)


class Store:
    """A database whose tables a test fills, and the issues that result."""

    def __init__(self, admin, readers) -> None:
        self.admin, self.readers, self.filled = admin, readers, []

    async def fill(self, rows) -> None:
        """Replace what the last call stored."""
        tables = {table.fullname: table for _, table in TABLES}
        tables |= {table.fullname: table for table in (ERASED_PEOPLE, ERASURE_TASKS, MARKS)}
        async with self.admin.begin() as connection:
            for table in (*self.filled, tables["console.acknowledgements"]):
                await connection.execute(table.delete())
            self.filled = [tables[name] for name, _ in rows]
            for table, (_, columns) in zip(self.filled, rows, strict=True):
                needed = {c.name for c in table.columns if not c.nullable and c.server_default is None}
                filler = {name: value for name, value in sample_row(table, VPD).items() if name in needed}
                await connection.execute(insert(table).values(filler | columns))

    async def list_issues(self, trust=MAPPED, now=NOW):
        async with self.admin.connect() as connection:
            finder = IssueFinder(*load_services())
            holds = await check_conditions(connection, finder.conditions, now)
            issues = await finder.find_declared(connection, [trust], now, holds)
            issues = await finder.work.add_issues(connection, [trust], now, issues)
            return split_acknowledged(issues, await load_all(connection))[0]

    async def list_kinds(self, *rows, **options):
        await self.fill(rows)
        return [issue.what for issue in await self.list_issues(**options)]


@pytest.fixture
async def store(module_database, passwords) -> AsyncIterator[Store]:
    admin = make_engine(module_database, name="test")
    engines = {name: make_engine(as_role(module_database, name, passwords[name]), name="test") for name in SERVICES}
    yield Store(admin, {name: TrustReader(engine, name) for name, engine in engines.items()})
    for engine in (admin, *engines.values()):
        await engine.dispose()


@pytest.mark.parametrize("name", EXAMPLES)
async def test_state_needs_attention_as_documented_until_acknowledged(store: Store, name) -> None:
    result = STOP_STATES[name]
    for rows in EXAMPLES[name]:
        assert await store.list_kinds(*rows) == ([] if result in ("retried", "policy") else [result]), rows
        for issue in await store.list_issues():
            async with store.admin.begin() as connection:
                await acknowledge(connection, [issue], issue.what, None, "a.nother", "accepted", NOW, has_tasks=False)
            assert await store.list_issues() == []


async def test_the_lms_as_a_source_in_the_settings_needs_attention_until_it_is_read(store: Store) -> None:
    trust = build_trust_config(vpd=VPD, compliance={"source": "lms"})
    assert await store.list_kinds(trust=trust) == [IssueKind.ASSIGNMENTS_UNREAD]
    assert await store.list_kinds(assignments_read(NOW - timedelta(days=1)), trust=trust) == []


async def test_a_trust_without_mappings_needs_attention_once_training_arrives(store: Store) -> None:
    assert await store.list_kinds(trust=build_trust_config(vpd=VPD)) == []
    assert await store.list_kinds(decision("evidence"), trust=build_trust_config(vpd=VPD)) == [IssueKind.NOTHING_MAPPED]


@pytest.mark.parametrize("status", ["quarantined", "refused", "discarded"])
async def test_a_file_that_was_not_applied_is_replaced_by_a_later_full_file_only(store: Store, status) -> None:
    assert await store.list_kinds(file(status, "F015"), FULL_FILE) == []
    earlier_full = file("complete", mode="full", name="first", number=2026031200000001)
    later_changes = file("complete", name="third", number=2026031400000003)
    assert len(await store.list_kinds(file(status, "F015"), earlier_full, later_changes)) == 1


@pytest.mark.parametrize(
    ("kind", "hours", "records", "expected"),
    [
        ("completions", 2, 2, []),
        ("completions", 24, 5, ["file-quarantined"]),
        ("completions", 2, 1, ["file-quarantined"]),
        ("certifications", 24, 1, []),
    ],
    ids=["corrected", "the next day's export", "another, shorter export", "a report, which repeats everything"],
)
async def test_a_quarantined_export_is_replaced_by_its_correction_only(store: Store, kind, hours, records, expected):
    export = {"origin": "lms", "stream": "lms", "kind": kind, "number": 0}
    later = file("complete", sha256="other", received_at=LAST_WEEK + timedelta(hours=hours), records=records, **export)
    assert await store.list_kinds(file("quarantined", "L009", records=2, **export), later) == expected


async def test_a_request_for_a_full_file_ends_the_issue_until_the_file_is_overdue(store: Store) -> None:
    request = (
        "ingest.requests",
        {"asked_at": NOW, "delivered_at": NOW, "as_at": datetime.combine(date(2026, 3, 21), datetime.min.time())},
    )
    assert await store.list_kinds(file("discarded", "F018"), request) == []
    assert await store.list_kinds(file("discarded", "F018"), request, now=NOW + timedelta(days=3)) == [
        "full-file-needed"
    ]
