"""The next step for a completion: each rule alone, then all against a fake ESR that loses and rejects."""

from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from datetime import date, timedelta
from random import Random
from typing import Any

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from services.outbound.model.completions import DesiredCompletion, NextStep, PersonSummary
from services.outbound.model.esr_records import CompletionContent
from services.outbound.model.esr_state import CompletionItem, count_unconfirmed_sends, loaded_references
from services.outbound.rules.to_esr.completions import decide_next_step
from shared.config import CompletionPolicy
from tests.support.outbound.esr_items import DAY, FERN, FIRE, LATER, item, overdue, rejected

DESIRED = DesiredCompletion(FIRE)


def decide(
    items: Sequence[CompletionItem] = (),
    desired: DesiredCompletion = DESIRED,
    person: PersonSummary | None = FERN,
    day: date = DAY,
    **policy: Any,
) -> NextStep:
    return decide_next_step(desired, items, person, CompletionPolicy.model_validate(policy), day)


# Not yet sent


def test_unsent_completion_is_new() -> None:
    assert decide() == NextStep("waiting", "new", content=FIRE)


def test_loaded_completion_is_confirmed() -> None:
    assert decide([item()]) == NextStep("confirmed")


def test_warning_of_a_loaded_completion_is_kept() -> None:
    assert decide([item(code="B211")]) == NextStep("confirmed", code="B211")


def test_changed_content_is_a_correction_of_the_loaded_reference() -> None:
    assert decide([item()], DesiredCompletion(LATER)) == NextStep("waiting", "correction", content=LATER, replaces="R1")


def test_changed_method_or_name_needs_no_correction() -> None:
    renamed = CompletionContent("5001", "Fire Safety", "2026-03-03", "2027-03-03", method="Course")
    assert decide([item()], DesiredCompletion(renamed)).state == "confirmed"


def test_a_correction_that_esr_loaded_is_done_and_the_next_replaces_it() -> None:
    corrected = [item(), item(reference="R2", change="correction", replaces="R1", content=LATER)]
    assert decide(corrected, DesiredCompletion(LATER)) == NextStep("confirmed")
    assert decide(corrected).replaces == "R2"


def test_completion_withdrawn_in_the_lms_is_withdrawn_by_reference() -> None:
    assert decide([item()], DesiredCompletion(FIRE, is_active=False)) == NextStep(
        "waiting", "withdrawal", content=FIRE, reference="R1"
    )


def test_completion_withdrawn_before_sending_is_never_sent() -> None:
    assert decide([], DesiredCompletion(FIRE, is_active=False)) == NextStep("withdrawn")


def test_withdrawals_are_sent_for_leavers_and_non_staff_too() -> None:
    non_staff = PersonSummary("non_staff", 9)
    assert (
        decide([item()], DesiredCompletion(FIRE, is_active=False), non_staff, leavers="withhold").change == "withdrawal"
    )


def test_completion_reinstated_after_a_withdrawal_is_new() -> None:
    assert decide([item(), item(change="withdrawal")]) == NextStep("waiting", "new", content=FIRE)


def test_withdrawal_of_a_record_unknown_to_esr_is_finished() -> None:
    items = [item(), rejected("B213", change="withdrawal")]
    assert decide(items, DesiredCompletion(FIRE, is_active=False)) == NextStep("withdrawn")
    assert decide(items).change == "new"


# People


def test_completions_of_applicants_are_sent() -> None:
    assert decide(person=PersonSummary("applicant", 1)).change == "new"


def test_completions_of_non_staff_are_withheld() -> None:
    assert decide(person=PersonSummary("non_staff", 1)) == NextStep("withheld", code="O101", waits_for="person")


@pytest.mark.parametrize("state", ["leaver", "out_of_scope"])
def test_completions_of_leavers_are_sent_unless_the_trust_withholds_them(state: Any) -> None:
    assert decide(person=PersonSummary(state, 1)).change == "new"
    assert decide(person=PersonSummary(state, 1), leavers="withhold") == NextStep(
        "withheld", code="O102", waits_for="person"
    )


