"""Run the five steps of docs/hosting/containers.md, as they are written there, for a trust with its own profile.

Then check what the folder of settings promises: private passwords, edits that need no new container, and more trusts.
"""

import json
import os
import pty
import re
import shlex
import shutil
import subprocess
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from one_trust import VPD, wait_until_complete
from stack import (
    API_TOKEN,
    REQUEST_SCRIPT,
    ROOT,
    SERVICES,
    Stack,
    VerificationError,
    is_healthy,
    log,
    require,
    stop_afterwards,
    wait_for,
)

GUIDE = ROOT / "docs" / "hosting" / "containers.md"
PROFILE = "docs/examples/example-esr.yaml"
SECOND_VPD = "998"
NOT_CLONED = (".git", ".env", ".venv", ".tools", ".local", ".*cache", "__pycache__", "demo", "dist")


class Host:
    """A fresh clone, and the guide's commands with the host's paths moved into a temporary folder."""

    def __init__(self, folder: Path) -> None:
        self.settings = folder / "etc"
        self.data = folder / "srv"
        clone = shutil.copytree(ROOT, folder / "clone", ignore=shutil.ignore_patterns(*NOT_CLONED))
        self.stack = Stack(self.settings / "passwords", clone)
        # The guide's reader sets no variable, so these must come from the .env that init writes.
        for name in ("ESRBRIDGE_SECRETS", "ESRBRIDGE_IMAGE"):
            del self.stack.environment[name]

    def adapt(self, command: str) -> list[str]:
        """Return the words of one of the guide's commands."""
        command = command.replace("docker compose", shlex.join(self.stack.command))
        command = command.replace("docker build", f"docker build {os.environ.get('BUILD_OPTIONS', '')}")
        return shlex.split(command.replace("init /etc/esrbridge", f"init {self.settings} --data {self.data}"))

    def run(self, command: str) -> str:
        """Run one of the guide's commands, and return what it printed."""
        return self.stack.run(*self.adapt(command))

    def answer(self, command: str, answers: Mapping[str, str]) -> None:
        """Run a command in a terminal. A question that has none of the answers' words gets its default."""
        ours, theirs = pty.openpty()
        options: dict[str, Any] = {"stdin": theirs, "stdout": theirs, "stderr": theirs, "env": self.stack.environment}
        with subprocess.Popen(self.adapt(command), cwd=self.stack.checkout, **options) as process:
            os.close(theirs)
            printed, asked = "", set()
            while output := _read_terminal(ours):
                printed += output
                question = printed.rpartition("\n")[2]
                if question in asked:
                    process.terminate()
                elif question.endswith(": "):
                    asked.add(question)
                    reply = next((text for words, text in answers.items() if words in question), "")
                    os.write(ours, f"{reply}\n".encode())
        os.close(ours)
        if process.returncode:
            raise VerificationError(f"{command} ended with {process.returncode}:\n{printed}")
        log(f"answered {len(asked)} questions")

    def run_as_operator(self, *arguments: str) -> str:
        """Run a command at the console, with the token that init made."""
        [token] = (self.settings / "secrets").glob("token-*")
        script = f'ESRBRIDGE_API_TOKEN=$(cat /etc/esrbridge/secrets/{token.name}) esrbridge "$@"'
        target = ("http://console:8000", "--trust", VPD)
        return self.stack.compose("exec", "-T", "console", "sh", "-c", script, "sh", *arguments, *target, check=False)


def _read_terminal(descriptor: int) -> str:
    try:
        return os.read(descriptor, 4096).decode(errors="replace")
    except OSError:  # the command has ended
        return ""


def read_commands(heading: str) -> list[list[str]]:
    """Return the commands of each block in a section of the guide."""
    section = GUIDE.read_text("utf-8").partition(f"# {heading}\n")[2].partition("\n#")[0]
    blocks = re.findall(r"```sh\n(.*?)```", section, re.DOTALL)
    return [[line.strip() for line in block.strip().splitlines()] for block in blocks]


def check_five_steps(host: Host, start: str, doctor: str, deliver: list[str]) -> None:
    """Check the steps from starting the bridge to its first complete file."""
    host.run(start)
    require(is_healthy(host.stack), "every service is ready when the command returns")
    host.run(doctor)
    log("seen: doctor finds no problem")
    [[write_samples]] = read_commands("Rehearse without a trust")
    host.run(write_samples)
    [full_file] = (host.data / "exports" / VPD / "samples-from-esr").glob("*_GOF_*")
    put, show = deliver
    host.run(put.replace("FULL_FILE", str(full_file)))
    wait_until_complete(host.stack, full_file.name)
    require("complete" in host.run(show), "the guide's command says so")
    mistyped = put.replace("FULL_FILE", str(full_file)).replace(f" {VPD} ", " 799 ")
    require("does not serve trust 799" in host.stack.run("sh", "-c", f"{mistyped} 2>&1"), "a mistyped VPD is named")


