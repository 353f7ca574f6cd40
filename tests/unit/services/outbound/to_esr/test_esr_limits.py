"""Corrections, withdrawals and the worklist, for an ESR that does not track records by our references."""

from dataclasses import replace
from datetime import timedelta
from itertools import count
from random import Random

import pytest

from services.outbound.model.completions import DesiredCompletion, EsrInterface, EsrKnowledge
from services.outbound.model.esr_holdings import EsrFeed, SentCompletion
from services.outbound.model.esr_records import CompletionContent, ItemContext
from services.outbound.rules.to_esr.completions import decide_next_step
from shared.config import CompletionPolicy
from shared.esr.abilities import Abilities
from shared.events import EsrRecord
from tests.support.outbound.esr_items import DAY, FERN, FIRE, LATER, item, overdue, rejected

POLICY = CompletionPolicy()
REDATED = CompletionContent("5001", "Fire", "2026-03-05", "2027-03-05")
OTHER = CompletionContent("5002", "Falls", "2026-03-03", "2027-03-03")
LOADED = item(esr_record_id="E1")
ECHO = EsrRecord("E1", *FIRE.achievement)


def decide(items, content=None, *, day=DAY, feed=None, others=(), person=FERN, has_ids=True, **abilities):
    desired = DesiredCompletion(content or FIRE, is_active=content is not None)
    esr = EsrInterface(Abilities(**abilities), tracks_references=False, feed_has_record_ids=has_ids)
    known = EsrKnowledge(feed or EsrFeed(), tuple(SentCompletion([other]) for other in others))
    return decide_next_step(desired, items, person, POLICY, day, esr, known)


@pytest.mark.parametrize(
    ("correction", "expressible"),
    [("replace", 3), ("update", 2), ("same_day", 1), ("withdraw_and_add", 0), ("none", 0)],
)
def test_change_that_a_correction_cannot_express_begins_with_a_withdrawal(correction, expressible):
    changes = [decide([LOADED], content, correction=correction).change for content in (LATER, REDATED, OTHER)]
    assert changes == ["correction"] * expressible + ["withdrawal"] * (3 - expressible)


def test_without_withdrawals_only_a_record_for_another_day_is_added():
    assert decide([LOADED], REDATED, correction="none", can_withdraw=False).change == "new"
    step = decide([LOADED], LATER, correction="none", can_withdraw=False)
    assert (step.change, step.state, step.tasks[0].wanted) == (None, "worklist", LATER)


def test_record_id_comes_from_the_feed_until_the_deadline():
    needs = {"withdrawal_needs_record_id": True}
    assert decide([item()], **needs).code == "O107"
    assert decide([item()], feed=EsrFeed(1, {ECHO: 1}), **needs).context.record_id == "E1"
    assert decide([item()], day=DAY + timedelta(days=7), **needs).tasks[0].code == "O302"


def test_a_joined_id_goes_neither_to_esr_nor_to_its_administrator():
    joined = {"feed": EsrFeed(1, {EsrRecord("d75f", *FIRE.achievement): 1}), "has_ids": False}
    assert decide([item()], can_withdraw=False, **joined).tasks[0].record_id == ""
    assert decide([item()], withdrawal_needs_record_id=True, **joined).code == "O107"
    assert decide([LOADED], withdrawal_needs_record_id=True, **joined).context.record_id == "E1"


def test_only_a_rejected_record_is_resent_if_esr_cannot_detect_repeats():
    step = decide([overdue(30)], FIRE, detects_repeats=False)
    assert (step.change, step.code, step.waits_for) == (None, "O204", "operator")
    assert decide([rejected("B202")], FIRE, person=replace(FERN, revision=2), detects_repeats=False).change == "resend"


def test_unanswered_record_that_the_feed_shows_can_be_withdrawn():
    assert decide([overdue(1)], feed=EsrFeed(1, {ECHO: 1}), detects_repeats=False).change == "withdrawal"


@pytest.mark.parametrize("state", ["confirmed", "rejected"])
def test_already_held_is_ours_only_after_an_unanswered_send(state):
    held = item(change="resend", state=state, code="B208")
    assert decide([overdue(4), held]).change == "withdrawal"
    assert decide([overdue(4), held], LATER).change == "correction"
    for first in (rejected("F005"), overdue(4, context=ItemContext(shown=(ECHO,)))):
        assert decide([first, held]).state == "withdrawn"
        assert decide([first, held], REDATED).change == "new"


@pytest.mark.parametrize(
    ("feed", "state"),
    [
        (EsrFeed(2), "worklist"),
        (EsrFeed(2, {ECHO: 2}), "worklist"),
        (EsrFeed(2, {ECHO: 1}), "withdrawn"),
        (EsrFeed(deleted_unseen=frozenset({"E1"})), "withdrawn"),
    ],
)
def test_task_closes_only_when_the_feed_shows_the_change(feed, state):
    assert decide([LOADED], feed=feed, can_withdraw=False).state == state


