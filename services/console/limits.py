"""Approval thresholds and rate limits for dead letters: the process settings ``ESRBRIDGE_DEAD_...``."""

from pydantic import Field
from pydantic_settings import BaseSettings, SettingsConfigDict


class DeadLetterLimits(BaseSettings):
    """Dead letter settings, documented in docs/reference/settings.md."""

    model_config = SettingsConfigDict(env_prefix="ESRBRIDGE_DEAD_", extra="ignore", frozen=True)

    replays_alone: int = Field(default=500, ge=1)
    """Replaying more dead letters than this requires a second person's approval."""
    discards_alone: int = Field(default=10, ge=1)
    """Discarding more dead letters than this requires a second person's approval."""
    canary: int = Field(default=5, ge=1, le=100)
    """How many records are sent first, before waiting for their outcomes."""
    per_second: int = Field(default=50, ge=1, le=10_000)
    """Maximum records that a run sends per second."""
    allowed_percent: int = Field(default=10, ge=0, le=100)
    """A run halts when more than this share of its finished records failed again."""
    in_flight: int = Field(default=500, ge=1)
    """Maximum records of a run that await an outcome, so that a slow service is not flooded."""
    quiet_seconds: int = Field(default=60, ge=1)
    """A message without a source line counts as successful if it has not failed again after this long."""
    alarm_hours: float = Field(default=24, gt=0)
    """An open dead letter older than this raises the alarm unless it is on hold."""
