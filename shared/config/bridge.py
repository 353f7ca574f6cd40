"""The schema of ``bridge.yaml``: the trusts that this bridge serves and their settings.

It is documented in ``docs/reference/settings.md``. Unknown, missing or contradictory settings are refused; nothing is
guessed.
"""

from collections import Counter
from collections.abc import Mapping
from datetime import date, datetime, timedelta
from pathlib import Path
from typing import Any, Final, Literal, Self

from pydantic import (
    BaseModel,
    ConfigDict,
    Field,
    field_validator,
    model_validator,
)

from shared.common.config_types.connections import Connection
from shared.common.config_types.days import Day
from shared.common.pause import Pause
from shared.common.working_days import is_bank_holiday
from shared.config.accounts import AccountPolicy
from shared.config.agreements import Agreement, Purpose, Role
from shared.config.agreements import Vpd as Vpd  # noqa: PLC0414
from shared.config.compliance import ComplianceSettings
from shared.config.console import ConsoleSettings
from shared.config.keys import Key, Origin, list_written_keys
from shared.config.lms import LmsSettings
from shared.config.mappings import MappingSet
from shared.config.notifications import NotificationChannel, TimeOfDay
from shared.config.people import PeopleSettings
from shared.config.posts import PostSettings
from shared.config.retention import RetentionSettings
from shared.config.secret_file import Sender
from shared.config.surges import SurgePolicy
from shared.formats.framework.meanings import Framework, load_built_in
from shared.formats.parsing.text import WINDOWS, CodePage

Weekday = Literal["mon", "tue", "wed", "thu", "fri", "sat", "sun"]

WEEKDAYS: tuple[Weekday, ...] = ("mon", "tue", "wed", "thu", "fri", "sat", "sun")

_WEEKEND: Final = ("sat", "sun")

FORMAT: Final = 2
"""The format in which a trust's settings are written. See ``shared.config.migrations``."""


class _Section(BaseModel):
    model_config = ConfigDict(extra="forbid", frozen=True, defer_build=True)


class CompletionPolicy(_Section):
    """When completions are sent to ESR."""

    cut_off: TimeOfDay = "18:00"
    """Local time at which the day's completion file is written."""
    hold_days: int = Field(default=0, ge=0, le=31)
    """Days to wait before sending a completion. It is not sent if ESR gets the same training another way meanwhile."""
    first_sequence: int = Field(default=1, ge=1)
    """Sequence number of the first completion file. Set it when migrating from another interface."""
    rows_per_file: int = Field(default=50_000, ge=1, le=999_999)
    """Maximum records in one file; the rest go into the next."""
    rows_per_achievement: int = Field(default=40, ge=1)
    """Maximum records for one person and one competence in one file."""
    leavers: Literal["send", "withhold"] = "send"
    """Whether completions of people who have since left are sent to ESR."""
    history: Literal["newest", "all"] = "newest"
    """Which completions from before go-live are sent: each person's newest of each competence, or all."""
    answer_days: int = Field(default=1, ge=1, le=31)
    """Days after delivery until ESR's confirmation is due, by ``calendar.latest`` on a scheduled day."""
    resend_after_days: int = Field(default=3, ge=0, le=31)
    """Days a confirmation may be overdue before the item is resent, marked as a resend; 0 disables this."""
    resends: int = Field(default=2, ge=0, le=9)
    """How many times an unconfirmed item is resent automatically before an operator has to decide."""


class ReconciliationPolicy(_Section):
    """When the LMS is checked against what it should hold, and how much may change without approval."""

    at: TimeOfDay = "04:00"
    """Local time of the nightly check."""
    max_changes_percent: float = Field(default=2.0, ge=0, le=100)
    """Repairs above this share of the records in one day wait for approval.

    Withdrawals from ESR and from the LMS each have the same limit.
    """
    max_changes_always: int = Field(default=50, ge=0)
    """The lowest daily limit on repairs or withdrawals."""

    def get_daily_limit(self, records: int) -> int:
        """Return how many of ``records`` may be repaired or withdrawn in a day without approval."""
        return max(self.max_changes_always, int(records * self.max_changes_percent / 100))


