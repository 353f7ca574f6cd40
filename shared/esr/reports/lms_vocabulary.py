"""The headings of an LMS's exports. They are kept apart, because ID or Status means something else in ESR's reports."""

import re
from typing import Final

from shared.esr.reports.vocabulary import rank_facts, standardise_heading

_COURSE: Final = "(certification|program(me)?|course)"
_OPEN: Final = "(active|activated|enabled|live|open|unlocked|unsuspended|(can|may) ?log ?(in|on)|log ?in ?allowed)"
_CLOSED: Final = "(suspended|inactive|deactivated|disabled|locked|blocked|closed|deleted)"
_ACCOUNT: Final = "(is)?(user|account|login)?(is)?"
_FLAG: Final = "(account|user|flag|status)?(yesnumber|yn)?"
_HEADINGS: Final = {
    "user_id": ("userid",),
    "username": ("(user)?username", "login(name)?"),
    "idnumber": ("useridnumber", "idnumber", "(employee|staff|payroll|assignment)(number|id)"),
    "email": ("useremailignoringuserdisplaysetting", "useremail(address)?"),
    "last_name": ("user(last|sur)name",),
    "first_name": ("userfirstname",),
    "full_name": (
        "(user)?fullname(withlink|linked.*)?|learner(name)?|firstname(last|sur)name|(last|sur)namefirstname",
        "(user)?fullnamewith.*",
    ),
    "suspended": (
        "(user|account|is)?suspended(account)?",
        "(user|account)status",
        f"{_ACCOUNT}(not)?({_OPEN}|suspended|inactive|deactivated|locked|blocked){_FLAG}",
        "(user|account|login)(is)?disabled",  # alone, the word may be about a disability
        "status",
    ),
    "deleted": ("(user|is)?deleted",),
    "course_idnumber": ("certificationidnumber", f"{_COURSE}idnumber(withlink)?", f"{_COURSE}code"),
    "course": (
        "certification(full)?name",
        f"{_COURSE}(full)?(name|title)?(with.*|linked.*)?",
        "certificationshortname",
        f"{_COURSE}shortname(withlink)?",
    ),
    "achieved": (
        f"timecompleted|{_COURSE}?completion(date|time)|coursecomplete",
        f"{_COURSE}(completed|passed)(date|on|at)",
        f"{_COURSE}?finish(ed)?(date|time|on)|finished",
    ),
    "expires": (
        "(time|date|certification|certificate)?(expiry|expires)(date|time|on|at)?|(certificate|certification)validuntil",
        "expiredon|dateexpired|certifieduntil|recertifyby|(recertification|refresher)(due|date|duedate)",
    ),
    "due": ("datedue|certificationduedate", "(program(me)?)?duedate|timedue|due(on|by)?"),
    "outcome": (f"{_COURSE}?(completion)?status|outcome|result", "redambergreenstatus", "is(currently)?certified"),
}
_ROW_SUBJECTS: Final = frozenset({"user_id", "username", "idnumber", "email", "full_name", "course"})


def rank_lms_facts(heading: str) -> dict[str, int]:
    """Return the facts that a heading of an LMS's export may name, each with a rank. 0 is best."""
    return rank_facts(heading) | rank_facts(heading, _HEADINGS)


def yes_means_open(heading: str) -> bool:
    """Return whether *yes* under a heading is an open account, as under *Active* or *Not suspended*."""
    state = re.search(rf"\b(?P<negation>no[nt] )?((?P<open>{_OPEN})|{_CLOSED})\b", standardise_heading(heading))
    return state is not None and bool(state["open"]) != bool(state["negation"])


def are_lms_headings(texts: list[str]) -> bool:
    """Return whether a row has a heading for an account or a course, and other known ones."""
    facts = [ranks for ranks in map(rank_lms_facts, texts) if ranks]
    return len(facts) > 1 and any(ranks.keys() & _ROW_SUBJECTS for ranks in facts)
