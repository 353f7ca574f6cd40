"""Checks dialects with ``esrbridge check``, and runs the story for many of them as the trusts of one bridge."""

import json
from collections import Counter, defaultdict
from contextlib import contextmanager
from dataclasses import dataclass, field
from datetime import datetime, time

import yaml

from esrbridge.local_client import create_local_client
from esrbridge.once import log_file
from shared.common.clock import LONDON
from shared.contracts.administration.console import GET_ATTENTION
from shared.contracts.attention.states import CASE_STATES
from shared.contracts.choices import MAX_COMPLETION_HISTORIES
from shared.contracts.completions.confirmations import GET_LEDGER
from shared.contracts.completions.outbound import DECIDE_COMPLETION, LIST_WORKLIST
from shared.contracts.feeds.ingest import REREAD_FILES
from shared.contracts.training.mappings import APPLY_DRAFT, SAVE_DRAFT
from tests.dialects import story
from tests.dialects.known import CSTF
from tests.dialects.profiles import build_profile
from tests.dialects.trust import COMPETENCES, Trust
from tests.e2e.trusts import open_folder, write_settings
from tests.support.cli import run_cli

FIRST_VPD = 101
_REASON = {"who": "an operator", "why": "agreed with ESR's administrator"}
_NOT_RESENT = "O204"
_UNCLASSIFIED = "X200"


@dataclass
class Run:
    """The story of one trust."""

    trust: Trust
    lms_by_day: dict = field(default_factory=dict)
    worklist: list = field(default_factory=list)
    problems: list[str] = field(default_factory=list)

    @contextmanager
    def collecting_problems(self, day):
        """One dialect's failure must not hide those of the others."""
        try:
            yield
        except (AssertionError, LookupError, ValueError) as error:
            self.problems.append(f"{day}: {error}")

    def compare(self, subject, actual, expected):
        surplus, missing = Counter(actual) - Counter(expected), Counter(expected) - Counter(actual)
        if surplus or missing:
            self.problems.append(f"{subject} has {list(surplus)} and lacks {list(missing)}")


def _configure(folder, dialects):
    folder.mkdir(exist_ok=True)
    settings = {}
    for vpd, dialect in enumerate(dialects, FIRST_VPD):
        settings[str(vpd)] = own = {"completions": {"resend_after_days": 1}, "calendar": {}}
        if dialect.feed.skips_quiet_nights:
            own["calendar"]["silent_after_days"] = len(story.DAYS)
        if dialect.feed.deletes_withdrawn_applicants:
            own["calendar"]["absent_percent"] = 50  # one person is a large share of this trust
        if dialect is not CSTF:
            own["profile"] = f"{dialect.name}.yaml"
            (folder / own["profile"]).write_text(yaml.safe_dump(build_profile(dialect), sort_keys=False), "utf-8")
    write_settings(folder, settings)


def check_dialects(folder, dialects):
    """Return the errors of each dialect that ``esrbridge check`` refuses, by its name."""
    _configure(folder, dialects)
    result = run_cli("check", folder, "--json", code=None)
    refusals = defaultdict(list)
    for fault in json.loads(result.stdout)["faults"]:
        index = int(fault["place"].split(".")[1])
        refusals[dialects[index].name].append(f"{fault['text']}. {fault['remedy']}")
    assert result.exit_code == (1 if refusals else 0)
    return dict(refusals)


async def run_story(folder, dialects):
    _configure(folder, dialects)
    runs = [Run(Trust(dialect, folder, str(vpd))) for vpd, dialect in enumerate(dialects, FIRST_VPD)]
    with log_file(folder):
        async with open_folder(folder, now=f"{story.DAYS[0]}T09:00") as bridge:
            client = create_local_client(bridge)
            for day in story.DAYS:
                await _run_day(bridge, client, runs, day)
            for run in runs:
                await client.call(REREAD_FILES.at(run.trust.vpd), **_REASON)
            await bridge.until_idle()  # with the same profile it must find no difference, which would be an issue
            for run in runs:
                await _check_nothing_is_left(client, run)
    return runs


async def _run_day(bridge, client, runs, day):
    bridge.clock.set(datetime.combine(day, time(18, 30), LONDON))
    for run in runs:
        if run.problems:
            continue
        with run.collecting_problems(day):
            if day == story.DAYS[1]:
                await _let_deletions_reach_the_lms(client, run.trust)
            if day > story.UNLOCKING_DAY:
                await _handle_cases(client, run.trust)
            if day == story.DAYS[-1]:
                await _work_through_list(client, run)
            story.play_day(run.trust, day)
    await bridge.until_idle()
    for run in runs:
        run.lms_by_day[day] = run.trust.describe_lms()


async def _let_deletions_reach_the_lms(client, trust):
    mappings = [{"competence": competence.name, "certification": key} for key, competence in COMPETENCES.items()]
    await client.call(SAVE_DRAFT.at(trust.vpd), content={"mappings": mappings, "on_removal": "withdraw"}, **_REASON)
    await client.call(APPLY_DRAFT.at(trust.vpd), **_REASON)


async def _handle_cases(client, trust):
    """Follow the manual's advice, but only where the dialect keeps the bridge from acting by itself."""
    completions = (await client.call(GET_LEDGER.at(trust.vpd), limit=MAX_COMPLETION_HISTORIES)).completions
    cases = [
        (item.now.code, item.items[-1].sent) for item in completions if item.items and item.now.state in CASE_STATES
    ]
    if trust.dialect.loading.repeat == "loads":
        # ESR's feed may have ended the task, but only a confirmation ends the incident.
        shown = [item.items[-1] for item in completions if item.items and item.now.state == "held_by_esr"]
        unanswered = {sent.sent_file for code, sent in cases if code == _NOT_RESENT}
        for name in sorted(unanswered | {item.sent.sent_file for item in shown if item.overdue}):
            trust.esr.send_answer(name)
    if not trust.dialect.explains_rejections:
        for reference in [sent.reference for code, sent in cases if code == _UNCLASSIFIED]:
            await client.call(DECIDE_COMPLETION.at(trust.vpd), decision="resend", reference=reference, **_REASON)


async def _work_through_list(client, run):
    run.worklist = await client.call(LIST_WORKLIST.at(run.trust.vpd))
    for entry in run.worklist:
        run.trust.carry_out(entry)


async def _check_nothing_is_left(client, run):
    trust = run.trust
    with run.collecting_problems("the end"):
        trust.esr.receive_files(story.DAYS[-1])
    run.compare("the list of files without a receipt", list(trust.esr.awaited_receipts), [])
    run.compare("the worklist", map(str, await client.call(LIST_WORKLIST.at(trust.vpd))), [])
    # Dead letters, held files and unmatched answers all need attention until someone acts on them.
    attention = await client.call(GET_ATTENTION.at(trust.vpd))
    issues = [f"{issue.what} {issue.code}" for issue in attention.needs_somebody]
    run.compare("the list of issues", issues + attention.unread, [])
