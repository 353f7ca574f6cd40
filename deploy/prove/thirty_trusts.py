"""Verify thirty trusts on two replicas: add one, break and fix one, change one, restart everything.

All of this happens while files arrive. Every trust must end in the same state as in an undisturbed run.
"""

import json
import shutil
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

from stack import IMAGE, REQUEST_SCRIPT, SERVICES, Stack, VerificationError, log, require, run_stack, wait_for

TRUSTS = [str(901 + number) for number in range(30)]
ADDED = "931"
"""The trust that is added. Only one ward's people are in its scope."""
BROKEN, CHANGED = "905", "907"
DAYS = 4
"""Number of changes files after the full file."""
QUIET_SECONDS = 20
"""Seconds without a change after which the trusts count as stable."""

Settings = dict[str, Any]

READ_TRUSTS_SCRIPT = "import json, yaml; print(json.dumps(yaml.safe_load(open('/invented/bridge.yaml'))['trusts']))"

SUMMARY_SCRIPT = """
import json, sys
from pathlib import Path
from urllib.request import Request, urlopen
token = Path("/run/secrets/esrbridge_api_token").read_text().strip()
asked = {"files": "ingest", "people/summary": "people", "decisions/summary": "competency",
         "outbound/summary": "outbound", "dead-letters/groups": "console"}
found = {}
for vpd in sys.argv[1:]:
    for path, service in asked.items():
        url = f"http://{service}:8000/v1/trusts/{vpd}/{path}"
        with urlopen(Request(url, headers={"Authorization": f"Bearer {token}"}), timeout=20) as answer:
            found.setdefault(vpd, {})[path] = json.load(answer)
print(json.dumps(found))
"""
"""Queries many trusts at once from inside a container."""

LATEST_TRAINING_QUERY = """
SELECT json_object_agg(vpd, said) FROM (
    SELECT vpd, json_object_agg(person_id || ' ' || name, newest ORDER BY person_id, name) AS said FROM (
        SELECT vpd, person_id, content->>'certification' AS name, max(content->>'achieved_on') AS newest
        FROM outbound.deliveries WHERE kind = 'certification' AND state IN ('wanted', 'delivered')
            AND (content->>'expires_on' = '' OR content->>'expires_on' > '%s') GROUP BY 1, 2, 3
        UNION ALL SELECT vpd, person_id, key, decision->>'achieved_on' FROM competency.decisions
        WHERE verdict = 'evidence' AND decision->>'why' IN ('unmapped', 'not_accepted')
    ) AS learning GROUP BY vpd
) AS trusts
"""
"""Each person's latest training.

Replicas share a file's records, so an older achievement may reach the LMS before the newer one is known, or not at all.
Both are correct. Achievements that expire around today are excluded because a run may continue past midnight.
"""

TOMORROW = (datetime.now(UTC) + timedelta(days=1)).date()


class TrustFixtures:
    """The settings and the files of all trusts, as the containers see them."""

    def __init__(self, folder: Path, generated: Path, settings: Mapping[str, Settings]) -> None:
        self.settings = settings
        self._generated = generated
        self._config = folder / "trusts"
        self._files = folder / "files"
        self._config.mkdir(parents=True)
        (folder / "bridge.yaml").write_text("trusts_from: trusts.d\n")
        for vpd in settings:
            for name in ("", "from-esr", "to-esr", "to-lms"):
                _make_world_writable(self._files / vpd / name)
        _make_world_writable(self._files)
        self.environment = {
            "ESRBRIDGE_CONFIG_FILE": str(folder / "bridge.yaml"),
            "ESRBRIDGE_TRUSTS": str(self._config),
            "ESRBRIDGE_FILES": str(self._files),
            "ESRBRIDGE_CONSOLE_PORT": "8106-8107",
        }

    def write_settings(self, vpd: str, **overrides: Any) -> None:  # noqa: ANN401 - JSON, which is YAML
        """Write a trust's settings atomically; ``overrides`` replace its own."""
        staged = self._config / f".{vpd}"
        staged.write_text(json.dumps(self.settings[vpd] | overrides, indent=1))
        staged.rename(self._config / f"{vpd}.yaml")

    def deliver(self, day: int, vpds: Iterable[str]) -> None:
        """Deliver the files of a day; 0 brings the full files."""
        for vpd in vpds:
            file = sorted((self._generated / vpd / "from-esr").iterdir(), key=lambda path: path.name[-12:])[day]
            inbox = self._files / vpd / "from-esr"
            shutil.copyfile(file, inbox / f".{file.name}")
            (inbox / f".{file.name}").rename(inbox / file.name)


