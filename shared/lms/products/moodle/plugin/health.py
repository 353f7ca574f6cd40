"""Describes the plugin's report on its site's health. No I/O."""

from typing import Final

from shared.lms.products.moodle.plugin.responses import Problem, Site
from shared.lms.writer_port import PluginDescription, SiteProblem, SiteWarning

_TASKS: Final = "Site administration, Server, Scheduled tasks"

_RENEWAL_SENTENCES: Final = {
    "activity-once": (
        "The course '{course}' needs the activity '{detail}', which can be done only once, so nobody can renew it. "
        "Take the activity out of Course completion, or reset the course yourself each period."
    ),
    "activity-closed": (
        "The course '{course}' needs the activity '{detail}', which is hidden or has closed, so nobody can renew it. "
        "Show the activity, or remove the date from its settings or from Restrict access."
    ),
    "certificate-open": (
        "The course '{course}' needs only the certificate '{detail}', which nothing unlocks, so nobody can renew it. "
        "Set Restrict access on the certificate, or add the assessment to Course completion."
    ),
    "criteria-recur": (
        "Moodle can complete the course '{course}' although the learner does nothing, so nobody can renew it. In "
        "Course completion, use activities and not a date or a length of enrolment (see "
        "docs/reference/moodle-renewals.md)."
    ),
}
"""The problems that keep a course from being renewed."""

_SENTENCES: Final = {
    **_RENEWAL_SENTENCES,
    "cron-stopped": "Moodle's cron has not run for a day, so expired courses stay complete. Start it again.",
    "task-disabled": f"The plugin's nightly task or Moodle's completion task is disabled. Enable it ({_TASKS}).",
    "task-failing": f"The plugin's nightly task or Moodle's completion task fails or is late. See its log ({_TASKS}).",
    "function-missing": "The token's service lacks some of the plugin's functions. Run the plugin's set-up again.",
    "resets-waiting": (
        "Unusually many course resets fell due in one night, and {count} wait. Check and approve them with "
        "'esrbridge approvals', or in Moodle "
        "(Site administration, Plugins, Local plugins, ESR Bridge resets to approve)."
    ),
    "archives-detached": (
        "Activities or grade items have been deleted from the course '{course}', so the work in {count} of its reset "
        "archives cannot be put back. Restore them from the recycle bin or a backup, or run the plugin's set-up again "
        "to accept that."
    ),
    "columns-unknown": (
        "The course '{course}' is not reset, because the plugin does not know these columns of Moodle's tables: "
        "{detail}. Install a plugin that supports this Moodle, or turn off resets in its set-up and reset courses "
        "yourself."
    ),
    "certificates-unknown": (
        "Renewals do not replace Custom certificates, because the plugin does not know these columns: {detail}. "
        "Install a plugin that supports this release of Custom certificate."
    ),
    "idnumber-missing": (
        "The course that had the ID number '{course}' has lost it. Give it back, or run the plugin's set-up again if "
        "the course is retired."
    ),
    "idnumber-shared": "Several courses have the ID number '{course}', and only the oldest counts. Change the others'.",
    "completion-off": "The course '{course}' does not track completion. Turn that on in its settings.",
    "criteria-missing": "The course '{course}' has no completion conditions, so nobody can complete it. Add them.",
    "enrolment-off": "The course '{course}' has no manual enrolment, so the bridge cannot enrol people. Enable it.",
    "period-missing": (
        "The course '{course}' has no period, so its completions never expire. Give it one in the plugin's set-up, or "
        "0 months if that is right."
    ),
}

_NO_REMINDERS: Final = SiteWarning(
    "reminders",
    "The plugin reminds nobody before their training expires.",
    "Turn on reminders in the plugin's set-up (--reminders=yes), and keep 'Training is due for renewal' enabled in "
    "Moodle's notification settings. Ignore this if something else reminds people.",
)


def describe_site(site: Site) -> PluginDescription:
    """Return the plugin's version and the site's problems."""
    problems = [_describe_problem(problem) for problem in site.problems]
    courses = None if site.courses is None else frozenset(site.courses)
    warnings = [] if site.reminds else [_NO_REMINDERS]
    return PluginDescription(f"plugin protocol {site.protocol}", problems, courses, warnings=warnings)


def _describe_problem(problem: Problem) -> SiteProblem:
    """A course with a period or training from ESR is meant for the bridge, whichever mappings the caller knows of."""
    template = _SENTENCES.get(
        problem.code, "The plugin reports a problem that the bridge does not know. See its manual."
    )
    # A teacher chose the name, and it goes to a terminal and into JSONB, which refuses a NUL.
    detail = "".join(character if character.isprintable() else " " for character in problem.detail)
    return SiteProblem(
        problem.code,
        template.format(course=problem.course, count=problem.count, detail=detail),
        certification="" if problem.used else problem.course,
        count=problem.count,
        unrenewable=problem.course if problem.code in _RENEWAL_SENTENCES else "",
    )
