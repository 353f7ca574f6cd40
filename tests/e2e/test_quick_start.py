"""The quick start's own commands, run from an installed wheel in an empty folder."""

import contextlib
import os
import re
import shlex
import shutil
import signal
import subprocess
import sys
import sysconfig
import venv
from pathlib import Path

from esrbridge.local.processes import free_ports
from sandbox.esr.inspector import EsrInspector
from sandbox.established import run_own_import
from sandbox.totara.site import SandboxTotara
from shared.common.clock import SystemClock
from shared.common.release import RELEASE
from tests.support.cli import run_cli
from tests.support.embedded import keep_database_running
from tests.support.manual import read_commands
from tests.support.waiting import wait_for_port

ROOT = Path(__file__).parents[2]


def install_wheel(wheel: Path, environment: Path) -> None:
    """Install the wheel as pip would. Its dependencies come from this environment, so no network is needed."""
    venv.create(environment, symlinks=True)
    uv = shutil.which("uv") or ROOT / ".tools/bin/uv"
    options = ["--quiet", "--offline", "--no-deps", "--no-cache", "--python", environment / "bin/python"]
    subprocess.run([uv, "pip", "install", *options, wheel], check=True)
    [packages] = environment.glob("lib/python*/site-packages")
    # A plain path adds no .pth files of its own, so the working tree stays out of reach.
    (packages / "zz-dependencies.pth").write_text(sysconfig.get_path("purelib"))


def test_the_commands_lead_from_an_empty_folder_through_every_stage(tmp_path):
    folder, environment, [port] = tmp_path / "empty", tmp_path / "venv", free_ports(1)
    build = [sys.executable, "-m", "hatchling", "build", "--target", "wheel", "--directory", folder]
    subprocess.run(build, cwd=ROOT, check=True, capture_output=True)
    variables = {name: value for name, value in os.environ.items() if not name.startswith(("ESRBRIDGE_", "PYTHON"))}
    variables["PATH"] = f"{environment / 'bin'}{os.pathsep}{os.defpath}"

    def run(command):
        result = subprocess.run(
            shlex.split(command), cwd=folder, env=variables, capture_output=True, text=True, check=False
        )
        assert result.returncode == 0, result.stdout + result.stderr
        return result.stdout

    def repeat(command):
        """Run in this process a command whose code has already run from the wheel."""
        with contextlib.chdir(folder):
            return run_cli(*shlex.split(command.removeprefix("esrbridge "))).stdout

    first_steps = read_commands("quick-start.md", "## Start with a readiness report")
    install, samples, readiness = first_steps.replace("\\\n  ", "").splitlines()
    init, totara, doctor, plan = read_commands("quick-start.md", "## Try it with an invented trust").splitlines()
    # From a git URL, pip builds this same wheel, but needs the network to do so.
    assert install.startswith('pip install "git+')
    [wheel] = folder.glob("*.whl")
    install_wheel(wheel, environment)
    assert run("python -c 'import services; print(services.__file__)'").startswith(str(environment))
    [manual] = environment.glob("lib/python*/site-packages/esrbridge/_packages/docs")
    assert (manual / "openapi/console.json").is_file()  # Git ignores it
    assert run("esrbridge --version") == f"esrbridge {RELEASE}\n"
    assert readiness in run(samples)
    assert all(path.read_text("utf-8-sig").startswith("INVENTED") for path in (folder / "samples").iterdir())
    figures = count_items(run(readiness))
    assert (figures["People on the staff list"], figures["Open accounts of people not on the list"]) == (100, 5)
    assert figures["Hours that a transfer would save (estimate)"] > 0
    # Only the port differs from the page, because another program may have 8200.
    totara = totara.replace("8200", str(port))
    printed = run(f"{init} --sample-port {port}")
    assert all(command in printed for command in (totara.removeprefix("python"), doctor, plan))
    site = SandboxTotara(folder / "trust/sample-totara.sqlite")
    before = (site.users(), site.completions())
    with subprocess.Popen(shlex.split(totara.removesuffix("&")), cwd=folder, env=variables) as server:
        try:
            wait_for_port(port)
            assert "Totara 17.3" in run(doctor)
            planned = count_items(run(plan))
            assert (site.users(), site.completions()) == before
            questions, answer, *more_answers = read_commands("quick-start.md", "### Answer the questions").splitlines()
            plan_again, *stages = read_commands("quick-start.md", "### Apply the stages").splitlines()
            with keep_database_running(folder / "trust"):
                run(questions)
                run(answer)
                for command in more_answers:
                    repeat(command)
                answered = count_items(repeat(plan_again))
                for command in stages:
                    run(command)
        finally:
            server.send_signal(signal.SIGINT)
    assert (planned["Questions to answer"], planned["Rows for ESR"]) == (3, 5)
    assert "Questions to answer" not in answered
    assert answered["Links to existing accounts"] == planned["Links to existing accounts"] + 2
    assert answered["New accounts"] == planned["New accounts"] + 1 == len(site.users()) - len(before[0])
    recorded = [row for row in site.completions() + site.history() if row["completed"]]
    assert len(recorded) >= answered["Certifications"] > 0
    assert {row["certification"] for row in site.completions()} == {row["certification"] for row in before[1]}
    sent = "".join(path.read_text("utf-8") for path in (folder / "trust/999/to-esr").iterdir())
    assert sent.count("NHS|CSTF|") == 5, sent
    run_own_import(site, EsrInspector(folder / "trust/sample-esr.sqlite"), SystemClock().today(), users=False)
    site.update_assignments()
    new_employees = {user["id"] for user in site.users()[len(before[0]) :] if user["idnumber"].isdigit()}
    assert len(new_employees) > 15
    assert new_employees <= {row["userid"] for row in site.completions("FIRE-2Y")}


def count_items(plan: str) -> dict[str, int]:
    return {kind: int(count) for count, kind in re.findall(r"^ +(\d+)  (.+)$", plan, re.MULTILINE)}
