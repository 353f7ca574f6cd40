"""Verify one trust end to end with the sandbox ESR and LMS: confinement, the data loop and an upgrade."""

import json
import os
from pathlib import Path
from typing import Any
from urllib.request import urlopen

from stack import ASK, ROOT, SERVICES, Stack, demand, healthy, running, say, wait

SAMPLES = ROOT / "tests" / "samples"
FULL, CHANGES = SAMPLES / "CS_999_CST_CSF_20260302_00000001.DAT", SAMPLES / "CS_999_CST_CSC_20260303_00000002.DAT"
COMPLETIONS = ROOT / "deploy" / "compose" / "completions.csv"
VPD = "999"

LOGIN = """
import asyncio, asyncpg, sys
from pathlib import Path
async def main():
    connection = await asyncpg.connect(Path("/run/secrets/esrbridge_database_url").read_text().strip())
    print(await connection.fetchval("select current_user"))
    try:
        await connection.fetch("select 1 from " + sys.argv[1])
        print("allowed")
    except asyncpg.InsufficientPrivilegeError:
        print("denied")
asyncio.run(main())
"""


def confinement(stack: Stack) -> None:
    """Check the containers' security restrictions."""
    containers = stack.containers()
    for name, one in containers.items():
        host = one["HostConfig"]
        demand(
            host["ReadonlyRootfs"]
            and host["CapDrop"] == ["ALL"]
            and not host["CapAdd"]
            and "no-new-privileges:true" in host["SecurityOpt"]
            and host["Memory"] > 0
            and one["Config"]["User"] not in ("", "root", "0"),
            f"{name}: account {one['Config']['User']}, read-only, no capability, {host['Memory'] >> 20} MiB at most",
        )
    published = {
        (binding["HostIp"], binding["HostPort"])
        for one in containers.values()
        for bindings in (one["HostConfig"]["PortBindings"] or {}).values()
        for binding in bindings
    }
    demand({address for address, _ in published} == {"127.0.0.1"}, f"ports on 127.0.0.1 only: {sorted(published)}")
    with urlopen("http://127.0.0.1:8106/health/ready", timeout=20) as answer:
        demand(answer.status == 200, "console answers on this host")
    secrets = [path.read_text().strip() for path in stack.secrets.iterdir()]
    words = json.dumps([[one["Config"]["Env"], one["Config"]["Cmd"], one["Args"]] for one in containers.values()])
    demand(not any(secret in words for secret in secrets), "no secret in any environment or command line")
    refused, _ = json.loads(stack.python("ingest", ASK, "GET", f"http://127.0.0.1:8000/v1/trusts/{VPD}/files", ""))
    demand(refused == 401, "the API refuses requests without a token")
    writes = "from pathlib import Path\nPath('/opt/esrbridge/x').write_text('')"
    failed = stack.compose("exec", "-T", "people", "python", "-c", writes, check=False) == ""
    demand(
        failed and "x" not in stack.compose("exec", "-T", "people", "ls", "/opt/esrbridge").split(),
        "code cannot be changed",
    )
    own, other = (stack.python("people", LOGIN, table).split() for table in ("people.people", "ingest.files"))
    demand(own == ["esrbridge_people", "allowed"], "people reads its own tables as esrbridge_people")
    demand(other == ["esrbridge_people", "denied"], "people cannot read a table of ingest")


def loop(stack: Stack) -> None:
    """Check ESR files to the LMS, and LMS completions to ESR's confirmation, with one broker outage."""
    put(stack, "from-esr", FULL)
    complete(stack, FULL.name)
    stack.compose("stop", "rabbitmq")
    put(stack, "from-esr", CHANGES)
    wait("ingest reports not ready while the broker is down", lambda: not ready(stack, "ingest"))
    stack.compose("start", "rabbitmq")
    complete(stack, CHANGES.name)
    wait("every service ready again", lambda: all(ready(stack, service) for service in SERVICES))
    accounts = wait(
        "two accounts in the sandbox LMS", lambda: len(found := lms(stack, "accounts")["accounts"]) >= 2 and found
    )
    say(f"accounts: {[(one['idnumber'], 'suspended' if one['suspended'] else 'active') for one in accounts]}")
    say(f"people: {stack.ask('people', f'/v1/trusts/{VPD}/people/summary')}")
    wait("certifications in the sandbox LMS", lambda: lms(stack, "certifications")["current"])
    there_and_back(stack)
    letters = stack.ask("console", f"/v1/trusts/{VPD}/dead-letters")
    demand(letters == [], "no dead letter")


