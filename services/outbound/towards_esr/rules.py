"""Decides the next step for a completion. Everything sent to ESR follows from this. No I/O."""

from collections.abc import Mapping, Sequence
from datetime import date, timedelta
from typing import Final

from services.outbound.towards_esr.content import Content
from services.outbound.towards_esr.held import Item, doubtful, is_its_own, loaded, perhaps_gone, stand_apart, unanswered
from services.outbound.towards_esr.terms import Next, Wanted, Whose
from shared.answers.remedies import remedy
from shared.config import CompletionPolicy
from shared.events import Change

LEFT: Final = ("leaver", "out_of_scope")


def decide(wanted: Wanted, items: Sequence[Item], person: Whose | None, policy: CompletionPolicy, day: date) -> Next:
    """Decide the next step, given all of a completion's items in the order they were sent.

    ``person`` is None until ESR has sent the person. At most one item is ever unconfirmed: it is awaited or resent
    before anything else is sent.
    """
    if times := unanswered(items):
        found = _unanswered(wanted, items[-1], times, policy, day)
    else:
        found = _towards(wanted, items)
        if found.change and items and items[-1].state == "rejected" and _is_same(found, items[-1]):
            found = _refused(wanted, items[-1], person, day)
        if wanted.given_up and (found.change or found.waits_for):
            return Next("settled", code="O202")
    return _admitted(found, wanted, items, person, policy, day) if found.change else found


def _unanswered(wanted: Wanted, last: Item, times: int, policy: CompletionPolicy, day: date) -> Next:
    if wanted.asked:
        return _again(last)
    if wanted.given_up:
        return Next("settled", code="O202")
    if last.overdue_since is None:
        return Next("written" if last.state == "written" else "sent", waits_for="answer")
    if not policy.resend_after_days or times > policy.resends:
        return Next("overdue", code="O201", waits_for="operator")
    again_on = last.overdue_since + timedelta(days=policy.resend_after_days)
    return _again(last) if day >= again_on else Next("overdue", waits_for="answer", look_on=again_on)


def _towards(wanted: Wanted, items: Sequence[Item]) -> Next:
    """Return the step that brings ESR to the desired state, whether or not it has been tried before."""
    held, maybe = loaded(items), doubtful(items)
    stand = {one: item.content for one, item in maybe.items() if one not in held} | held
    if not wanted.stands:
        return _back(next(iter(stand)), stand) if stand else Next("withdrawn")
    unsure = perhaps_gone(items)
    same = [one for one in stand if one not in unsure and stand[one].achievement == wanted.content.achievement]
    others = [one for one in stand if one not in same[-1:]]
    if same and same[-1] in held:
        own = is_its_own(same[-1], items)
        twice = [
            one
            for one in others
            if own or stand[one].achievement != wanted.content.achievement or stand_apart(one, same[-1], items)
        ]
        return _back(twice[0], stand) if twice else Next("confirmed", code=_warning(items))
    if same:
        return _again(maybe[same[-1]])
    if others:
        return Next("waiting", "correction", content=wanted.content, replaces=_newest(others, items))
    answered = [one for one in items if not one.open]
    if answered and _says_enough(answered[-1], wanted.content):
        return Next("confirmed", code=answered[-1].code)
    return Next("waiting", "new", content=wanted.content)


def _newest(references: Sequence[str], items: Sequence[Item]) -> str:
    return next(one.reference for one in reversed(items) if one.reference in references)


def _back(reference: str, stand: Mapping[str, Content]) -> Next:
    return Next("waiting", "withdrawal", content=stand[reference], reference=reference)


def _again(last: Item) -> Next:
    """Return the step that repeats an item. A completion is marked as a resend; a withdrawal has no such mark."""
    change: Change = "resend" if last.loads else "withdrawal"
    return Next("waiting", change, content=last.content, reference=last.reference, replaces=last.replaces)


def _warning(items: Sequence[Item]) -> str:
    return next((one.code for one in reversed(items) if one.loads and one.state == "confirmed"), "")


def _says_enough(last: Item, content: Content) -> bool:
    """Whether ESR confirmed that it already holds the achievement, in a record that is not ours."""
    return last.loads and last.state == "confirmed" and last.content.achievement == content.achievement


def _is_same(found: Next, last: Item) -> bool:
    """Whether the step repeats the item that ESR refused, and so needs a reason to be retried."""
    if found.change == "withdrawal":
        return not last.loads and last.reference == found.reference
    if found.change == "resend":
        return last.loads and last.reference == found.reference
    return last.loads and (last.content.said, last.replaces) == (found.content.said, found.replaces)


def _refused(wanted: Wanted, last: Item, person: Whose | None, day: date) -> Next:
    """Decide on a refused item that is still desired unchanged. ``shared.answers.remedies`` says what can fix it."""
    mends = remedy(last.code)
    if wanted.asked:
        return _again(last)
    if mends == "settled":
        return Next("rejected" if wanted.stands else "withdrawn", code=last.code)
    if mends == "content":
        return Next("rejected", code=last.code, waits_for="content")
    if mends == "person":
        news = person is not None and _is_news(person, last)
        return _again(last) if news else Next("rejected", code=last.code, waits_for="person")
    if mends == "day":
        return _on_its_day(last, day)
    return Next("rejected", code=last.code, waits_for="operator")


def _is_news(person: Whose, last: Item) -> bool:
    return person.revision > last.person_revision or bool(last.person and dict(last.person) != dict(person.columns))


def _on_its_day(last: Item, day: date) -> Next:
    """Handle B206 (ESR considers the date to be in the future): resend once, after the date has passed."""
    achieved = date.fromisoformat(last.content.achieved_on)
    if last.written_on > achieved:
        return Next("rejected", code=last.code, waits_for="operator")
    if day > achieved:
        return _again(last)
    return Next("rejected", code=last.code, waits_for="day", look_on=achieved + timedelta(days=1))


def _admitted(
    found: Next, wanted: Wanted, items: Sequence[Item], person: Whose | None, policy: CompletionPolicy, day: date
) -> Next:
    """Return the step, or hold it back because of who the person is or the delay before a first send."""
    if found.change == "withdrawal":
        return found
    if wanted.held_by_esr and not items:
        return Next("held_by_esr", code="O103")
    if person is None:
        return Next("waiting", code="O104", waits_for="person")
    if code := _withheld(person, policy):
        return Next("withheld", code=code, waits_for="person")
    opens = date.fromisoformat(found.content.achieved_on) + timedelta(days=policy.hold_days)
    if wanted.after_another:
        opens = max(opens, day + timedelta(days=1))
    if not items and day < opens and (policy.hold_days or wanted.after_another):
        return Next("waiting", waits_for="day", look_on=opens)
    return found


def _withheld(person: Whose, policy: CompletionPolicy) -> str:
    """Return the code for withholding this person's completions: always for non-staff, by policy for leavers."""
    if person.state == "non_staff":
        return "O101"
    return "O102" if person.state in LEFT and policy.leavers == "withhold" else ""