def test_completion_of_an_unknown_person_waits() -> None:
    assert decide(person=None) == NextStep("waiting", code="O104", waits_for="person")


def test_completion_already_in_esr_is_not_sent() -> None:
    assert decide(desired=DesiredCompletion(FIRE, held_by_esr=True)) == NextStep("held_by_esr", code="O103")


def test_sent_completion_is_still_corrected_after_its_mirror_returns() -> None:
    assert decide([item()], DesiredCompletion(LATER, held_by_esr=True)).change == "correction"


def test_a_completion_is_held_back_for_the_days_of_the_trust() -> None:
    days: dict[str, Any] = {"hold_days": 8}
    assert decide(**days) == NextStep("waiting", waits_for="day", look_on=date(2026, 3, 11))
    assert decide(day=date(2026, 3, 11), **days).change == "new"
    assert decide([item()], DesiredCompletion(LATER), **days).change == "correction"


# Unconfirmed


@pytest.mark.parametrize("state", ["written", "sent"])
def test_unconfirmed_item_waits_whatever_the_desired_state(state: Any) -> None:
    for desired in (DESIRED, DesiredCompletion(LATER), DesiredCompletion(FIRE, is_active=False)):
        assert decide([item(state=state)], desired) == NextStep(state, waits_for="answer")


def test_overdue_item_is_resent_later_with_its_reference_and_content() -> None:
    assert decide([overdue(2)]) == NextStep("overdue", waits_for="answer", look_on=DAY + timedelta(days=1))
    assert decide([overdue(3)], DesiredCompletion(LATER)) == NextStep("waiting", "resend", content=FIRE, reference="R1")


def test_item_needs_an_operator_when_resends_run_out() -> None:
    twice = [overdue(9), overdue(6, change="resend"), overdue(3, change="resend")]
    assert decide(twice[:2]).change == "resend"
    assert decide(twice) == NextStep("overdue", code="O201", waits_for="operator")
    assert decide(twice[:1], resends=0).waits_for == "operator"
    assert decide(twice[:1], resend_after_days=0).waits_for == "operator"


def test_operator_can_request_an_immediate_resend() -> None:
    resend = DesiredCompletion(FIRE, resend_requested=True)
    assert decide([item(state="sent")], resend).change == "resend"
    assert decide([rejected("F005")], resend).change == "resend"
    assert decide([item(state="sent", change="withdrawal")], resend).change == "withdrawal"
    assert decide([item()], resend) == NextStep("confirmed")


def test_late_confirmation_of_the_first_send_covers_the_resend() -> None:
    items = [item(), item(change="resend", state="sent")]
    assert decide(items) == NextStep("confirmed")
    assert decide(items, DesiredCompletion(FIRE, is_active=False)).change == "withdrawal"


def test_rejected_first_send_waits_for_confirmation_of_the_resend() -> None:
    assert decide(
        [rejected("B202"), item(change="resend", state="sent")], person=PersonSummary("employee", 5)
    ) == NextStep("sent", waits_for="answer")


def test_abandoned_completion_stays_abandoned_unless_esr_loads_it() -> None:
    abandoned = DesiredCompletion(FIRE, abandoned=True)
    assert decide([overdue(30)], abandoned) == NextStep("settled", code="O202")
    assert decide([rejected("B202")], abandoned, PersonSummary("employee", 7)) == NextStep("settled", code="O202")
    assert decide([rejected("B204")], abandoned) == NextStep("settled", code="O202")
    assert decide([item()], abandoned) == NextStep("confirmed")


# Rejected


def test_person_rejection_is_resent_when_the_person_changes() -> None:
    renamed = PersonSummary("employee", 1, {"last_name": "Other"})
    for code in ("B201", "B202", "B203", "B211"):
        assert decide([rejected(code)]) == NextStep("rejected", code=code, waits_for="person")
        assert decide([rejected(code)], person=PersonSummary("employee", 2, FERN.columns)).change == "resend"
        assert decide([rejected(code)], person=renamed) == NextStep("waiting", "resend", content=FIRE, reference="R1")