def check_first_account(host: Host) -> None:
    """Check that nothing reaches the LMS until a stage is approved, and that the file's person does then."""
    outbox = host.data / "files" / VPD / "to-lms"
    wait_for("a plan with the new account", lambda: '"accounts"' in host.run_as_operator("go-live", "plan", "--json"))
    require(not any(outbox.iterdir()), "nothing for the LMS in plan mode")
    log(host.run_as_operator("go-live", "apply", "--stage", "accounts", "--why", "a check").strip())
    wait_for("the account for the LMS", lambda: any("Sampleton" in file.read_text() for file in outbox.glob("[!.]*")))


def check_mounts(host: Host) -> None:
    """Check that every container that reads settings has the profile, no passwords and only its own secrets."""
    script = "cd /etc/esrbridge; test -r profiles/999.yaml && echo profile; test -x passwords && echo passwords; true"
    commands = {service: ("exec", "-T", service, "sh") for service in SERVICES}
    commands |= {"admin": ("run", "--rm", "-T", "--entrypoint", "sh", "admin")}
    for name, command in commands.items():
        require(host.stack.compose(*command, "-c", script).split() == ["profile"], f"{name}: profile, no passwords")
        secrets = host.stack.compose(*command, "-c", "ls /etc/esrbridge/secrets")
        require(("token-" in secrets) == (name in ("console", "admin")), f"{name}: the host's token only if it uses it")


def check_changes(host: Host, init: str) -> None:
    """Check that a second trust and a replaced bridge.yaml need no new container."""
    before = {name: container["State"]["StartedAt"] for name, container in host.stack.containers().items()}
    request = (REQUEST_SCRIPT, "GET", f"http://127.0.0.1:8000/v1/trusts/{SECOND_VPD}/attention", API_TOKEN)

    def is_served() -> bool:
        status, _ = json.loads(host.stack.python("ingest", *request))
        return bool(status == 200)

    require(not is_served(), "the second trust is unknown")
    sent = shutil.copy(ROOT / PROFILE, host.settings.parent)  # outside the clone
    host.answer(init, {"VPD": SECOND_VPD, "The LMS": "files", "profile": str(sent)})
    wait_for("the second trust is served", is_served)

    require("_GOF_" in host.run_as_operator("files", "list"), "the token lists the first trust's files")
    settings, edited = host.settings / "bridge.yaml", host.settings / "edited"
    edited.write_text(settings.read_text().replace('trust: "*"', f'trust: "{SECOND_VPD}"', 1))
    edited.chmod(0o644)
    edited.replace(settings)  # as editors do, which a mount of the file alone would not follow
    wait_for("the token has lost the first trust", lambda: "_GOF_" not in host.run_as_operator("files", "list"))
    after = {name: container["State"]["StartedAt"] for name, container in host.stack.containers().items()}
    require(after == before, "no container was restarted or recreated")


def check_newer_brokers_data(host: Host) -> None:
    """Check that the broker starts, and the next file is processed, on data that is marked as RabbitMQ 4.3's."""
    host.stack.compose("stop", "rabbitmq")
    mark = "sed -i \"s/^\\[/['rabbitmq_4.3.0',/\" /var/lib/rabbitmq/mnesia/*feature_flags"
    host.stack.compose("run", "--rm", "-T", "--no-deps", "rabbitmq", "sh", "-c", mark)
    host.stack.compose("start", "rabbitmq")
    changes = min((host.data / "exports" / VPD / "samples-from-esr").glob("*_GOC_*"))
    host.run(f"deploy/compose/put {VPD} from-esr {changes}")
    wait_until_complete(host.stack, changes.name)
    folders = host.stack.compose("exec", "-T", "rabbitmq", "ls", "/var/lib/rabbitmq")
    require("mnesia-4.3-" in folders, "the broker's earlier data was kept")


def prove(folder: Path) -> None:
    """Follow the guide, and run all checks."""
    steps = read_commands("Install")
    require(len(steps) == 5, "the guide has five steps")
    [build], [init], [start], [doctor], deliver = steps
    host = Host(folder)
    host.run(build)
    host.answer(init, {"VPD": VPD, "The LMS": "files", "profile": PROFILE})
    with stop_afterwards(host.stack):
        check_five_steps(host, start, doctor, deliver)
        check_first_account(host)
        check_mounts(host)
        check_changes(host, init)
        check_newer_brokers_data(host)
