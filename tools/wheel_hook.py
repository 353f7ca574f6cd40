"""Hatchling's hook that builds the reference before a wheel, because the console serves it."""

import subprocess
import sys
from typing import Any, Final

from hatchling.builders.hooks.plugin.interface import BuildHookInterface

_BUILD: Final = (sys.executable, "-m", "tools.reference")


class ReferenceHook(BuildHookInterface):  # type: ignore[type-arg]
    """Runs ``make docs`` without ``make``."""

    def dependencies(self) -> list[str]:
        """Ask for the bridge's dependencies only if the generators must run, because they import the services.

        An installer takes the newest versions. ``make install`` and the image build the reference first, with the
        locked ones.
        """
        is_current = subprocess.run([*_BUILD, "--check"], cwd=self.root, check=False).returncode == 0  # noqa: S603
        return [] if is_current else list(self.metadata.core.dependencies)

    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        """Build the reference."""
        subprocess.run(_BUILD, cwd=self.root, check=True)  # noqa: S603
