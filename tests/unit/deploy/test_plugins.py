"""``make plugins`` builds zip files that the LMS's installer accepts, and the same ones each time."""

import os
import re
import shutil
import subprocess
import zipfile
from pathlib import Path

ROOT = Path(__file__).parents[3]


def build(folder: Path, modified: int) -> dict[str, bytes]:
    """Run the target on a copy of the sources whose files have this time, and return what it built."""
    shutil.copytree(ROOT / "lms-plugins", folder / "lms-plugins")
    (folder / "deploy").mkdir()
    for name in ("Makefile", "deploy/build_plugins.py"):
        shutil.copy(ROOT / name, folder / name)
    (folder / "lms-plugins" / "moodle" / ".version.php.swp").write_text("left by an editor")
    for path in (folder / "lms-plugins").rglob("*"):
        os.utime(path, (modified, modified))
    subprocess.run(["make", "plugins"], cwd=folder, check=True, capture_output=True)
    return {path.name: path.read_bytes() for path in (folder / "dist").iterdir()}


def test_each_zip_holds_the_whole_plugin_in_a_folder_of_its_name(tmp_path: Path) -> None:
    built = build(tmp_path, 1_700_000_000)
    assert len(built) == 2
    for product in ("moodle", "totara"):
        source = ROOT / "lms-plugins" / product
        (release,) = re.findall(r"release\s*= '(.+)'", (source / "version.php").read_text(encoding="utf-8"))
        with zipfile.ZipFile(tmp_path / "dist" / f"local_esrbridge-{product}-{release}.zip") as archive:
            assert {name: archive.read(name) for name in archive.namelist()} == {
                f"esrbridge/{path.relative_to(source)}": path.read_bytes()
                for path in source.rglob("[!.]*")
                if path.is_file()
            }


def test_the_same_sources_give_the_same_bytes(tmp_path: Path) -> None:
    assert build(tmp_path / "first", 1_700_000_000) == build(tmp_path / "second", 1_800_000_000)