def test_withdrawal_waits_for_a_renewal_and_spares_it():
    renewal = item(reference="R2", content=REDATED, order=(2, 1))
    assert decide([LOADED], others=[replace(renewal, state="sent")]).code == "O107"
    assert decide([LOADED], others=[replace(renewal, esr_record_id="E1")]).state == "withdrawn"
    assert decide([LOADED], others=[replace(renewal, esr_record_id="E2")]).change == "withdrawal"


def test_someone_elses_record_that_was_renewed_is_changed_back():
    context = ItemContext(shown=(EsrRecord("E1", "5001", "2025-01-01"),))
    step = decide([replace(LOADED, context=context)])
    assert (step.change, step.tasks[0].wanted.achieved_on) == (None, "2025-01-01")


class World:
    """Two completions of one person, an ESR with random abilities, and its administrator."""

    def __init__(self, rng):
        self.rng, self.day, self.numbers = rng, DAY, count(1)
        withdraws, needs_id, in_place, self.gives_id, self.echoes, self.refuses_older = rng.choices((True, False), k=6)
        correction = rng.choice(("replace", "update", "same_day", "withdraw_and_add", "none"))
        abilities = Abilities(
            correction=correction,
            can_withdraw=withdraws,
            correction_needs_record_id=needs_id,
            withdrawal_needs_record_id=needs_id,
        )
        self.esr = EsrInterface(abilities, tracks_references=False, renews_in_place=in_place)
        self.records, self.feed, self.desired = {}, EsrFeed(), {}
        self.items, self.known = {1: [], 2: []}, dict.fromkeys((1, 2), EsrKnowledge())

    def change_in_lms(self):
        key, choose = self.rng.choice((1, 2)), self.rng.choice
        content = CompletionContent("1", "n", f"2026-0{choose('12')}-0{key}", f"202{choose('78')}-01-01")
        self.desired[key] = DesiredCompletion(content, is_active=self.rng.random() < 0.7)

    def find(self, record_id, content):
        return record_id or next((key for key, held in self.records.items() if held.training == content.training), "")

    def load(self, step):
        if step.change == "new":
            assert not self.find("", step.content), "sent twice"
            if self.refuses_older and any(held.training > step.content.training for held in self.records.values()):
                return {"state": "rejected", "code": "B209"}
            record_id = next(iter(self.records if self.esr.renews_in_place else ()), f"E{next(self.numbers)}")
        else:
            record_id = self.find(step.context.record_id, step.context.previous or step.content)
            assert self.records.pop(record_id).training == (step.context.previous or step.content).training
        if step.change != "withdrawal":
            self.records[record_id] = step.content
        return {"esr_record_id": record_id if self.gives_id else ""}

    def run_night(self):
        self.day += timedelta(days=1)
        if self.echoes:
            revision = self.feed.revision + 1
            shown = {EsrRecord(key, *held.achievement): revision for key, held in self.records.items()}
            self.feed = EsrFeed(revision, self.feed.last_shown | shown)
        for key, desired in self.desired.items():
            other = SentCompletion(self.items[3 - key], self.known[3 - key].amendments)
            known = replace(self.known[key], feed=self.feed, others=(other,))
            step = decide_next_step(desired, self.items[key], FERN, POLICY, self.day, self.esr, known)
            self.known[key] = EsrKnowledge(tasks=step.tasks, amendments=step.amendments)
            if step.change:
                number = next(self.numbers)
                sent = {name: getattr(step, name) for name in ("change", "content", "replaces", "context")}
                sent |= {"reference": step.reference or f"R{number}", "order": (number, 1), "written_on": self.day}
                self.items[key].append(item(**sent, **self.load(step)))
                return
        if self.rng.random() < 0.5:
            self.do_tasks()

    def do_tasks(self):
        for known in self.known.values():
            for task in known.tasks:
                record_id = self.find(task.record_id, task.held)
                assert self.records.pop(record_id).achievement == task.held.achievement
                if task.wanted:
                    self.records[record_id] = task.wanted
                if not self.echoes:
                    known.amendments[task.reference] = task.amendment


def check_history(seed):
    world = World(Random(seed))
    for night in range(60):
        if night < 25 and world.rng.random() < 0.4:
            world.change_in_lms()
        world.run_night()
    wanted = sorted(desired.content.achievement for desired in world.desired.values() if desired.is_active)
    held = sorted(content.achievement for content in world.records.values())
    may_lack_older = world.esr.renews_in_place or world.refuses_older
    assert held == wanted or (may_lack_older and held == wanted[-1:]), seed
    assert not any(known.tasks for known in world.known.values()), seed


def test_esr_ends_with_the_lms_training_whatever_it_can_do():
    for seed in range(100):
        check_history(seed)
