"""Runs one release's first night, with its own plugin, and times each call to the site."""

import os
import shutil
import subprocess
import tempfile
from collections import defaultdict
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from time import perf_counter

import yaml

from bench.first_night import SiteUsage, create_proxy
from bench.national.files import build_trust_section
from bench.totara.staff import VPD, Staff
from tests.acceptance.real_totara import PREFIX, RealSite
from tests.support.serving import serve_app


@dataclass(frozen=True)
class Night:
    """``calls`` has the seconds of each call, by operation."""

    seconds: float
    calls: defaultdict[str, list[float]]
    cron_seconds: float
    emails: int


def get_server() -> Path:
    """Return the site's folder ``server``."""
    return Path(os.environ[f"{PREFIX}SERVER"])


@contextmanager
def use_plugin(site: RealSite, tree: Path) -> Iterator[None]:
    """Run a release's plugin on the installed one's tables. It keeps that version, as Totara refuses a downgrade."""
    plugin = get_server() / "local" / "esrbridge"
    original = get_server().parent / "esrbridge-before-benchmark"
    if original.exists():
        raise SystemExit(f"an earlier run was interrupted. Move {original} back to {plugin}")
    plugin.rename(original)
    try:
        shutil.copytree(tree / "lms-plugins" / "totara", plugin, copy_function=shutil.copy)
        shutil.copy(original / "version.php", plugin)
        site.act("purge_all_caches")
        yield
    finally:
        shutil.rmtree(plugin, ignore_errors=True)
        original.rename(plugin)
        site.act("purge_all_caches")


def run_night(site: RealSite, staff: Staff, tree: Path, *, with_jobs: bool) -> Night:
    """Time ``esrbridge once`` on the staff's file, and check what the site then holds."""
    usage = SiteUsage()
    earlier_emails = len(site.emails())
    with tempfile.TemporaryDirectory() as place, serve_app(create_proxy(site.lms_settings["url"], usage)) as url:
        folder = Path(place)
        folder.chmod(0o755)  # PostgreSQL may run as another user
        trust = build_trust_section(VPD, site.lms_settings | {"url": url})
        trust["accounts"] = {"link": {"by": "employee_number"}, "jobs": with_jobs}
        if not staff.completions:
            del trust["mappings"]
        (folder / "bridge.yaml").write_text(yaml.safe_dump({"trusts": [trust]}), encoding="utf-8")
        _run_once(tree, folder)  # creates the database, and warms the site's caches
        usage.by_operation.clear()
        shutil.copytree(staff.folder, folder / VPD / "from-esr", dirs_exist_ok=True)
        seconds = _run_once(tree, folder)
    staff.require_completions(site)
    expected = {
        f"{{user}} WHERE idnumber LIKE '{VPD}-%'": len(staff.accounts),
        "{totara_evidence_item}": staff.evidence,
        "{user} WHERE id IN (SELECT userid FROM {job_assignment})": len(staff.accounts) if with_jobs else 0,
    }
    for rows, count in expected.items():
        held = len(site.select(f"SELECT id FROM {rows}"))
        if held != count:
            raise SystemExit(f"the site has {held} rows instead of {count} in {rows}")
    started = perf_counter()
    site.run_cron()
    emails = len(site.emails()) - earlier_emails
    return Night(seconds, usage.by_operation, perf_counter() - started, emails)


def _run_once(tree: Path, folder: Path) -> float:
    started = perf_counter()
    command = [str(tree / ".venv" / "bin" / "esrbridge"), "once", "."]
    result = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
    if result.returncode not in (0, 1):  # 1: something needs attention, such as a person without an address
        raise SystemExit(result.stdout + result.stderr)
    return perf_counter() - started
