"""The story's fifth trust, whose LMS catalogue changes."""

from types import SimpleNamespace

from tests.acceptance.trust import FIRE, SAFEGUARDING

WHY = ("--why", "checked with the learning team")
READ_COMMANDS = (
    "tasks list FOLDER --json", "reports outcomes FOLDER --json", "mappings show FOLDER",
    "mappings certifications FOLDER --json",
)  # fmt: skip


def set_up(trust):
    """Add the settings, people and a combined course, before the first night."""
    trust.lms.add_certification("INDUCTION", 2, name="Induction")
    trust.lms.add_certification("WARDEN", name="Fire Warden")
    combined = [{"competence_id": key, "certification": "INDUCTION", "combined": True} for key in (FIRE, SAFEGUARDING)]
    trust.settings |= {
        "name": "Example Mental Health Trust",
        "mappings": [*trust.settings["mappings"], *combined],
        "not_for_esr": ["WARDEN"],
    }
    people = SimpleNamespace(**{name: trust.employ() for name in ("trained", "learner", "waiting")})
    for competence in (FIRE, SAFEGUARDING):
        trust.esr.add(people.trained, competence, trust.ago(40))
    return people


def add_course(trust, people):
    """Let someone pass a new course, which is not mapped, and a local one."""
    trust.lms.add_certification("C0412", 2, name="Fire Safety 2027")
    for course in ("C0412", "WARDEN"):
        _pass_course(trust, people.learner, course)


def settle_course(trust):
    trust.run("mappings settle", "C0412", "new", *WHY)
    trust.run("mappings apply", *WHY)


def edit_id_number(trust):
    trust.lms.change_idnumber("C0412", "FIRE27")


def leave_change_open(trust, people):
    trust.lms.add_certification("C0413", 3, name="Safeguarding Adults 2027")
    _pass_course(trust, people.waiting, "C0413")


def _pass_course(trust, person, course):
    trust.lms.assign(trust.account(person), course)
    trust.lms.complete(trust.account(person), course, trust.clock.today())
