"""The settings under ``lms`` in ``bridge.yaml`` that all products share."""

from dataclasses import dataclass
from pathlib import Path
from typing import Final
from urllib.parse import urlsplit

from pydantic import BaseModel, ConfigDict, Field

IN_PROCESS: Final = "in-process:"
"""Begins a ``url`` that names the state file of a simulated site, relative to the folder."""


class Section(BaseModel):
    """Base class for settings sections. Unknown keys are rejected."""

    model_config = ConfigDict(extra="forbid", frozen=True, defer_build=True)


class SiteSettings(Section):
    """Connection settings for an LMS site. Products subclass this to add their own sections."""

    url: str = ""
    """The site's URL, for drivers that use HTTP.

    In a folder, ``in-process:FILE`` names the state file of a simulated Totara, or of driver ``sandbox``'s LMS.
    """
    token_file: Path | None = None
    """A file containing the API token for Moodle, the sandbox, or ``totara-plugin`` before Totara 17."""
    time_zone: str = "Europe/London"
    """The site's time zone. Moodle's service account must have the same one; for Totara, see its manual page."""
    batch: int | None = Field(default=None, ge=1, le=10_000)
    """The number of operations per sync pass.

    Without it, a pass writes up to five batches of training.
    The default is 200, or 5,000 for ``totara-hr-import`` and ``completion_upload.rows`` for
    ``totara-completion-upload``.
    """
    calls_per_minute: int = Field(default=600, ge=1)
    """The rate limit for calls to the site, by all replicas together."""
    timeout_seconds: float = Field(default=30.0, gt=0, le=300)
    """The timeout for one call to the site."""

    @property
    def has_private_url(self) -> bool:
        """Whether traffic to the site is secure, because it uses TLS or stays on the local machine."""
        url = urlsplit(self.url)
        is_local = url.hostname in ("127.0.0.1", "::1", "localhost") or self.url.startswith(IN_PROCESS)
        return url.scheme == "https" or is_local


@dataclass(frozen=True, slots=True)
class Routing:
    """A trust's driver names for accounts, jobs and learning. ``jobs`` is None if the LMS does not support jobs."""

    accounts: str
    jobs: str | None
    learning: str

    @property
    def drivers(self) -> set[str]:
        """The names of all drivers in use."""
        return {name for name in (self.accounts, self.jobs, self.learning) if name is not None}