def test_content_rejection_waits_for_new_content_and_gets_a_new_reference() -> None:
    other = CompletionContent("5009", "Fire", "2026-03-03", "2027-03-03", method="e-Learning")
    assert decide([rejected("B204")], person=PersonSummary("employee", 9)) == NextStep(
        "rejected", code="B204", waits_for="content"
    )
    assert decide([rejected("B204")], DesiredCompletion(other)) == NextStep("waiting", "new", content=other)
    renamed = CompletionContent("5001", "Fire Safety", "2026-03-03", "2027-03-03", method="e-Learning")
    assert decide([rejected("B205")], DesiredCompletion(renamed)) == NextStep("waiting", "new", content=renamed)


def test_new_content_after_a_rejected_correction_corrects_the_original() -> None:
    items = [item(), rejected("B204", reference="R2", change="correction", replaces="R1", content=LATER)]
    other = CompletionContent("5009", "Fire", "2026-03-03")
    assert decide(items, DesiredCompletion(LATER)) == NextStep("rejected", code="B204", waits_for="content")
    assert decide(items, DesiredCompletion(other)) == NextStep("waiting", "correction", content=other, replaces="R1")
    assert decide(items) == NextStep("confirmed")


def test_future_date_rejection_is_retried_once() -> None:
    soon = CompletionContent("5001", "Fire", DAY.isoformat())
    early = rejected("B206", content=soon)
    tomorrow = DAY + timedelta(days=1)
    assert decide([early], DesiredCompletion(soon)) == NextStep(
        "rejected", code="B206", waits_for="day", look_on=tomorrow
    )
    assert decide([early], DesiredCompletion(soon), day=tomorrow).change == "resend"
    again = rejected("B206", content=soon, change="resend", written_on=tomorrow)
    assert decide([early, again], DesiredCompletion(soon), day=tomorrow).waits_for == "operator"


def test_final_rejection_is_not_retried() -> None:
    assert decide([rejected("B209")]) == NextStep("rejected", code="B209")


@pytest.mark.parametrize("code", ["F005", "F006", "B999"])
def test_rejected_file_and_unknown_code_need_an_operator(code: str) -> None:
    assert decide([rejected(code)], person=PersonSummary("employee", 9)) == NextStep(
        "rejected", code=code, waits_for="operator"
    )


def test_a_correction_of_what_esr_says_it_never_loaded_is_sent_as_new() -> None:
    items = [item(), rejected("B213", reference="R2", change="correction", replaces="R1", content=LATER)]
    assert decide(items, DesiredCompletion(LATER)) == NextStep("waiting", "new", content=LATER)


# What ESR currently holds


def test_original_is_withdrawn_as_a_resent_correction_may_load_as_new() -> None:
    items = [
        item(),
        overdue(4, reference="R2", change="correction", replaces="R1", content=LATER),
        item(reference="R2", change="resend", replaces="R1", content=LATER, code="B208", esr_record_id="E9"),
    ]
    assert decide(items, DesiredCompletion(LATER)) == NextStep("waiting", "withdrawal", content=FIRE, reference="R1")
    assert decide([*items, rejected("B213", change="withdrawal")], DesiredCompletion(LATER)) == NextStep(
        "confirmed", code="B208"
    )


def test_duplicate_in_an_earlier_esr_record_keeps_the_earlier_reference() -> None:
    blank = CompletionContent("5001", "Fire", "2026-03-03", "")
    items = [
        item(content=blank, esr_record_id="E1"),
        overdue(4, reference="R2", change="correction", replaces="R1"),
        item(reference="R2", change="resend", replaces="R1", code="B208", esr_record_id="E1"),
    ]
    assert loaded_references(items) == {"R1": FIRE}


