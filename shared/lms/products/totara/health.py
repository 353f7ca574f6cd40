"""The capabilities that the bridge needs in Totara, and the wording of a site's problems. No I/O."""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from typing import Final

from shared.lms.writer_port import EXCEPTION_UNRESOLVED, SiteProblem

VIEW_NAMES: Final = "moodle/site:viewfullnames"
VIEW_HIDDEN_FIELDS: Final = "moodle/user:viewhiddendetails"

PLUGIN_CAPABILITIES: Final = ("local/esrbridge:exchange", "totara/evidence:manageanyevidenceonothers")
"""Those that Totara's role *API User* lacks. It has all the others."""

ACCOUNT_CAPABILITIES: Final = (
    "moodle/user:create",
    "moodle/user:update",
    "moodle/user:managelogin",
    "moodle/user:viewdetails",
    "moodle/user:viewalldetails",
    VIEW_HIDDEN_FIELDS,
    VIEW_NAMES,
)
"""For accounts through the external API. The plugin's own capabilities stop all writing, and so are findings."""

JOB_CAPABILITIES: Final = ("moodle/user:viewdetails", "totara/hierarchy:assignuserposition")

CAPABILITY_MISSING: Final = "capability-missing"

_SITE_SENTENCES: Final[Mapping[str, str]] = {
    "cron-stopped": (
        "Totara's cron has not run for over a day, so nobody is assigned, reminded or expired. Start it again."
    ),
    "task-disabled": "Certifications depend on tasks that are disabled in Totara: {}. Enable them in Scheduled tasks.",
    "task-failing": "Certifications depend on tasks whose last run failed in Totara: {}. Check cron's output.",
    CAPABILITY_MISSING: (
        "The service account's role lacks {}, so some changes are refused or not verified. Allow each in the system "
        "context, or in the account's tenant."
    ),
    "completion-tracking-off": (
        "Completion tracking is turned off in Totara, so learners cannot complete a certification. Enable it."
    ),
}

_CERTIFICATION_SENTENCES: Final[Mapping[str, str]] = {
    "certification-unusable": (
        "Certification {} has no active period, or a renewal window that is longer than it. Correct its periods."
    ),
    "certification-duplicated": "Several certifications have the ID number {}. Leave it on only one of them.",
    EXCEPTION_UNRESOLVED: (
        "Certification {} has unresolved exceptions, so Totara does not ask those people to do it. Resolve them in "
        "its Exception Report."
    ),
}


def describe_problems(reported: Iterable[tuple[str, str]]) -> Sequence[SiteProblem]:
    """Return a problem for each code, or each code and certification, given (code, subject) pairs."""
    subjects: defaultdict[str, list[str]] = defaultdict(list)
    for code, subject in dict.fromkeys(reported):
        subjects[code].append(subject)
    problems: list[SiteProblem] = []
    for code, names in subjects.items():
        if code in _CERTIFICATION_SENTENCES:
            problems += (SiteProblem(code, _CERTIFICATION_SENTENCES[code].format(name), name) for name in names)
        else:
            sentence = _SITE_SENTENCES.get(
                code, "The plugin reports a problem that the bridge does not know. See its manual."
            )
            problems.append(SiteProblem(code, sentence.format(", ".join(names)), count=len(names)))
    return problems
