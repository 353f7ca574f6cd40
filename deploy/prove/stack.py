"""Control and inspect the Docker Compose stack, using only the standard library."""

import json
import os
import shlex
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
SERVICES = ("ingest", "people", "competency", "outbound", "confirmations", "console")
IMAGE = "esrbridge:prove"
API_TOKEN = "/run/secrets/esrbridge_api_token"
TIMEOUT_SECONDS = 900
"""How long to wait for an expected condition before failing."""

REQUEST_SCRIPT = """
import json, sys
from pathlib import Path
from urllib.error import HTTPError
from urllib.request import Request, urlopen
method, url, token = sys.argv[1:]
request = Request(url, method=method)
if token:
    request.add_header("Authorization", "Bearer " + Path(token).read_text().strip())
try:
    with urlopen(request, timeout=20) as answer:
        print(json.dumps([answer.status, json.load(answer)]))
except HTTPError as error:
    print(json.dumps([error.code, None]))
"""
"""Makes an HTTP request inside a container, where the token is and no port has to be published."""


class VerificationError(Exception):
    """A deployment check failed."""


class Stack:
    """The Docker Compose stack."""

    def __init__(self, secrets: Path, checkout: Path = ROOT, /, **environment: str) -> None:
        """Set up the stack; ``environment`` holds the variables that docker-compose.yml reads."""
        self.command = shlex.split(os.environ.get("COMPOSE", "docker compose"))
        self.secrets = secrets
        self.checkout = checkout
        self.environment = os.environ | {
            "COMPOSE_PROJECT_NAME": "esrbridge-prove",
            "ESRBRIDGE_SECRETS": str(secrets),
            "ESRBRIDGE_IMAGE": IMAGE,
            "COMPOSE": " ".join(self.command),
            **environment,
        }

    def run(self, *command: str | Path, check: bool = True) -> str:
        """Run a command in the project's folder and return what it printed."""
        words = [str(part) for part in command]
        result = subprocess.run(
            words, cwd=self.checkout, env=self.environment, input="", text=True, capture_output=True, check=False
        )
        if check and result.returncode:
            raise VerificationError(
                f"{' '.join(map(str, command[:6]))} ended with {result.returncode}:\n{result.stdout}{result.stderr}"
            )
        return result.stdout

    def compose(self, *arguments: str, check: bool = True) -> str:
        """Run compose."""
        return self.run(*self.command, *arguments, check=check)

    def python(self, service: str, code: str, *arguments: str) -> str:
        """Run Python in a service's container."""
        return self.compose("exec", "-T", service, "python", "-c", code, *arguments)

    def call_api(self, service: str, path: str, method: str = "GET") -> Any:  # noqa: ANN401 - JSON
        """Return the response of a service's API. Raises VerificationError on an error status."""
        status, body = json.loads(
            self.python(service, REQUEST_SCRIPT, method, f"http://127.0.0.1:8000{path}", API_TOKEN)
        )
        if status >= 300:
            raise VerificationError(f"{service} answers {path} with {status}")
        return body

    def containers(self) -> dict[str, dict[str, Any]]:
        """Return ``docker inspect`` data for each container, by service name and number."""
        ids = self.run("docker", "ps", "-aq", "--filter", "label=com.docker.compose.project=esrbridge-prove").split()
        inspected = json.loads(self.run("docker", "inspect", *ids)) if ids else []
        names = ("com.docker.compose.service", "com.docker.compose.container-number")
        return {"-".join(container["Config"]["Labels"][name] for name in names): container for container in inspected}


def log(text: str) -> None:
    """Print a timestamped progress line."""
    sys.stdout.write(f"{time.strftime('%H:%M:%S')} {text}\n")
    sys.stdout.flush()


def require(condition: bool, description: str) -> None:
    """Log that a condition holds, or raise VerificationError."""
    if not condition:
        raise VerificationError(f"NOT SEEN: {description}")
    log(f"seen: {description}")


def wait_for(description: str, probe: Callable[[], Any]) -> Any:  # noqa: ANN401 - whatever is looked at
    """Poll until ``probe`` returns a truthy value, and return that value."""
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while True:
        value = probe()
        if value:
            log(f"seen: {description}")
            return value
        if time.monotonic() > deadline:
            raise VerificationError(f"NOT SEEN within {TIMEOUT_SECONDS} s: {description}")
        time.sleep(1)


def is_healthy(stack: Stack) -> bool:
    """Whether every container that has a health check passes it and every other one runs."""
    for name, container in stack.containers().items():
        state = container["State"]
        if name == "migrate-1":
            if state["Status"] != "exited" or state["ExitCode"]:
                return False
        elif state.get("Health", {"Status": "healthy"})["Status"] != "healthy" or not state["Running"]:
            return False
    return True


def build() -> None:
    """Build the image."""
    stack = Stack(Path())
    options = shlex.split(os.environ.get("BUILD_OPTIONS", ""))
    stack.run("docker", "build", *options, "-f", "deploy/image/Dockerfile", "-t", IMAGE, ".")
    log("built the image: " + stack.run("docker", "image", "inspect", "-f", "{{.Size}} bytes", IMAGE).strip())
    log(stack.compose("version").split("\n")[0])


@contextmanager
def run_stack(stack: Stack, *options: str) -> Iterator[Stack]:
    """Start the stack and always tear it down afterwards. ``options`` are passed to ``compose up``."""
    stack.run(ROOT / "deploy/compose/make-secrets", stack.secrets)
    with stop_afterwards(stack):
        stack.compose("up", "-d", "--no-build", *options)
        wait_for("every container healthy", lambda: is_healthy(stack))
        yield stack


@contextmanager
def stop_afterwards(stack: Stack) -> Iterator[None]:
    """Tear the stack down afterwards. After a failure, first print its state."""
    stack.compose("down", "--volumes", "--remove-orphans", check=False)  # left over from a killed run
    try:
        yield
    except BaseException:
        sys.stderr.write(stack.compose("ps", "-a", check=False))
        sys.stderr.write(stack.compose("logs", "--no-color", "--tail", "15", check=False))
        raise
    finally:
        stack.compose("down", "--volumes", "--remove-orphans", check=False)
        log("brought everything down")