def test_newer_record_in_esr_confirms_without_loading() -> None:
    assert loaded_references([item(code="B209")]) == {}
    assert decide([item(code="B209")]) == NextStep("confirmed", code="B209")
    assert decide([item(code="B209")], DesiredCompletion(FIRE, is_active=False)) == NextStep("withdrawn")


@pytest.mark.parametrize("state", ["confirmed", "rejected"])
def test_completion_is_sent_once_more_each_time_that_a_newer_record_leaves_esr(state: str) -> None:
    turned_down, desired = item(code="B209", state=state), DesiredCompletion(FIRE, newer_removed=1)
    assert decide([turned_down], desired) == NextStep("waiting", "new", content=FIRE)
    assert decide([turned_down, replace(turned_down, reference="R2")], desired) == NextStep(state, code="B209")
    assert decide([turned_down, item(reference="R2")], desired) == NextStep("confirmed")


def test_count_of_unconfirmed_sends() -> None:
    sent = item(state="sent")
    assert count_unconfirmed_sends([]) == 0
    assert count_unconfirmed_sends([sent, replace(sent, change="resend")]) == 2
    assert count_unconfirmed_sends([rejected("B202"), replace(sent, change="resend")]) == 1
    assert count_unconfirmed_sends([item(), sent]) == 0


# All rules against a fake ESR


CONTENTS = [
    CompletionContent(competence, "n", day, until)
    for competence in ("1", "2")
    for day in ("2026-03-01", "2026-03-05")
    for until in ("", "2027-03-03")
]


@dataclass
class FakeEsr:
    """Loads or rejects records, and stores the element created for each reference."""

    elements: dict[str, tuple[str, str, str]] = field(default_factory=dict)
    refs: dict[str, str | None] = field(default_factory=dict)
    """The element of every reference ever loaded; None if it was withdrawn."""
    claims: dict[str, tuple[str, ...]] = field(default_factory=dict)
    knows_person: bool = True
    element_count: int = 0

    def process(self, sent: CompletionItem) -> tuple[str, str, str]:
        """Return state, code and record id."""
        element_id = self.refs.get(sent.reference)
        if sent.change == "withdrawal":
            return self._withdraw(sent.reference)
        claim = sent.content.achievement
        assert self.claims.setdefault(sent.reference, claim) == claim, "a reference with two contents"
        assert (sent.reference in self.refs) <= (sent.change == "resend"), "a repeat without its mark"
        if sent.reference in self.refs:
            return ("confirmed", "B208", element_id) if element_id is not None else ("rejected", "R104", "")
        if not self.knows_person:
            return "rejected", "B201", ""
        if sent.change == "correction":
            if self._withdraw(sent.replaces)[0] == "rejected":
                return "rejected", "B213", ""
        elif known := self._find_existing(claim):
            return known
        self.element_count += 1
        self.elements[f"E{self.element_count}"] = (claim[0], claim[1], claim[2])
        self.refs[sent.reference] = f"E{self.element_count}"
        return "confirmed", "", f"E{self.element_count}"

    def _withdraw(self, reference: str) -> tuple[str, str, str]:
        element_id = self.refs.get(reference)
        if element_id is None:
            return "rejected", "B213", ""
        del self.elements[element_id]
        self.refs[reference] = None
        return "confirmed", "", element_id

    def _find_existing(self, claim: tuple[str, ...]) -> tuple[str, str, str] | None:
        same_competence = {key: element for key, element in self.elements.items() if element[0] == claim[0]}
        same = [key for key, element in same_competence.items() if element == claim]
        newer = [key for key, element in same_competence.items() if element[1] > claim[1]]
        if same:
            return "confirmed", "B208", same[0]
        return ("confirmed", "B209", newer[0]) if newer else None


