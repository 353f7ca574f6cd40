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

from stack import ASK, IMAGE, SERVICES, Stack, UnprovedError, demand, running, say, wait

TRUSTS = [str(901 + number) for number in range(30)]
ADDED = "931"
"""The trust that is added. Only one ward's people are in its scope."""
BROKEN, CHANGED = "905", "907"
DAYS = 4
"""Number of changes files after the full file."""
STILL = 20
"""Seconds without a change after which the trusts count as stable."""

Settings = dict[str, Any]

SPLIT = "import json, yaml; print(json.dumps(yaml.safe_load(open('/invented/bridge.yaml'))['trusts']))"

LOOK = """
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

LEARNT = """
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


class Trusts:
    """The settings and the files of all trusts, as the containers see them."""

    def __init__(self, folder: Path, invented: Path, settings: Mapping[str, Settings]) -> None:
        self.settings = settings
        self._invented = invented
        self._config = folder / "trusts"
        self._files = folder / "files"
        self._config.mkdir(parents=True)
        (folder / "bridge.yaml").write_text("trusts_from: trusts.d\n")
        for vpd in settings:
            for name in ("", "from-esr", "to-esr", "to-lms"):
                _open_to_all(self._files / vpd / name)
        _open_to_all(self._files)
        self.environment = {
            "ESRBRIDGE_CONFIG_FILE": str(folder / "bridge.yaml"),
            "ESRBRIDGE_TRUSTS": str(self._config),
            "ESRBRIDGE_FILES": str(self._files),
            "ESRBRIDGE_CONSOLE_PORT": "8106-8107",
        }

    def say(self, vpd: str, **other: Any) -> None:  # noqa: ANN401 - JSON, which is YAML
        """Write a trust's settings atomically; ``overrides`` replace its own."""
        new = self._config / f".{vpd}"
        new.write_text(json.dumps(self.settings[vpd] | other, indent=1))
        new.rename(self._config / f"{vpd}.yaml")

    def bring(self, day: int, vpds: Iterable[str]) -> None:
        """Deliver the files of a day; 0 brings the full files."""
        for vpd in vpds:
            file = sorted((self._invented / vpd / "from-esr").iterdir(), key=lambda one: one.name[-12:])[day]
            inbox = self._files / vpd / "from-esr"
            shutil.copyfile(file, inbox / f".{file.name}")
            (inbox / f".{file.name}").rename(inbox / file.name)


def prove(folder: Path) -> None:
    """Run thirty trusts twice: undisturbed to get the expected state, then with disturbances."""
    invented = folder / "invented"
    settings = invent(invented)
    calm = Trusts(folder / "calm", invented, settings)
    with up(calm, folder, settings) as stack:
        for day in range(DAYS + 1):  # one day at a time, as in the disturbed run: what has reached the LMS stays there
            calm.bring(day, settings)
            wait(f"files of day {day} complete", lambda day=day: complete(stack, list(settings), day + 1))
        right = wait("all trusts stable in the undisturbed run", at_rest(stack, settings))
    busy = Trusts(folder / "busy", invented, settings)
    busy.say(CHANGED, mappings=settings[CHANGED]["mappings"][:5])
    with up(busy, folder, [vpd for vpd in TRUSTS if vpd != CHANGED]) as stack:
        disturb(stack, busy)
        rest = at_rest(stack, settings)
        wait("every trust matches the undisturbed run", lambda: same(rest(), right))
        crashed = [name for name, one in stack.containers().items() if one["RestartCount"]]
        demand(not crashed, "no container crashed")


def invent(folder: Path) -> dict[str, Settings]:
    """Generate files for fictitious trusts; return each trust's settings."""
    _open_to_all(folder)
    stack = Stack(folder)
    command = ["docker", "run", "--rm", "--volume", f"{folder}:/invented"]
    start = (datetime.now(UTC) - timedelta(days=DAYS)).date().isoformat()
    said = ["--trusts", str(len(TRUSTS) + 1), "--people", "40", "--days", str(DAYS), "--start", start]
    stack.run(*command, IMAGE, "simulate", "/invented", *said)
    settings = {
        one["vpd"]: one for one in json.loads(stack.run(*command, "--entrypoint", "python", IMAGE, "-c", SPLIT))
    }
    for said in settings.values():  # all days run within one real day, so the daily limit would hold back suspensions
        said["accounts"] = said.get("accounts", {}) | {"max_suspensions_always": 40}
    settings[ADDED]["people"] = {"include": {"organisations": ["500002"]}}
    return settings


def up(trusts: Trusts, folder: Path, served: Iterable[str]) -> Any:  # noqa: ANN401 - a context manager
    """Bring up two replicas of everything."""
    for vpd in served:
        trusts.say(vpd)
    twice = [option for service in SERVICES for option in ("--scale", f"{service}=2")]
    return running(Stack(folder / "secrets", **trusts.environment), *twice)