def there_and_back(stack: Stack) -> None:
    """Check that learners' completions reach ESR and are confirmed."""
    put(stack, "from-lms", COMPLETIONS)
    complete(stack, COMPLETIONS.name)
    say(f"decisions: {stack.ask('competency', f'/v1/trusts/{VPD}/decisions/summary')}")
    summary = f"/v1/trusts/{VPD}/completions/summary"
    # After the daily cut-off, outbound may already have sent them.
    wait(
        "completions on their way to ESR",
        lambda: (
            stack.ask("outbound", f"/v1/trusts/{VPD}/completion-files", "POST")["completions"]
            or stack.ask("confirmations", summary)
        ),
    )
    answered = wait(
        "ESR's answer to both",
        lambda: sum((found := stack.ask("confirmations", summary)).values()) == 2 and not found.get("open") and found,
    )
    demand(answered == {"confirmed": 2}, f"ESR confirmed them: {answered}")
    wait("every file complete", lambda: all(file["adds_up"] for file in files(stack).values()))
    say(f"outbound: {stack.ask('outbound', f'/v1/trusts/{VPD}/outbound/summary')}")


def ready(stack: Stack, service: str) -> bool:
    """Whether a service reports that it is ready."""
    status, _ = json.loads(stack.python(service, ASK, "GET", "http://127.0.0.1:8000/health/ready", ""))
    return bool(status == 200)


def complete(stack: Stack, name: str) -> None:
    """Wait until every line of a file is accounted for."""
    wait(f"{name} complete", lambda: files(stack).get(name, {}).get("adds_up"))
    file = files(stack)[name]
    say(f"{name}: {file['records']} records, {file['accounted']}")


def upgrade(stack: Stack) -> None:
    """Check what upgrades and busy nights need: repeated migration, more replicas, and a crashed replica."""
    before = stack.ask("people", f"/v1/trusts/{VPD}/people/summary")
    demand("up to date" in stack.compose("run", "--rm", "migrate"), "migrating again is harmless")
    stack.compose("up", "-d", "--no-deps", "--no-build", "--force-recreate", "--scale", "people=3", "people")
    wait("three replicas of people, healthy", lambda: healthy(stack) and len(replicas(stack)) == 3)
    demand(stack.ask("people", f"/v1/trusts/{VPD}/people/summary") == before, "they hold the same people")
    victim = replicas(stack)[0]
    os.kill(victim["State"]["Pid"], 9)
    wait("a killed replica is started again", lambda: healthy(stack) and started_again(stack, victim))


def started_again(stack: Stack, victim: dict[str, Any]) -> bool:
    """Whether Docker has restarted a container since ``victim`` was inspected."""
    now = next(one for one in replicas(stack) if one["Id"] == victim["Id"])
    return bool(now["RestartCount"] > victim["RestartCount"] and now["State"]["Pid"] != victim["State"]["Pid"])


def replicas(stack: Stack) -> list[dict[str, Any]]:
    """Return the containers of people."""
    return [one for name, one in stack.containers().items() if name.startswith("people-")]


def put(stack: Stack, folder: str, file: Path) -> None:
    """Drop a file into a folder of the trust."""
    stack.run(ROOT / "deploy/compose/put", VPD, folder, file)


def files(stack: Stack) -> dict[str, dict[str, Any]]:
    """Return every received file, by name."""
    return {file["name"]: file for file in stack.ask("ingest", f"/v1/trusts/{VPD}/files")}


def lms(stack: Stack, what: str) -> Any:  # noqa: ANN401 - JSON
    """Return what the sandbox LMS holds."""
    url = f"http://127.0.0.1:8090/api/{what}"
    _, answer = json.loads(stack.python("sandbox-lms", ASK, "GET", url, "/run/secrets/lms_token"))
    return answer


def prove(folder: Path) -> None:
    """Start the stack with the sandbox and run all checks."""
    with running(Stack(folder / "secrets", COMPOSE_PROFILES="sandbox")) as stack:
        confinement(stack)
        loop(stack)
        upgrade(stack)
