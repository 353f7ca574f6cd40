"""Per-process settings, read from ``ESRBRIDGE_*`` environment variables and secret files.

A secret file is a file in ``ESRBRIDGE_SECRETS_DIR`` (default ``/run/secrets``) named after the variable in lower case,
for example ``esrbridge_database_url``. Settings are validated at start-up, and all errors are reported in one message.
"""

import os
from datetime import datetime
from pathlib import Path
from typing import Annotated, Any, Self

from pydantic import Field, StringConstraints, ValidationError, model_validator
from pydantic_settings import BaseSettings, SettingsConfigDict

from shared.common.clock import Clock, FixedClock, SystemClock
from shared.config import explain
from shared.errors import ConfigurationError
from shared.formats.parsing.secrets import read_key
from shared.network.tls import check_ca_file

Url = Annotated[str, StringConstraints(min_length=1, strip_whitespace=True)]


class Settings(BaseSettings):
    """The settings of a service process."""

    model_config = SettingsConfigDict(env_prefix="ESRBRIDGE_", extra="ignore")

    database_url: Annotated[Url, StringConstraints(pattern=r"^postgresql://")]
    """The service's database URL and login, for example ``postgresql://esrbridge_people:...@db/esrbridge``."""
    broker_url: Annotated[Url, StringConstraints(pattern=r"^amqps?://")]
    """RabbitMQ's URL, starting with ``amqp://`` or ``amqps://``."""
    config: Path
    """The path of ``bridge.yaml``."""
    files: Path = Path("/var/lib/esrbridge/files")
    """The folder that holds each trust's ``from-esr``, ``from-lms``, ``to-esr`` and ``to-lms``."""
    archive: Path = Path("/var/lib/esrbridge/archive")
    """The folder in which received files are archived unchanged. Used only by ingest."""
    host: str = "127.0.0.1"
    """The address on which the service listens for HTTP."""
    port: int = Field(default=8000, ge=1, le=65535)
    """The port on which the service listens for HTTP."""
    public_port: int | None = Field(default=None, ge=1, le=65535)
    """A second port that serves only sender routes, pages and console tokens. This is the port to expose publicly."""
    api_token: str = ""
    """The services' shared token, which grants access to every route for every trust, so keep it internal.

    Without one, only sender and console tokens are accepted. Commands whose target is a URL send this variable,
    which for a person is their own console token. During a rotation it has two lines: the first is sent, and both
    are accepted.
    """
    log_level: Annotated[str, StringConstraints(pattern=r"^(DEBUG|INFO|WARNING|ERROR)$")] = "INFO"
    """``DEBUG``, ``INFO``, ``WARNING`` or ``ERROR``."""
    scan_seconds: float = Field(default=2.0, gt=0)
    """How often to poll folders and run background tasks.

    A quiet service asks the database a fifth as often. Work caused by a message or a request starts at once.
    """
    settle_seconds: float = Field(default=2.0, ge=0)
    """How long a file must be unchanged before it is processed."""
    claim_seconds: float = Field(default=15.0, gt=0)
    """How long a lease on a file or an LMS lasts without renewal. A frozen replica keeps its locks twice as long."""
    every_record: bool = False
    """Also publishes a full file's unchanged records to ``esr.records``, for other consumers."""
    tracing: float = Field(default=0.0, ge=0, le=1)
    """The fraction of traces to sample. Give every service the same value."""
    now: datetime | None = None
    """Freezes the business clock at this UK local time, for rehearsals. It is also the default of ``--now``."""

    @model_validator(mode="after")
    def _ports_differ(self) -> Self:
        if self.public_port == self.port:
            raise ValueError("ESRBRIDGE_PUBLIC_PORT must be different from ESRBRIDGE_PORT")
        return self

    def clock(self) -> Clock:
        """Return the business clock."""
        return FixedClock(self.now) if self.now else SystemClock()


def load_settings() -> Settings:
    """Load settings from the environment and secret files. Raises ConfigurationError listing every invalid one."""
    check_ca_file()
    try:
        return Settings(**_read_secret_files(Path(os.environ.get("ESRBRIDGE_SECRETS_DIR", "/run/secrets"))))
    except ValidationError as error:
        raise ConfigurationError(f"settings (ESRBRIDGE_*): {explain(error)}") from None  # the cause would expose values


def _read_secret_files(folder: Path) -> dict[str, Any]:
    """Read the settings that the environment does not set from secret files."""
    files = {path.name.lower(): path for path in folder.iterdir() if path.is_file()} if folder.is_dir() else {}
    environment_names = {name.lower() for name in os.environ}
    names = {f"esrbridge_{field}": field for field in Settings.model_fields}
    return {
        field: read_key(files[name]).strip()
        for name, field in names.items()
        if name in files.keys() - environment_names
    }