def prove(folder: Path) -> None:
    """Run thirty trusts twice: undisturbed to get the expected state, then with disturbances."""
    generated = folder / "invented"
    settings = generate_trusts(generated)
    baseline = TrustFixtures(folder / "calm", generated, settings)
    with start_stack(baseline, folder, settings) as stack:
        for day in range(DAYS + 1):  # one day at a time, as in the disturbed run: what has reached the LMS stays there
            baseline.deliver(day, settings)
            wait_for(f"files of day {day} complete", lambda day=day: are_files_complete(stack, list(settings), day + 1))
        expected = wait_for("all trusts stable in the undisturbed run", make_stable_state_probe(stack, settings))
    disturbed = TrustFixtures(folder / "busy", generated, settings)
    disturbed.write_settings(CHANGED, mappings=settings[CHANGED]["mappings"][:5])
    with start_stack(disturbed, folder, [vpd for vpd in TRUSTS if vpd != CHANGED]) as stack:
        disturb(stack, disturbed)
        stable_state = make_stable_state_probe(stack, settings)
        wait_for("every trust matches the undisturbed run", lambda: matches_expected(stable_state(), expected))
        crashed = [name for name, container in stack.containers().items() if container["RestartCount"]]
        require(not crashed, "no container crashed")


def generate_trusts(folder: Path) -> dict[str, Settings]:
    """Generate files for fictitious trusts; return each trust's settings."""
    _make_world_writable(folder)
    stack = Stack(folder)
    command = ["docker", "run", "--rm", "--volume", f"{folder}:/invented"]
    start = (datetime.now(UTC) - timedelta(days=DAYS)).date().isoformat()
    trust_settings = ["--trusts", str(len(TRUSTS) + 1), "--people", "40", "--days", str(DAYS), "--start", start]
    stack.run(*command, IMAGE, "simulate", "/invented", *trust_settings)
    settings = {
        trust["vpd"]: trust
        for trust in json.loads(stack.run(*command, "--entrypoint", "python", IMAGE, "-c", READ_TRUSTS_SCRIPT))
    }
    for (
        trust_settings
    ) in settings.values():  # all days run within one real day, so the daily limit would hold back suspensions
        trust_settings["accounts"] = trust_settings.get("accounts", {}) | {"max_suspensions_always": 40}
    settings[ADDED]["people"] = {"include": {"organisations": ["500002"]}}
    return settings


def start_stack(trusts: TrustFixtures, folder: Path, served: Iterable[str]) -> Any:  # noqa: ANN401 - a context manager
    """Bring up two replicas of everything."""
    for vpd in served:
        trusts.write_settings(vpd)
    twice = [option for service in SERVICES for option in ("--scale", f"{service}=2")]
    return run_stack(Stack(folder / "secrets", **trusts.environment), *twice)


def disturb(stack: Stack, trusts: TrustFixtures) -> None:
    """Apply a year's worth of disruptions to the trusts, one per simulated day."""
    trusts.deliver(0, [*TRUSTS, ADDED])
    wait_for("thirty full files complete", lambda: are_files_complete(stack, TRUSTS, 1))

    trusts.write_settings(ADDED)
    trusts.deliver(1, [*TRUSTS, ADDED])
    wait_for(
        "one trust added, and every trust's next file complete", lambda: are_files_complete(stack, [*TRUSTS, ADDED], 2)
    )
    people = get_summaries(stack, [ADDED])[ADDED]
    accounts = people["outbound/summary"]["accounts"].get("permanent", 0)
    require(
        0 < accounts <= people["people/summary"]["employee"] < people["people/summary"]["out_of_scope"],
        f"the new trust's accounts are those of the ward it wants: {accounts}",
    )

    trusts.write_settings(BROKEN, lms={"drivr": "files"})
    trusts.deliver(2, [*TRUSTS, ADDED])
    wait_for(
        "an error in one trust's settings reported by every service",
        lambda: get_config_errors(stack) == {f"settings {BROKEN}"},
    )
    wait_for(
        "every trust's next file complete, including that trust's",
        lambda: are_files_complete(stack, [*TRUSTS, ADDED], 3),
    )
    trusts.write_settings(BROKEN)
    wait_for("no configuration error once it is fixed", lambda: get_config_errors(stack) == set())

    trusts.deliver(3, [*TRUSTS, ADDED])
    trusts.write_settings(CHANGED)
    wait_for("one trust's mappings changed while files came", lambda: are_files_complete(stack, [*TRUSTS, ADDED], 4))

    trusts.deliver(4, [*TRUSTS, ADDED])
    replicas = {
        name: container["Id"] for name, container in stack.containers().items() if name.rpartition("-")[0] in SERVICES
    }
    for number in ("1", "2"):
        restarted = [container_id for name, container_id in replicas.items() if name.endswith(number)]
        stack.run("docker", "restart", "--time", "40", *restarted)
        wait_for(
            f"replica {number} of every service restarted and ready",
            lambda restarted=restarted: all(
                get_readiness(stack, container_id) is not None for container_id in restarted
            ),
        )
    wait_for("every trust's last file complete", lambda: are_files_complete(stack, [*TRUSTS, ADDED], 5))


