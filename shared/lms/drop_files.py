"""The files in a trust's local drop folders for Totara, as the drivers and the nightly purge both know them."""

from typing import Final

IMPORT_FILES: Final = tuple(f"hr-import/ready/{name}.csv" for name in ("org", "pos", "user", "jobassignment"))
OTHER_OWN_FILES: Final = (
    "completion-upload/ready/esrbridge-*.csv",
    "completion-upload/ready/.esrbridge-*.part",
    "hr-import/ready/.*.csv.part",
)
LOG_FOLDER: Final = "hr-import/reports"
PURGED_SUFFIX: Final = ".purged"
"""Of the hidden, empty file that the purge leaves in place of a file that HR Import never took."""
