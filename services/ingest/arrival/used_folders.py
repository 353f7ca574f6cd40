"""Remembers which optional inbound folders have supplied a file, so that a lost folder is not taken for an unused one.

The markers are in the archive, which outlasts a share that is no longer mounted. They stay behind when a trust moves.
"""

from collections.abc import Iterable
from pathlib import Path

from shared.config import TrustConfig


class UsedFolders:
    """Covers the local ``from-lms`` and ``from-trust``. A connection or a calendar shows when the others stop."""

    def __init__(self, files: Path, archive: Path, trusts: Iterable[TrustConfig]) -> None:
        self._markers: dict[Path, Path] = {}
        for trust in trusts:
            is_collected = trust.lms.connection.remote and trust.lms.connection.collect_from
            for name in ("from-trust",) if is_collected else ("from-trust", "from-lms"):
                self._markers[files / trust.vpd / name] = archive / trust.vpd / f".used-{name}"

    def record_use(self, folder: Path) -> None:
        """Note that a file from this folder has been archived."""
        if folder in self._markers:
            self._markers[folder].touch(0o600)

    def is_lost(self, folder: Path) -> bool:
        """Return whether the folder has supplied a file and is gone."""
        return folder in self._markers and self._markers[folder].exists() and not folder.exists()

    def list_lost(self) -> list[Path]:
        """Return all such folders."""
        return list(filter(self.is_lost, self._markers))
