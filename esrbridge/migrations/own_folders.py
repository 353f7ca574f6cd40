"""Marks the inboxes that ``init`` made up to release 0.6, which left no marker."""

import re
import stat
from contextlib import suppress
from pathlib import Path
from typing import Final

from shared.common.own_folders import mark_own_folder

_PERIOD_FROM_INIT: Final = re.compile(rb"^ +archive_days: \d+  # raw files\r?$", re.MULTILINE)
_TRUST: Final = re.compile(rb'^  - vpd: "(\d+)"\r?$', re.MULTILINE)
_INBOXES: Final = ("from-esr", "from-lms", "from-posts", "from-trust", "hr-import/reports")


def mark_folders_of_init(folder: Path) -> None:
    """Mark them only if the settings and the trust's folder are as ``init`` wrote them, and none leads elsewhere."""
    with suppress(OSError):  # an unmarked folder keeps its files
        settings = (folder / "bridge.yaml").read_bytes()
        vpds = _TRUST.findall(settings)
        if len(vpds) != 1 or not _PERIOD_FROM_INIT.search(settings) or not (folder / "bridge.schema.json").exists():
            return
        trust = folder / vpds[0].decode()
        if trust.stat().st_mode & stat.S_IRWXO:  # init closes it to others, so someone else made it
            return
        for name in _INBOXES:
            if _is_in_place(folder, trust / name):
                mark_own_folder(trust / name)


def _is_in_place(folder: Path, inbox: Path) -> bool:
    is_linked = inbox.resolve() != folder.resolve() / inbox.relative_to(folder)
    if is_linked or not inbox.is_dir():
        return False
    return (inbox.stat().st_dev, inbox.stat().st_uid) == (folder.stat().st_dev, folder.stat().st_uid)
