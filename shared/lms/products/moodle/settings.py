"""A trust's Moodle settings: the section ``lms.moodle`` in ``bridge.yaml``."""

from pydantic import Field

from shared.common.config_types.days import Day
from shared.lms.settings import Section, SiteSettings


class ReportColumns(Section):
    """Column positions in a Moodle report, from 0. A report returns no column IDs or names."""

    user: int = Field(default=0, ge=0)
    """The user's idnumber."""
    course: int = Field(default=1, ge=0)
    """The course's idnumber."""
    completed: int = Field(default=2, ge=0)
    """The completion time."""


class MoodleCompletions(Section):
    """Settings for reading course completions from a Moodle custom report."""

    report: int | None = Field(default=None, ge=1)
    """The report's id. If unset, no completions are read. It needs the filter "time completed"."""
    columns: ReportColumns = ReportColumns()
    """The positions of the report's columns, counting from 0."""
    every_minutes: int = Field(default=60, ge=1)
    """How often completions are read. This also applies to ``moodle-plugin``."""
    overlap_days: int = Field(default=7, ge=1)
    """How far back each read goes: completions can appear late, with the time when they were earned."""
    full_read_days: int = Field(default=7, ge=1)
    """Days between full reads, which catch late completions of any age."""
    since: Day | None = None
    """Completions before this date are ignored."""


class MoodleSettings(Section):
    """Settings for Moodle's REST web services."""

    known_user: str = ""
    """Idnumber of an existing account other than the token's own.

    It is looked up at start, because missing permissions look like an empty result.
    """
    variables: int = Field(default=900, ge=50, le=900)
    """Form variables per call. PHP silently drops those over its limit, which defaults to 1,000."""
    completions: MoodleCompletions = MoodleCompletions()
    """How course completions are read: from a custom report, unless ``moodle-plugin`` supplies them."""


class MoodleSiteSettings(SiteSettings):
    """The settings that Moodle's writer and readers receive."""

    moodle: MoodleSettings = MoodleSettings()
    """Settings for Moodle's drivers."""