@dataclass
class Simulation:
    """One completion, a fake ESR, and the confirmations in transit between them."""

    rng: Random
    esr: FakeEsr = field(default_factory=FakeEsr)
    items: list[CompletionItem] = field(default_factory=list)
    confirmations: list[tuple[int, tuple[str, str, str]]] = field(default_factory=list)
    desired: DesiredCompletion = field(default_factory=lambda: DesiredCompletion(CONTENTS[0]))
    revision: int = 1
    day: date = DAY
    reference_count: int = 0
    last: NextStep = field(default_factory=lambda: NextStep("waiting"))

    def run_night(self, *, with_failures: bool) -> None:
        self.day += timedelta(days=1)
        for index, existing in enumerate(self.items):
            if (
                existing.is_open
                and existing.overdue_since is None
                and self.day > existing.written_on + timedelta(days=1)
            ):
                self.items[index] = replace(existing, overdue_since=self.day)
        self.last = decide(self.items, self.desired, PersonSummary("employee", self.revision), self.day)
        self.desired = replace(self.desired, resend_requested=False)
        if self.last.change is None:
            return
        self.reference_count += not self.last.reference
        sent = CompletionItem(
            self.last.reference or f"R{self.reference_count}",
            self.last.change,
            self.last.content,
            "sent",
            replaces=self.last.replaces,
            written_on=self.day,
            person_revision=self.revision,
        )
        self.items.append(sent)
        outcome = (
            self.rng.choice(("answered", "answered", "silent", "lost", "refused")) if with_failures else "answered"
        )
        if outcome == "refused":
            self.confirmations.append((len(self.items) - 1, ("rejected", "F006", "")))
        elif outcome != "lost":
            confirmation = self.esr.process(sent)
            if outcome == "answered" or self.rng.random() < 0.5:
                self.confirmations.append((len(self.items) - 1, confirmation))

    def deliver_confirmation(self) -> None:
        if self.confirmations:
            chosen = self.rng.choice(self.confirmations)
            if self.rng.random() < 0.8:
                self.confirmations.remove(chosen)
            index, (state, code, record) = chosen
            self.items[index] = replace(self.items[index], state=state, code=code, esr_record_id=record)  # type: ignore[arg-type]

    def random_step(self) -> None:
        roll = self.rng.randrange(10)
        if roll < 4:
            self.run_night(with_failures=True)
        elif roll < 7:
            self.deliver_confirmation()
        elif roll == 7:
            self.desired = replace(self.desired, content=self.rng.choice(CONTENTS), is_active=self.rng.random() < 0.7)
        elif roll == 8:
            self.esr.knows_person = self.rng.random() < 0.7
            self.revision += 1
        else:
            self.desired = replace(self.desired, resend_requested=True)

    def run_without_failures(self) -> None:
        """Run with no more failures, while an operator handles every case that needs one."""
        self.esr.knows_person = True
        self.revision += 1
        for _ in range(60):
            while self.confirmations:
                self.deliver_confirmation()
            self.run_night(with_failures=False)
            if self.last.waits_for == "operator":
                self.desired = replace(self.desired, resend_requested=True)


@given(st.integers(0, 10**9), st.integers(1, 60))
@example(37678, 52)  # a correction whose first send was lost, then corrected back: both ESR records were equal
def test_completion_converges_despite_loss_delay_duplicates_and_rejection(seed: int, steps: int) -> None:
    simulation = Simulation(Random(seed))
    for _ in range(steps):
        simulation.random_step()
    simulation.run_without_failures()
    loaded = [simulation.esr.elements[key] for key in simulation.esr.refs.values() if key is not None]
    if simulation.desired.is_active:
        assert (simulation.last.state, simulation.last.change, loaded) == (
            "confirmed",
            None,
            [simulation.desired.content.achievement],
        )
    else:
        assert (simulation.last.state, loaded) == ("withdrawn", [])


@given(st.integers(0, 10**9), st.integers(1, 60))
def test_decision_is_deterministic(seed: int, steps: int) -> None:
    simulation = Simulation(Random(seed))
    for _ in range(steps):
        simulation.random_step()
    person = PersonSummary("employee", simulation.revision)
    first = decide(simulation.items, simulation.desired, person, simulation.day)
    assert decide(simulation.items, simulation.desired, person, simulation.day) == first
    assert (first.change is None) or (first.content in CONTENTS)