def get_latest_training(stack: Stack) -> dict[str, Any]:
    """Return the latest training of each trust's people."""
    psql = ("exec", "-T", "postgres", "psql", "-U", "postgres", "-d", "esrbridge", "-tAc")
    return dict(json.loads(stack.compose(*psql, LATEST_TRAINING_QUERY % TOMORROW)))


def get_summaries(stack: Stack, vpds: Iterable[str]) -> dict[str, Any]:
    """Return the services' summaries of the trusts; empty while a service does not respond."""
    try:
        return dict(json.loads(stack.python("console", SUMMARY_SCRIPT, *vpds)))
    except VerificationError:
        return {}


def are_files_complete(stack: Stack, vpds: Sequence[str], number: int) -> bool:
    """Whether ``number`` files of each trust are fully accounted for."""
    summaries = get_summaries(stack, vpds)
    return bool(summaries) and all(sum(file["adds_up"] for file in summaries[vpd]["files"]) == number for vpd in vpds)


def make_stable_state_probe(stack: Stack, vpds: Iterable[str]) -> Callable[[], dict[str, Any]]:
    """Return a probe that gives the trusts' final state once all files are complete and nothing changes."""
    since, last = time.monotonic(), dict[str, Any]()

    def probe() -> dict[str, Any]:
        nonlocal since, last
        summaries = get_summaries(stack, vpds)
        learning = get_latest_training(stack) if summaries else {}
        for vpd, said in summaries.items():
            said["learning"] = learning[vpd]
            said["files"] = sorted((file["name"], file["status"]) for file in said["files"])
            for group in said["dead-letters/groups"]:
                del group["first_at"], group["last_at"]
            decided = said["decisions/summary"]
            decided["achieved"] = sum(decided.pop(verdict, 0) for verdict in ("certification", "evidence", "older"))
            # What was sent to the LMS and later withdrawn depends on how quickly the files followed each other.
            summary = said["outbound/summary"]
            for state in ("none", "suspended", "withdrawn"):
                summary["accounts"].pop(state, None)
            for kind in ("certification", "evidence"):
                for state in ("wanted", "delivered", "withdrawn"):
                    summary.get(kind, {}).pop(state, None)
            if vpd == CHANGED:  # older training that became evidence before it was mapped stays, because it is true
                summary.get("evidence", {}).pop("superseded", None)
        if summaries != last:
            since, last = time.monotonic(), summaries
        all_complete = all(
            len(state["files"]) > DAYS and {status for _, status in state["files"]} == {"complete"}
            for state in summaries.values()
        )
        return summaries if all_complete and time.monotonic() - since > QUIET_SECONDS else {}

    return probe


def matches_expected(actual: dict[str, Any], expected: dict[str, Any]) -> bool:
    """Whether every trust ended as it should."""
    differing = [vpd for vpd in expected if actual and actual[vpd] != expected[vpd]]
    for vpd in differing[:3]:
        for section in expected[vpd]:
            actual_items, expected_items = (_to_string_set(states[vpd][section]) for states in (actual, expected))
            if actual_items != expected_items:
                log(
                    f"not yet: {vpd}, {section}: {actual_items - expected_items} instead of "
                    f"{expected_items - actual_items}"
                )
    return bool(actual) and not differing


def _to_string_set(value: Any) -> set[str]:  # noqa: ANN401 - JSON
    return set(map(str, value.items() if isinstance(value, dict) else value))


def get_readiness(stack: Stack, container: str) -> dict[str, Any] | None:
    """Return the ``waiting`` part of a replica's readiness response, or None while it is not ready."""
    command = [
        "docker",
        "exec",
        container,
        "python",
        "-c",
        REQUEST_SCRIPT,
        "GET",
        "http://127.0.0.1:8000/health/ready",
        "",
    ]
    try:
        status, body = json.loads(stack.run(*command))
    except (VerificationError, ValueError):
        return None
    return dict(body["waiting"]) if status == 200 else None


def get_config_errors(stack: Stack) -> set[str] | None:
    """Return the configuration errors that all replicas report, or None while they disagree."""
    reports = set()
    for name, container in stack.containers().items():
        if name.rpartition("-")[0] in SERVICES:
            waiting = get_readiness(stack, container["Id"])
            if waiting is None:
                return None
            reports.add(frozenset(key for key in waiting if key.startswith("settings")))
    return set(reports.pop()) if len(reports) == 1 else None


def _make_world_writable(folder: Path) -> None:
    """Make a folder that the containers' account may write to."""
    folder.mkdir(parents=True, exist_ok=True)
    folder.chmod(0o777)
