"""Builds the LMS plugins as zip files that Moodle and Totara can install: ``python deploy/build_plugins.py [FOLDER]``.

The same sources give the same bytes on any machine, so that a site can check a file against its own build.
"""

import re
import sys
import zipfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
PRODUCTS = ("moodle", "totara")
TOP_FOLDER = "esrbridge"
"""The installer requires the folder's name to be that of the plugin."""


def build_plugin(source: Path, output: Path) -> Path:
    """Write the plugin in ``source`` to a zip file in ``output``, and return the file's path."""
    version = (source / "version.php").read_text(encoding="utf-8")
    release = re.search(r"^\$plugin->release\s*=\s*'([\w.+-]+)';", version, re.MULTILINE)
    if release is None:
        raise SystemExit(f"{source / 'version.php'} must set $plugin->release to a value such as '1.0'.")
    output.mkdir(parents=True, exist_ok=True)
    target = output / f"local_esrbridge-{source.name}-{release[1]}.zip"
    with zipfile.ZipFile(target, "w") as archive:
        for name in sorted(path.relative_to(source).as_posix() for path in source.rglob("*") if path.is_file()):
            if any(part.startswith(".") for part in name.split("/")):
                continue
            # An entry has a fixed date by default. It is not compressed, because zlib versions differ in their output.
            entry = zipfile.ZipInfo(f"{TOP_FOLDER}/{name}")
            entry.create_system = 3  # Unix, so that the permissions apply
            entry.external_attr = 0o100644 << 16
            archive.writestr(entry, (source / name).read_bytes())
    return target


if __name__ == "__main__":
    for product in PRODUCTS:
        built = build_plugin(ROOT / "lms-plugins" / product, Path(sys.argv[1]) if sys.argv[1:] else ROOT / "dist")
        sys.stdout.write(f"{built}\n")
