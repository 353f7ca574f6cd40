"""``esrbridge admin simulate``: generate files for fictional trusts and a matching ``bridge.yaml``."""

from datetime import date
from pathlib import Path
from typing import Any

import yaml

from esrbridge.folder import CONFIG
from sandbox.simulate import default_mappings, simulate
from sandbox.totara.state import TotaraSettings
from shared.config.bridge import FORMAT
from shared.lms.settings import IN_PROCESS


def write_simulation(folder: Path, *, trusts: int, people: int, days: int, seed: int, start: date) -> list[str]:
    """Write the simulated files and configuration, and return the VPDs.

    An existing ``bridge.yaml`` is not overwritten.
    """
    vpds = simulate(folder, trusts=trusts, people=people, days=days, seed=seed, start=start)
    write_config(folder, [trust_section(vpd, f"Invented Trust {vpd}") for vpd in vpds])
    return vpds


def trust_section(vpd: str, name: str) -> dict[str, Any]:
    """Return a trust's section of ``bridge.yaml`` with the sandbox's mappings."""
    return {
        "vpd": vpd,
        "name": name,
        "format": FORMAT,
        "mode": "live",
        "retention": {"keep_leavers": True},
        "profile": "esr-cstf",
        "mappings": default_mappings(),
    }


def totara_section(state: str, secret_file: str) -> dict[str, Any]:
    """Return the section ``lms`` for a simulated Totara. Both files are named relative to the folder."""
    return {
        "driver": "totara-plugin",
        "url": IN_PROCESS + state,
        "calls_per_minute": 100_000,  # there is no server to spare
        "graphql": {"client_id": TotaraSettings().client_id, "client_secret_file": secret_file},
    }


def write_secret(path: Path, secret: str = TotaraSettings().client_secret) -> None:
    """Write the secret of a simulated Totara's API client."""
    path.parent.mkdir(parents=True, exist_ok=True)
    path.touch(0o600)
    path.write_text(secret, "utf-8")


def write_config(folder: Path, trusts: list[dict[str, Any]], **sections: object) -> None:
    """Write ``bridge.yaml``, with any further top-level sections, if it does not already exist."""
    folder.mkdir(parents=True, exist_ok=True)
    path = folder / CONFIG
    if not path.exists():
        path.write_text(
            yaml.safe_dump({"trusts": trusts, **sections}, sort_keys=False, allow_unicode=True), encoding="utf-8"
        )
