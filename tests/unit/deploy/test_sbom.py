"""``make sbom`` lists the runtime dependencies at their locked versions, and the vendored browser assets."""

import json
import re
import runpy
import shutil
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest
from packaging.licenses import canonicalize_license_expression

ROOT = Path(__file__).parents[3]
STATIC = ROOT / "services/console/web/static"


def test_the_sbom_lists_what_runs_in_production(tmp_path: Path) -> None:
    uv = shutil.which("uv") or ROOT / ".tools/bin/uv"
    subprocess.run([sys.executable, ROOT / "deploy/build_sbom.py", uv, tmp_path], check=True, capture_output=True)

    (path,) = tmp_path.iterdir()
    sbom = json.loads(path.read_text("utf-8"))
    versions = {component["name"]: component["version"] for component in sbom["components"]}
    project = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
    locked = {
        (item["name"], item["version"]) for item in tomllib.loads((ROOT / "uv.lock").read_text("utf-8"))["package"]
    }
    assert (sbom["bomFormat"], path.name) == ("CycloneDX", f"esrbridge-{project['version']}.cdx.json")
    assert {re.split(r"[\[<>=]", requirement)[0] for requirement in project["dependencies"]} <= versions.keys()
    assert versions.keys().isdisjoint({"pytest", "ruff", "celery", "splink"})
    assert {name for name, _ in versions.items() - locked} == {"htmx.org", "nhsuk-frontend"}
    assert f'version:"{versions["htmx.org"]}"' in (STATIC / "htmx/htmx.min.js").read_text("utf-8")
    assert f'"{versions["nhsuk-frontend"]}"' in (STATIC / "nhsuk/nhsuk-frontend.min.js").read_text("utf-8")
    assert {entry["ref"] for entry in sbom["dependencies"]} >= {item["bom-ref"] for item in sbom["components"]}

    licences = {component["name"]: component["licenses"] for component in sbom["components"]}
    for (entry,) in licences.values():
        expression = entry.get("expression") or entry["license"]["id"]
        assert canonicalize_license_expression(expression) == expression
    assert licences["asyncssh"] == [{"expression": "EPL-2.0 OR GPL-2.0-or-later"}]
    assert [licences[name][0]["license"]["id"] for name in ("fastapi", "ldap3", "mdurl", "colorama")] == [
        "MIT", "LGPL-3.0-or-later", "MIT", "BSD-3-Clause",
    ]  # fmt: skip


def test_an_unknown_licence_stops_the_build() -> None:
    with pytest.raises(SystemExit, match="The licence of not-installed is unknown"):
        runpy.run_path(str(ROOT / "deploy/build_sbom.py"))["find_licence"]("not-installed")