class FileCalendar(_Section):
    """The expected schedule and number of files from ESR."""

    days: tuple[Weekday, ...] = ("mon", "tue", "wed", "thu", "fri")
    """The days of the week when a file is expected."""
    on_bank_holidays: bool | None = None
    """Whether a file is also expected on a bank holiday. By default it is only if ``days`` lists all seven."""
    extra_holidays: tuple[Day, ...] = ()
    """Dates that count as bank holidays besides the regular ones of England and Wales, for files and for tasks.

    A trust's dates are added to those for all trusts.
    """
    earliest: TimeOfDay = "00:00"
    """A file that arrives before this local time on its day is early."""
    latest: TimeOfDay = "10:00"
    """A file that arrives after this local time on its day is late."""
    silent_after_days: int = Field(default=3, ge=1)
    """The number of days without a file before the feed is reported as silent."""
    full_files_a_week: int = Field(default=3, ge=0)
    """The most full files in seven days. Extra ones are held for an operator; 0 means no limit."""
    absent_percent: float = Field(default=5.0, ge=0, le=100)
    """A full file that omits more than this percentage of known people is held for an operator."""

    @field_validator("extra_holidays")
    @classmethod
    def _sort_holidays(cls, days: tuple[date, ...]) -> tuple[date, ...]:
        return tuple(sorted(set(days)))

    def is_holiday(self, day: date) -> bool:
        """Whether a day is a bank holiday on which no file is expected."""
        is_daily = set(self.days) == set(WEEKDAYS)
        works_on_holidays = is_daily if self.on_bank_holidays is None else self.on_bank_holidays
        return not works_on_holidays and is_bank_holiday(day, self.extra_holidays)

    def is_day_off(self, day: date) -> bool:
        """Whether a day without a file does not count as silence."""
        weekday = WEEKDAYS[day.weekday()]
        return (weekday in _WEEKEND and weekday not in self.days) or self.is_holiday(day)

    def is_silent(self, since: datetime, until: datetime) -> bool:
        """Whether the time between two local times is too long to be without a file."""
        passed = [since.date() + timedelta(days=number + 1) for number in range((until - since).days)]
        return sum(not self.is_day_off(day) for day in passed) >= self.silent_after_days

    def expects(self, day: date) -> bool:
        """Whether a file, or the answer to one, can be due on a day."""
        return WEEKDAYS[day.weekday()] in self.days and not self.is_day_off(day)


