"""The versions of a trust's defaults, and what each one changes.

A better default belongs to a version, so it needs no switch of its own, and an upgrade changes nothing unasked.
"""

from collections.abc import Callable, Set
from dataclasses import dataclass
from typing import Annotated, Final, Literal, Protocol, get_args

from pydantic import BeforeValidator

from shared.config.accounts import AccountPolicy
from shared.config.lms import LmsSettings

Version = Literal["0.4", "0.5", "0.6"]
VERSIONS: Final[tuple[Version, ...]] = get_args(Version)
FIRST_VERSION: Final = VERSIONS[0]


def _format_number(value: object) -> object:
    """YAML reads a version without quotes as a number."""
    return str(value) if isinstance(value, float) else value


VersionSetting = Annotated[Version, BeforeValidator(_format_number)]


class CalendarSettings(Protocol):
    """What the defaults read of a ``FileCalendar``."""

    @property
    def model_fields_set(self) -> set[str]:
        """The keys that were given."""

    @property
    def on_bank_holidays(self) -> bool | None:
        """The setting, if it was given."""

    @property
    def unlisted_days(self) -> Set[str]:
        """The days of the week that ``days`` leaves out."""


class TrustSettings(Protocol):
    """What the defaults read of a ``TrustConfig``, whose module imports this one."""

    @property
    def defaults(self) -> Version:
        """The trust's version of the defaults."""

    @property
    def lms(self) -> LmsSettings:
        """The section ``lms``."""

    @property
    def accounts(self) -> AccountPolicy:
        """The section ``accounts``."""

    @property
    def calendar(self) -> CalendarSettings:
        """The section ``calendar``."""

    @property
    def sets_on_removal(self) -> bool:
        """Whether ``on_removal`` was given."""

    def list_unlisted_competences(self) -> tuple[str, ...]:
        """Return what is mapped towards ESR and may be local, if ``for_esr`` was not given."""


@dataclass(frozen=True, slots=True)
class ChangedDefault:
    """A behaviour that a trust gets from one version of the defaults onwards."""

    code: str
    since: Version
    text: str
    """What is different, for ``esrbridge check``."""
    concerns: Callable[[TrustSettings], object] = lambda _: True
    """Whether it makes a difference with a trust's other settings."""

    def is_in(self, version: Version) -> bool:
        """Whether that version of the defaults has this behaviour."""
        return VERSIONS.index(version) >= VERSIONS.index(self.since)


SITE_IDNUMBERS: Final = ChangedDefault(
    "site-idnumbers",
    "0.5",
    "a starter's account gets the ID number that the site's own imports expect, such as the employee number, and "
    "linked accounts keep theirs (docs/reference/own-import.md)",
    concerns=lambda trust: trust.lms.stores_links and trust.accounts.owners.idnumber != "bridge",
)

SHORT_BREAK_DAYS: Final = 14
SHORT_BREAKS: Final = ChangedDefault(
    "short-breaks",
    "0.5",
    f"a leaver whom ESR shows returning within {SHORT_BREAK_DAYS} days is not suspended (docs/reference/accounts.md)",
    concerns=lambda trust: trust.accounts.suspend_on_termination and trust.accounts.reactivate_on_rehire,
)

SHORT_RECORDS_END: Final = ChangedDefault(
    "short-records-end",
    "0.5",
    "training that arrives with a Date To far short of its period is treated as removed from ESR on that day "
    "(docs/reference/corrections.md)",
)

TOTARA_RENEWALS: Final = ChangedDefault(
    "totara-renewals",
    "0.5",
    "with plugin 7.0, a class or course before the renewal window, even a past one, renews the certification in Totara "
    "and ESR, and ESR's expired training is not overdue for someone who was never assigned "
    "(docs/reference/lms-totara.md)",
)

TRAINING_LIMIT: Final = ChangedDefault(
    "training-limit",
    "0.5",
    "unusually many certifications from ESR wait for approval before they are written to the LMS, apart from those of "
    "starters and go-lives (docs/reference/approvals.md)",
)

INCIDENTS_ONLY: Final = ChangedDefault(
    "incidents-only",
    "0.5",
    "only incidents change the exit code, turn a page red or raise a critical alert, and tasks go to their owners in "
    "a digest (docs/reference/tasks.md)",
)

ANNOUNCED_LEAVERS: Final = ChangedDefault(
    "announced-leavers",
    "0.5",
    "leavers whose date was known in good time are suspended up to a much higher limit, unless someone objects "
    "(docs/reference/accounts.md)",
    concerns=lambda trust: trust.accounts.suspend_on_termination,
)

SEPARATE_BATCHES: Final = ChangedDefault(
    "separate-batches",
    "0.5",
    "ordinary changes pass a batch that waits for approval, and a week's changes add up towards each limit "
    "(docs/reference/approvals.md)",
)

RETURNERS: Final = ChangedDefault(
    "returners",
    "0.5",
    "a returner's or former student's new record is merged with the old one if the match is beyond doubt "
    "(docs/reference/people.md)",
)

DORMANT_NAMESAKES: Final = ChangedDefault(
    "dormant-namesakes",
    "0.5",
    "a starter gets a new account without a question if only dormant accounts have their name "
    "(docs/reference/matching.md)",
)

