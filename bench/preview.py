"""``python -m bench.preview``: previews of the mappings for a demo trust, beside an earlier release's.

The release builds the trust, and each side gets a copy of it. They preview each draft at the same time, because a
machine's speed varies from minute to minute. The time is that of the command on a folder, whose services share a core.
"""

import argparse
import json
import shutil
import subprocess
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, Final

import yaml

from bench.release import REPO_ROOT, prepare_release

RELEASE: Final = "987eba56"
HIGHER_LEVEL: Final = {"competence_id": "3100013", "certification": "PREVENT-BASIC-3Y", "direction": "to-lms"}


def run(tree: Path, *arguments: object) -> str:
    """Run a release's command, and return its output."""
    return subprocess.check_output([tree / ".venv/bin/esrbridge", *map(str, arguments)], text=True)


def list_drafts(active: dict[str, Any]) -> dict[str, dict[str, Any]]:
    """Return a draft that changes an eighth of the people, and one that changes nearly all."""
    rows = active["mappings"]
    return {
        "add a mapping": active | {"mappings": [*rows, HIGHER_LEVEL]},
        "remove fire safety": active | {"mappings": rows[1:]},
    }


def time_preview(tree: Path, folder: Path, draft: dict[str, Any]) -> tuple[float, int]:
    """Return the seconds that a draft's preview takes, and how many people it looks at."""
    file = folder.with_suffix(".yaml")
    file.write_text(yaml.safe_dump(draft), encoding="utf-8")
    run(tree, "mappings", "import", folder, file, "--why", "a benchmark")
    started = time.perf_counter()
    preview = json.loads(run(tree, "mappings", "preview", folder))
    return time.perf_counter() - started, preview["people_looked_at"]


def main() -> None:
    """Print the times. The exit code is 1 if a preview is slower than the release's."""
    parser = argparse.ArgumentParser(prog="python -m bench.preview", description=__doc__)
    parser.add_argument("--release", default=RELEASE, help="commit or tag to compare with (%(default)s)")
    parser.add_argument("--people", type=int, default=18_000)
    parser.add_argument("--folder", type=Path, help="keeps the release's demo for the next run")
    options = parser.parse_args()
    trees, ratios = (prepare_release(options.release), REPO_ROOT), []
    with tempfile.TemporaryDirectory() as name:
        scratch = Path(name)
        scratch.chmod(0o755)  # PostgreSQL may run as another user
        demo = options.folder or scratch / "demo"
        if not demo.exists():
            run(trees[0], "demo", demo, "--people", options.people)
        copies = (scratch / "release", scratch / "now")
        for copy in copies:
            subprocess.run([shutil.which("cp") or "cp", "-a", demo, copy], check=True)  # this keeps the owners
        active = json.loads(run(trees[0], "mappings", "export", copies[0], "--json"))
        print(f"| Draft | People | {options.release}, s | Now, s | Ratio |\n|---|--:|--:|--:|--:|")
        for label, draft in list_drafts(active).items():
            with ThreadPoolExecutor() as pool:
                (before, _), (now, people) = pool.map(time_preview, trees, copies, (draft, draft))
            ratios.append(now / before)
            print(f"| {label} | {people:,} | {before:.0f} | {now:.0f} | {ratios[-1]:.2f} |", flush=True)
    raise SystemExit(max(ratios) > 1)


if __name__ == "__main__":
    main()
