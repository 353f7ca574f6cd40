"""Reads holds, differences and plans as an operator does: from the text that is shown."""

import re
from collections import Counter
from typing import NamedTuple

from tests.service.outbound.nights.world import EVIDENCE, IN_ESR, JOB, OWN, TRAINING, VALUES, Fact, Topic, to_person

CONTENTS = (*VALUES, *JOB, *TRAINING)
IN_LMS = ("account", "idnumber", *CONTENTS)
_TITLES = {"Fire": "FIRE", "Safeguarding": OWN, "Gases": EVIDENCE}
_NAMES_BY_FIELD = {"login": ("username",), "full_name": ("title",), "job": JOB}


class Screens(NamedTuple):
    holds: list
    issues: dict[str, int]
    """The number of each kind that needs attention."""
    differences: list[set[Topic]]
    """The topics of each difference that needs attention."""
    listed: set[Topic]
    """Everything that is shown outside the holds, including what was accepted."""
    unconfirmed: set[Topic]
    """What has been sent to ESR, and is shown as unanswered or as refused with its whole file."""


def list_held_topics(kind, change):
    if kind.endswith("suspensions"):
        return list_topics(change.person_id, ["account"])
    if kind.endswith("updates"):
        words = change.subject.split()  # as in "email changed" or "job removed with local values"
        field = "job" if words[0] == "job" else words[-2]
        return list_topics(change.person_id, _NAMES_BY_FIELD.get(field, [field]))
    if kind.startswith("esr-"):
        return list_topics(change.person_id, ["returned" if "Fire" in change.subject else "sent"])
    if kind.startswith("lms-"):
        return list_topics(change.person_id, [name_training(change.subject)])
    if change.subject.startswith("job-changed"):
        return list_topics(change.person_id, re.findall(r"(\w+): ", change.before.replace("full_name", "title")))
    return list_differing_topics(change.person_id, change.subject)


def list_differing_topics(person_id, subject):
    """``subject`` is a difference's code and reference."""
    code, *words = subject.replace(",", "").split()
    if code == "account-changed":
        names = words
    elif code == "idnumber-changed":
        names = ["idnumber"]
    elif code == "account-missing":
        names = ["account", "idnumber"]
    elif code.startswith(("account", "rehire")):
        names = ["account"]
    elif code in ("still-in-esr", "impossible-date"):
        names = IN_ESR
    elif code.startswith("job"):
        names = JOB
    else:
        names = [name_training(words[0])]
    return list_topics(person_id, names)


def list_topics(person_id, names):
    return {Topic(to_person(person_id), name) for name in names}


def name_training(text):
    """``text`` is a certification, a competence's name or the reference of some evidence."""
    for title, name in _TITLES.items():
        if title in text or text == name:
            return name
    return EVIDENCE


def apply_plan(facts, items):
    """Return the facts that a plan predicts for the LMS. Training has no values."""
    waiting, waiting_additions = set(), set()
    for item in items:
        if item.kind == "over-limit":
            kind = item.subject.partition(":")[0]
            waiting |= list_held_topics(kind, item)
            if kind == "lms-completions":
                waiting_additions |= list_held_topics(kind, item)
    predicted = dict(facts)
    for item in items:
        if "waits for approval" in item.after:
            continue
        for fact, value in _predict(item).items():
            waits_with_account = Topic(fact.person, "account") in waiting and fact.name not in TRAINING
            if fact.name == "manager" and value == "":
                waits_with_account = Topic(facts.get(fact), "account") in waiting
            is_addition = item.kind in ("certification", "evidence") and fact.topic not in waiting_additions
            if is_addition or not (fact.topic in waiting or waits_with_account):
                predicted[fact] = value
    return {fact: value for fact, value in predicted.items() if value is not None}


def count_withdrawals(items):
    """Return how many records a plan withdraws, by fact."""
    counts = Counter()
    for item in items:
        if item.kind == "withdrawal" and "waits for approval" not in item.after:
            counts.update(_predict(item).keys())
    return counts


def _predict(item):
    person, changes = to_person(item.person_id), {}
    match item.kind:
        case "new-account":
            name, username, email = item.after.split(", ")
            values = {"account": "open", "username": username, "last_name": name.split()[1], "email": email}
            changes = {Fact(person, name): value for name, value in values.items()}
        case "suspension":
            changes[Fact(person, "account")] = "suspended"
        case "reactivation":
            changes[Fact(person, "account")] = "open"
        case "value":
            changes[Fact(person, item.subject)] = item.after
        case "job":
            changes = {Fact(person, name, item.subject): value for name, value in _parse_job(item.after).items()}
        case "certification" | "evidence":
            changes[Fact(person, name_training(item.subject), item.after)] = ""
        case "withdrawal":
            changes[Fact(person, name_training(item.subject), item.before)] = None
    return changes


def _parse_job(text):
    if not text:
        return dict.fromkeys(JOB)
    values = dict(re.findall(r"; (\w+) ([^;]+)", text))
    return {"title": text.split(";")[0], "end": values.get("end", ""), "manager": to_person(values.get("manager", ""))}
