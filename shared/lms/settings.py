"""The settings under ``lms`` in ``bridge.yaml`` that all products share."""

from dataclasses import dataclass
from pathlib import Path
from urllib.parse import urlsplit

from pydantic import BaseModel, ConfigDict, Field


class Section(BaseModel):
    """A block of settings. Unknown keys are refused."""

    model_config = ConfigDict(extra="forbid", frozen=True)


class SiteSettings(Section):
    """How a site is reached. A product with settings of its own adds them as sections in a subclass."""

    url: str = ""
    """The site's URL, for drivers that use HTTP."""
    token_file: Path | None = None
    """Holds the API token, for drivers that use one."""
    time_zone: str = "Europe/London"
    """The site's time zone. See each product's manual page for the zone that its service account needs."""
    batch: int | None = Field(default=None, ge=1, le=10_000)
    """Operations in one sync pass. Unset: the driver decides."""
    calls_per_minute: int = Field(default=600, ge=1)
    """Limit on all calls that this process makes to the site."""
    timeout_seconds: float = Field(default=30.0, gt=0, le=300)

    @property
    def has_private_url(self) -> bool:
        """Whether traffic to the site cannot be read by others: it uses TLS, or stays on this machine."""
        url = urlsplit(self.url)
        return url.scheme == "https" or url.hostname in ("127.0.0.1", "::1", "localhost")


@dataclass(frozen=True, slots=True)
class Routing:
    """The name of the driver for each part of a trust's work. ``jobs`` is None where the LMS has no jobs."""

    accounts: str
    jobs: str | None
    learning: str

    @property
    def drivers(self) -> set[str]:
        """The names of all drivers in use."""
        return {name for name in (self.accounts, self.jobs, self.learning) if name is not None}