NEW_INVITATIONS: Final = ChangedDefault(
    "new-invitations",
    "0.5",
    "an account that was never used is sent a new password when its address changes (docs/reference/accounts.md)",
    concerns=lambda trust: trust.lms.stores_links,
)

WORKING_DAYS: Final = ChangedDefault(
    "working-days",
    "0.5",
    "no file or confirmation from ESR is due at a weekend or on a bank holiday (docs/reference/calendar.md)",
    concerns=lambda trust: "days" not in trust.calendar.model_fields_set,
)

SUPERSEDED_FAILURES: Final = ChangedDefault(
    "superseded-failures",
    "0.5",
    "a failed record closes by itself once its source has sent a corrected one (docs/reference/dead-letters.md)",
)

LEAVERS_WORKLIST: Final = ChangedDefault(
    "leavers-worklist",
    "0.5",
    "training that ESR rejected because the person has left is on ESR's worklist (docs/reference/corrections.md)",
)

STARTERS_NO_JUMP: Final = ChangedDefault(
    "starters-no-jump",
    "0.5",
    "a rise in the requirements that more staff explain needs no decision (docs/reference/requirements.md)",
)

REMOVALS_WITHDRAWN: Final = ChangedDefault(
    "removals-withdrawn",
    "0.5",
    "training that ESR deletes or ends early from then on is withdrawn from the LMS, unless the mappings have "
    "'on_removal: report' (docs/reference/corrections.md)",
    concerns=lambda trust: not trust.sets_on_removal,
)

LINKED_CATALOGUE: Final = ChangedDefault(
    "linked-catalogue",
    "0.6",
    "a certification or course keeps its mappings when its ID number is edited (docs/reference/catalogue.md)",
    concerns=lambda trust: trust.lms.stores_links,
)

EVERY_FATE: Final = ChangedDefault(
    "every-fate",
    "0.6",
    "the outcomes count training that is not mapped, and a change of the LMS's catalogue that affects ESR's subjects "
    "is a task (docs/reference/catalogue.md)",
)

LISTED_LOCAL_COMPETENCES: Final = ChangedDefault(
    "listed-local-competences",
    "0.6",
    "a local competence that is mapped in bridge.yaml is sent to ESR only if 'for_esr' lists it, as in a draft "
    "(docs/reference/mapping.md)",
    concerns=lambda trust: trust.list_unlisted_competences(),
)

MOVED_NUMBERS: Final = ChangedDefault(
    "moved-numbers",
    "0.6",
    "the bridge asks when a person's number is on a second account, and linking that account keeps their training "
    "(docs/reference/matching.md)",
    concerns=lambda trust: trust.lms.stores_links,
)

LINK_RENUMBERS: Final = ChangedDefault(
    "link-renumbers",
    "0.6",
    "linking an account that a question offered also corrects its ID number, as the question says "
    "(docs/reference/own-import.md)",
    concerns=lambda trust: trust.lms.stores_links and trust.accounts.owners.idnumber != "bridge",
)

BANK_HOLIDAYS: Final = ChangedDefault(
    "bank-holidays",
    "0.6",
    "nothing is due from ESR on a bank holiday that falls on one of 'calendar.days'. Until then a file is due even on "
    "Good Friday, unless you set 'calendar.on_bank_holidays: false' (docs/reference/calendar.md)",
    concerns=lambda trust: trust.calendar.unlisted_days and trust.calendar.on_bank_holidays is None,
)

WEEKEND: Final = frozenset({"sat", "sun"})
QUIET_WEEKENDS: Final = ChangedDefault(
    "quiet-weekends",
    "0.6",
    "a Saturday or Sunday that 'calendar.days' leaves out does not count towards 'calendar.silent_after_days' "
    "(docs/reference/calendar.md)",
    concerns=lambda trust: trust.calendar.unlisted_days & WEEKEND,
)

CHANGED_DEFAULTS: Final[tuple[ChangedDefault, ...]] = (
    SITE_IDNUMBERS,
    SHORT_BREAKS,
    TOTARA_RENEWALS,
    SHORT_RECORDS_END,
    TRAINING_LIMIT,
    ANNOUNCED_LEAVERS,
    SEPARATE_BATCHES,
    RETURNERS,
    DORMANT_NAMESAKES,
    NEW_INVITATIONS,
    INCIDENTS_ONLY,
    WORKING_DAYS,
    SUPERSEDED_FAILURES,
    LEAVERS_WORKLIST,
    STARTERS_NO_JUMP,
    REMOVALS_WITHDRAWN,
    MOVED_NUMBERS,
    LINK_RENUMBERS,
    LINKED_CATALOGUE,
    EVERY_FATE,
    LISTED_LOCAL_COMPETENCES,
    BANK_HOLIDAYS,
    QUIET_WEEKENDS,
)


def list_missed_defaults(trust: TrustSettings) -> list[ChangedDefault]:
    """Return what the latest version would change for a trust."""
    return [change for change in CHANGED_DEFAULTS if not change.is_in(trust.defaults) and change.concerns(trust)]