class TrustConfig(MappingSet):
    """One trust.

    The keys from ``mappings`` to ``unassigned`` are those of a draft of the mappings, and count until one is applied.
    """

    vpd: Vpd
    """The trust's Virtual Private Database number in ESR: 3 or 4 digits. Its folder has this name."""
    name: str = ""
    """The trust's name in reports."""
    format: int = FORMAT
    """The format of these settings. Always write it: settings without it are converted from format 1, in which a trust
    is live unless it says otherwise."""
    mode: Literal["live", "plan"] = "plan"
    """With ``plan``, no account, training or completion is written until its stage is approved. ESR's files are
    still confirmed. Approving the go-live ends plan mode without a change here."""
    profile: str = "esr-cstf"
    """The layout of the trust's ESR files: a built-in profile, or a ``.yaml`` file relative to ``bridge.yaml``."""
    framework: str = ""
    """A ``.yaml`` file, relative to ``bridge.yaml``, that extends or replaces the CSTF, or that for all trusts."""
    esr: Connection = Connection()
    """The connection for ESR's files. Without one, another system fills ``from-esr`` and empties ``to-esr``."""
    posts: PostSettings = PostSettings()
    """A staff list or GO feed, for the wards, positions and managers that ESR's feed lacks."""
    csv_encoding: CodePage = WINDOWS
    """The encoding of lists and exports that are not UTF-8 or UTF-16: ``cp850`` for Excel's *CSV (MS-DOS)*, and
    ``macintosh`` for *CSV (Macintosh)*. An export's profile can name another."""
    lms: LmsSettings = LmsSettings()
    """The trust's learning management system."""
    people: PeopleSettings = PeopleSettings()
    """Which people in ESR are in scope; by default, everyone.

    A change takes effect once it is approved: see ``esrbridge approvals list``.
    """
    accounts: AccountPolicy = AccountPolicy()
    """How LMS accounts are created, matched and suspended."""
    completions: CompletionPolicy = CompletionPolicy()
    """When completions are sent to ESR."""
    reconciliation: ReconciliationPolicy = ReconciliationPolicy()
    """When the LMS is checked, and how much may change without approval."""
    surges: SurgePolicy = SurgePolicy()
    """How many completions and updates a day need no approval."""
    calendar: FileCalendar = FileCalendar()
    """When ESR's files are expected."""
    compliance: ComplianceSettings = ComplianceSettings()
    """Who needs which training. By default, ESR's requirements apply, or else the framework's subjects."""
    agreements: tuple[Agreement, ...] = ()
    """Other trusts with which people and their training are shared."""
    notify: tuple[NotificationChannel, ...] = ()
    """Who is notified of issues that need attention."""
    senders: tuple[Sender, ...] = ()
    """Tokens for posting this trust's completions and non-staff records over HTTP."""
    archive_days: int = Field(default=400, ge=1)
    """Days to retain raw files. Their names and checksums are kept indefinitely."""
    retention: RetentionSettings = RetentionSettings()
    """How long personal data is stored."""
    warehouse: bool | None = None
    """Whether the tables for a warehouse and the feed are made each night. By default running services make them,
    and a folder does not. With ``false``, closed months keep no rows about people either."""

    _origins: Mapping[Key, Origin] = {}

    def model_post_init(self, _context: object, /) -> None:
        """Note what was written, because a copy with resolved paths counts those as written too."""
        self._origins = dict.fromkeys(list_written_keys(self), Origin.TRUST)

    @property
    def origins(self) -> Mapping[Key, Origin]:
        """Where each value comes from, unless it is built in."""
        return self._origins

    def with_origins(self, origins: Mapping[Key, Origin]) -> Self:
        """Return the settings with other origins for some values."""
        trust = self.model_copy()
        trust._origins = {**self._origins, **origins}  # noqa: SLF001 - a copy of this object
        return trust

    @property
    def is_planning(self) -> bool:
        """Whether writes wait for the approval of their stage."""
        return self.mode == "plan"

    @property
    def is_live_in_files(self) -> bool:
        """Whether the trust is live because its settings say so, and not by an approval."""
        return self.mode == "live" and self._origins.get(("mode",)) is not Origin.DECISION

    @property
    def base_framework(self) -> Framework:
        """The trust's framework, as its files give it."""
        return self.compliance.base_framework

    def makes_tables(self, *, is_embedded: bool) -> bool:
        """Whether the warehouse's tables are made each night. They would add seconds to every run in a folder."""
        return not is_embedded if self.warehouse is None else self.warehouse

    def go_live(self) -> Self:
        """Return the settings of the trust after its go-live was approved."""
        return self.model_copy(update={"mode": "live"}).with_origins({("mode",): Origin.DECISION})

    @property
    def syncs_jobs(self) -> bool:
        """Whether job assignments or hierarchies are sent to the LMS."""
        return self.lms.jobs_driver is not None and (self.accounts.jobs or self.accounts.hierarchies)

    def beside(self, folder: Path) -> Self:
        """Return the settings with relative paths resolved against ``folder``, not the working directory."""
        profile = self.profile
        if profile.endswith((".yaml", ".yml")):
            profile = str(folder / profile)
        parts = {
            "esr": self.esr.resolve_paths(folder),
            "posts": self.posts.resolve_paths(folder),
            "lms": self.lms.resolve_paths(folder),
            "accounts": self.accounts.resolve_paths(folder),
            "notify": tuple(channel.resolve_paths(folder) for channel in self.notify),
            "senders": tuple(sender.resolve_paths(folder) for sender in self.senders),
        }
        return self.model_copy(update={"profile": profile, **parts})

    @field_validator("format")
    @classmethod
    def _check_format(cls, number: int) -> int:
        if number != FORMAT:
            raise ValueError(f"this release reads format {FORMAT}. See 'The format' in docs/reference/configuration.md")
        return number

    @field_validator("compliance")
    @classmethod
    def _check_required_subjects(cls, compliance: ComplianceSettings) -> ComplianceSettings:
        if message := compliance.describe_unknown_subject():
            raise ValueError(message)
        return compliance

    @model_validator(mode="after")
    def _check_accepted_subjects(self) -> Self:
        if self.accept and (message := self.describe_unknown_subject(self.base_framework)):
            raise ValueError(message)
        return self

    @model_validator(mode="after")
    def _check_unique_senders(self) -> Self:
        if len({sender.name for sender in self.senders}) < len(self.senders):
            raise ValueError("each entry in 'senders' needs a unique name, to identify it in the audit trail")
        return self

    @model_validator(mode="after")
    def _check_agreements(self) -> Self:
        if any(agreement.trust == self.vpd for agreement in self.agreements):
            raise ValueError("'agreements': 'trust' must be the other trust's VPD, not this one's")
        return self

    @model_validator(mode="after")
    def _require_jobs_driver(self) -> Self:
        if self.accounts.hierarchies and self.lms.jobs_driver is None:
            raise ValueError(
                f"'accounts.hierarchies': driver '{self.lms.driver}' does not support organisations and jobs"
            )
        return self