def disturb(stack: Stack, trusts: Trusts) -> None:
    """Apply a year's worth of disruptions to the trusts, one per simulated day."""
    trusts.bring(0, [*TRUSTS, ADDED])
    wait("thirty full files complete", lambda: complete(stack, TRUSTS, 1))

    trusts.say(ADDED)
    trusts.bring(1, [*TRUSTS, ADDED])
    wait("one trust added, and every trust's next file complete", lambda: complete(stack, [*TRUSTS, ADDED], 2))
    people = look(stack, [ADDED])[ADDED]
    accounts = people["outbound/summary"]["accounts"].get("permanent", 0)
    demand(
        0 < accounts <= people["people/summary"]["employee"] < people["people/summary"]["out_of_scope"],
        f"the new trust's accounts are those of the ward it wants: {accounts}",
    )

    trusts.say(BROKEN, lms={"drivr": "files"})
    trusts.bring(2, [*TRUSTS, ADDED])
    wait("an error in one trust's settings reported by every service", lambda: faults(stack) == {f"settings {BROKEN}"})
    wait("every trust's next file complete, including that trust's", lambda: complete(stack, [*TRUSTS, ADDED], 3))
    trusts.say(BROKEN)
    wait("no configuration error once it is fixed", lambda: faults(stack) == set())

    trusts.bring(3, [*TRUSTS, ADDED])
    trusts.say(CHANGED)
    wait("one trust's mappings changed while files came", lambda: complete(stack, [*TRUSTS, ADDED], 4))

    trusts.bring(4, [*TRUSTS, ADDED])
    replicas = {name: one["Id"] for name, one in stack.containers().items() if name.rpartition("-")[0] in SERVICES}
    for number in ("1", "2"):
        restarted = [identity for name, identity in replicas.items() if name.endswith(number)]
        stack.run("docker", "restart", "--time", "40", *restarted)
        wait(
            f"replica {number} of every service restarted and ready",
            lambda restarted=restarted: all(ready(stack, identity) is not None for identity in restarted),
        )
    wait("every trust's last file complete", lambda: complete(stack, [*TRUSTS, ADDED], 5))


def learnt(stack: Stack) -> dict[str, Any]:
    """Return the latest training of each trust's people."""
    psql = ("exec", "-T", "postgres", "psql", "-U", "postgres", "-d", "esrbridge", "-tAc")
    return dict(json.loads(stack.compose(*psql, LEARNT % TOMORROW)))


def look(stack: Stack, vpds: Iterable[str]) -> dict[str, Any]:
    """Return the services' summaries of the trusts; empty while a service does not respond."""
    try:
        return dict(json.loads(stack.python("console", LOOK, *vpds)))
    except UnprovedError:
        return {}


def complete(stack: Stack, vpds: Sequence[str], number: int) -> bool:
    """Whether ``number`` files of each trust are fully accounted for."""
    seen = look(stack, vpds)
    return bool(seen) and all(sum(file["adds_up"] for file in seen[vpd]["files"]) == number for vpd in vpds)


def at_rest(stack: Stack, vpds: Iterable[str]) -> Callable[[], dict[str, Any]]:
    """Return a probe that gives the trusts' final state once all files are complete and nothing changes."""
    since, last = time.monotonic(), dict[str, Any]()

    def seen() -> dict[str, Any]:
        nonlocal since, last
        found = look(stack, vpds)
        learning = learnt(stack) if found else {}
        for vpd, said in found.items():
            said["learning"] = learning[vpd]
            said["files"] = sorted((file["name"], file["status"]) for file in said["files"])
            for group in said["dead-letters/groups"]:
                del group["first_at"], group["last_at"]
            decided = said["decisions/summary"]
            decided["achieved"] = sum(decided.pop(one, 0) for one in ("certification", "evidence", "older"))
            # What was sent to the LMS and later withdrawn depends on how quickly the files followed each other.
            summary = said["outbound/summary"]
            for state in ("none", "suspended", "withdrawn"):
                summary["accounts"].pop(state, None)
            for kind in ("certification", "evidence"):
                for state in ("wanted", "delivered", "withdrawn"):
                    summary.get(kind, {}).pop(state, None)
        if found != last:
            since, last = time.monotonic(), found
        complete = all(
            len(said["files"]) > DAYS and {status for _, status in said["files"]} == {"complete"}
            for said in found.values()
        )
        return found if complete and time.monotonic() - since > STILL else {}

    return seen


def same(seen: dict[str, Any], right: dict[str, Any]) -> bool:
    """Whether every trust ended as it should."""
    other = [vpd for vpd in right if seen and seen[vpd] != right[vpd]]
    for vpd in other[:3]:
        for about in right[vpd]:
            here, there = (_flat(one[vpd][about]) for one in (seen, right))
            if here != there:
                say(f"not yet: {vpd}, {about}: {here - there} instead of {there - here}")
    return bool(seen) and not other


def _flat(said: Any) -> set[str]:  # noqa: ANN401 - JSON
    return set(map(str, said.items() if isinstance(said, dict) else said))


def ready(stack: Stack, container: str) -> dict[str, Any] | None:
    """Return the ``waiting`` part of a replica's readiness response, or None while it is not ready."""
    command = ["docker", "exec", container, "python", "-c", ASK, "GET", "http://127.0.0.1:8000/health/ready", ""]
    try:
        status, said = json.loads(stack.run(*command))
    except (UnprovedError, ValueError):
        return None
    return dict(said["waiting"]) if status == 200 else None


def faults(stack: Stack) -> set[str] | None:
    """Return the configuration errors that all replicas report, or None while they disagree."""
    found = set()
    for name, one in stack.containers().items():
        if name.rpartition("-")[0] in SERVICES:
            said = ready(stack, one["Id"])
            if said is None:
                return None
            found.add(frozenset(key for key in said if key.startswith("settings")))
    return set(found.pop()) if len(found) == 1 else None


def _open_to_all(folder: Path) -> None:
    """Make a folder that the containers' account may write to."""
    folder.mkdir(parents=True, exist_ok=True)
    folder.chmod(0o777)
