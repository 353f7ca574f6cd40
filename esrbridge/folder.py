"""A one-shot folder's layout, log and clock."""

import os
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import datetime
from pathlib import Path
from typing import Final

from esrbridge.demo_folder import MorningClock, read_day
from shared.common.clock import Clock, FixedClock, SystemClock
from shared.common.structured_logging import configure_logging
from shared.config import BridgeConfig, TrustConfig
from shared.errors import ConfigurationError

CONFIG: Final = "bridge.yaml"

STATE: Final = "state"
"""Name of the subfolder that holds the database and the archive."""

SERVICES_ENV: Final = "services.env"
"""Only the folder of settings of a host with plain processes has this."""

NOW: Final = "ESRBRIDGE_NOW"
"""Environment variable that freezes the business clock for commands and services. For rehearsals only."""

MAX_LISTED_TRUSTS: Final = 20
"""The maximum number of trusts listed in an error."""


def archive_of(folder: Path) -> Path:
    """Return the path of a one-shot folder's raw file archive."""
    return folder / STATE / "archive"


def clock_at(now: datetime | None, folder: Path | None = None) -> Clock:
    """Return a clock fixed at ``now`` or ``ESRBRIDGE_NOW``, or else the system clock.

    A demo's folder has its own, because months of real time would end its people's offers and employments.

    Raises ConfigurationError if the variable is not a timestamp.
    """
    if now is None and (value := os.environ.get(NOW)):
        try:
            now = datetime.fromisoformat(value)
        except ValueError:
            raise ConfigurationError(
                f"{NOW} is {value!r}, which is not a valid timestamp. Use the format 2026-03-03T06:00"
            ) from None
    if now is None and folder and read_day(folder):
        return MorningClock(folder)
    return FixedClock(now) if now else SystemClock()


def select_trusts(config: BridgeConfig, vpd: str) -> list[TrustConfig]:
    """Return the trust with the given VPD, or all trusts if ``vpd`` is empty.

    Raises ConfigurationError if the VPD is unknown.
    """
    trusts = [trust for trust in config.listed if vpd in ("", trust.vpd)]
    if vpd and not trusts:
        raise ConfigurationError(f"trust {vpd} not found in bridge.yaml. Configured trusts: {_format_vpds(config)}")
    return trusts


def select_single_vpd(config: BridgeConfig, vpd: str) -> str:
    """Return the VPD of the specified trust, defaulting to the only configured trust.

    Raises ConfigurationError if the VPD is unknown or paused, or the choice is ambiguous.
    """
    trusts = select_trusts(config, vpd)
    if len(trusts) != 1:
        raise ConfigurationError(f"use --trust to choose a trust from bridge.yaml: {_format_vpds(config)}")
    if trusts[0] in config.paused:
        raise ConfigurationError(
            f"trust {trusts[0].vpd} is paused or has been handed over. Use its new home, or `esrbridge admin resume`"
        )
    return trusts[0].vpd


def _format_vpds(config: BridgeConfig) -> str:
    named = [trust.vpd for trust in config.listed[:MAX_LISTED_TRUSTS]]
    more = len(config.listed) - len(named)
    return ", ".join(named) + (f" and {more} more" if more else "")


@contextmanager
def log_file(folder: Path) -> Iterator[None]:
    """Redirect logs to ``state/bridge.log`` so that the terminal shows only results."""
    state = folder / STATE
    state.mkdir(parents=True, exist_ok=True)
    with (state / "bridge.log").open("a", encoding="utf-8") as file:
        configure_logging("once", to=file)
        try:
            yield
        finally:
            configure_logging("once", "ERROR")