class BridgeConfig(_Section):
    """The whole file."""

    trusts: tuple[TrustConfig, ...] = ()
    """The trusts that this bridge serves. Required unless ``trusts_from`` is set."""
    trusts_from: str = ""
    """A folder next to ``bridge.yaml`` that holds additional trusts, one per file."""
    all_trusts: dict[str, Any] | None = None
    """Settings for every trust that does not override them. It has a trust's keys, except those that must be its own.

    See docs/reference/all-trusts.md.
    """
    console: ConsoleSettings = ConsoleSettings()
    """Access to the console and its API. Without it, nobody can sign in."""
    _pauses: Mapping[str, Pause] = {}
    _paused: tuple[TrustConfig, ...] = ()

    @model_validator(mode="after")
    def _check_unique_trusts(self) -> Self:
        duplicates = [vpd for vpd, times in Counter(trust.vpd for trust in self.trusts).items() if times > 1]
        if duplicates:
            raise ValueError(f"trust {duplicates[0]} is listed more than once")
        return self

    def trust(self, vpd: str) -> TrustConfig | None:
        """Return the trust with this VPD, or None if it is not configured."""
        return next((trust for trust in self.trusts if trust.vpd == vpd), None)

    def apply_pauses(self, pauses: Mapping[str, Pause]) -> Self:
        """Return these settings with the paused trusts taken out of ``trusts``."""
        paused = {vpd for vpd, pause in pauses.items() if pause.code}
        config = self.model_copy(update={"trusts": tuple(trust for trust in self.listed if trust.vpd not in paused)})
        config._paused = tuple(trust for trust in self.listed if trust.vpd in paused)  # noqa: SLF001 - our own copy
        config._pauses = pauses  # noqa: SLF001
        return config

    @property
    def pauses(self) -> Mapping[str, Pause]:
        """The state of each trust that is paused, or has been. Settings straight from the files know of none."""
        return self._pauses

    @property
    def paused(self) -> tuple[TrustConfig, ...]:
        """The trusts that are in the files, but not served for now."""
        return self._paused

    @property
    def listed(self) -> tuple[TrustConfig, ...]:
        """The served and the paused trusts. A pause ends no agreement, or partners would split their accounts."""
        return self.trusts + self._paused

    def _find_listed(self, vpd: str) -> TrustConfig | None:
        return next((trust for trust in self.listed if trust.vpd == vpd), None)

    def list_partners(self, vpd: str, purpose: Purpose, role: Role = "") -> list[str]:
        """Return the trusts with which both sides have configured this purpose. ``role`` is that of ``vpd``."""
        trust = self._find_listed(vpd)
        return sorted(
            {
                agreement.trust
                for agreement in (trust.agreements if trust else ())
                if (agreement.purpose, agreement.role) == (purpose, role)
                and (other := self._find_listed(agreement.trust))
                and agreement.build_counterpart(vpd) in other.agreements
            }
        )

    @property
    def known(self) -> tuple[TrustConfig, ...]:
        """All trusts whose records may be in flight: those served now and those served before."""
        return self.listed

    def get_framework(self, vpd: str) -> Framework:
        """Return the framework of a current or former trust."""
        trust = self.last_said_of(vpd)
        return trust.base_framework if trust else load_built_in()

    def last_said_of(self, vpd: str) -> TrustConfig | None:
        """Return the latest settings of a current or former trust, or None if it never had any."""
        return next((trust for trust in self.known if trust.vpd == vpd), None)
