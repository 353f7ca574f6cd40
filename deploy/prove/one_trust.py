"""Verify one trust end to end with the sandbox ESR and LMS: confinement, the data loop, a move and an upgrade."""

import json
import os
from pathlib import Path
from typing import Any
from urllib.request import urlopen

from stack import REQUEST_SCRIPT, ROOT, SERVICES, Stack, is_healthy, log, require, run_stack, wait_for

SAMPLES = ROOT / "tests" / "samples"
FULL, CHANGES = SAMPLES / "CS_999_CST_CSF_20260302_00000001.DAT", SAMPLES / "CS_999_CST_CSC_20260303_00000002.DAT"
COMPLETIONS = ROOT / "deploy" / "compose" / "completions.csv"
VPD = "999"

DB_ACCESS_SCRIPT = """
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


def check_confinement(stack: Stack) -> None:
    """Check the containers' security restrictions."""
    containers = stack.containers()
    for name, container in containers.items():
        host = container["HostConfig"]
        require(
            host["ReadonlyRootfs"]
            and host["CapDrop"] == ["ALL"]
            and not host["CapAdd"]
            and "no-new-privileges:true" in host["SecurityOpt"]
            and host["Memory"] > 0
            and container["Config"]["User"] not in ("", "root", "0"),
            f"{name}: account {container['Config']['User']}, read-only, no capability, {host['Memory'] >> 20} MiB at "
            "most",
        )
    published = {
        (binding["HostIp"], binding["HostPort"])
        for container in containers.values()
        for bindings in (container["HostConfig"]["PortBindings"] or {}).values()
        for binding in bindings
    }
    require({address for address, _ in published} == {"127.0.0.1"}, f"ports on 127.0.0.1 only: {sorted(published)}")
    with urlopen("http://127.0.0.1:8106/health/ready", timeout=20) as response:
        require(response.status == 200, "console answers on this host")
    secrets = [path.read_text().strip() for path in stack.secrets.iterdir()]
    exposed = json.dumps(
        [
            [container["Config"]["Env"], container["Config"]["Cmd"], container["Args"]]
            for container in containers.values()
        ]
    )
    require(not any(secret in exposed for secret in secrets), "no secret in any environment or command line")
    refused, _ = json.loads(
        stack.python("ingest", REQUEST_SCRIPT, "GET", f"http://127.0.0.1:8000/v1/trusts/{VPD}/files", "")
    )
    require(refused == 401, "the API refuses requests without a token")
    writes = "from pathlib import Path\nPath('/opt/esrbridge/x').write_text('')"
    failed = stack.compose("exec", "-T", "people", "python", "-c", writes, check=False) == ""
    require(
        failed and "x" not in stack.compose("exec", "-T", "people", "ls", "/opt/esrbridge").split(),
        "code cannot be changed",
    )
    own, other = (
        stack.python("people", DB_ACCESS_SCRIPT, table).split() for table in ("people.people", "ingest.files")
    )
    require(own == ["esrbridge_people", "allowed"], "people reads its own tables as esrbridge_people")
    require(other == ["esrbridge_people", "denied"], "people cannot read a table of ingest")


def check_data_loop(stack: Stack) -> None:
    """Check ESR files to the LMS, and LMS completions to ESR's confirmation, with one broker outage."""
    deliver_file(stack, "from-esr", FULL)
    wait_until_complete(stack, FULL.name)
    stack.compose("stop", "rabbitmq")
    deliver_file(stack, "from-esr", CHANGES)
    wait_for("ingest reports not ready while the broker is down", lambda: not is_ready(stack, "ingest"))
    stack.compose("start", "rabbitmq")
    wait_until_complete(stack, CHANGES.name)
    wait_for("every service ready again", lambda: all(is_ready(stack, service) for service in SERVICES))
    accounts = wait_for(
        "two accounts in the sandbox LMS",
        lambda: len(result := query_lms(stack, "accounts")["accounts"]) >= 2 and result,
    )
    log(
        "accounts: "
        f"{[(account['idnumber'], 'suspended' if account['suspended'] else 'active') for account in accounts]}"
    )
    log(f"people: {stack.call_api('people', f'/v1/trusts/{VPD}/people/summary')}")
    wait_for("certifications in the sandbox LMS", lambda: query_lms(stack, "certifications")["current"])
    check_completion_round_trip(stack)
    letters = stack.call_api("console", f"/v1/trusts/{VPD}/dead-letters")
    require(letters == [], "no dead letter")


def check_completion_round_trip(stack: Stack) -> None:
    """Check that learners' completions reach ESR and are confirmed."""
    deliver_file(stack, "from-lms", COMPLETIONS)
    wait_until_complete(stack, COMPLETIONS.name)
    log(f"decisions: {stack.call_api('competency', f'/v1/trusts/{VPD}/decisions/summary')}")
    summary = f"/v1/trusts/{VPD}/completions/summary"
    # After the daily cut-off, outbound may already have sent them.
    wait_for(
        "completions on their way to ESR",
        lambda: (
            stack.call_api("outbound", f"/v1/trusts/{VPD}/completion-files", "POST")["completions"]
            or stack.call_api("confirmations", summary)
        ),
    )
    confirmations = wait_for(
        "ESR's answer to both",
        lambda: (
            sum((result := stack.call_api("confirmations", summary)).values()) == 2
            and not result.get("open")
            and result
        ),
    )
    require(confirmations == {"confirmed": 2}, f"ESR confirmed them: {confirmations}")
    wait_for("every file complete", lambda: all(file["adds_up"] for file in list_files(stack).values()))
    log(f"outbound: {stack.call_api('outbound', f'/v1/trusts/{VPD}/outbound/summary')}")


def is_ready(stack: Stack, service: str) -> bool:
    """Whether a service reports that it is ready."""
    status, _ = json.loads(stack.python(service, REQUEST_SCRIPT, "GET", "http://127.0.0.1:8000/health/ready", ""))
    return bool(status == 200)


def wait_until_complete(stack: Stack, name: str) -> None:
    """Wait until every line of a file is accounted for."""
    wait_for(f"{name} complete", lambda: list_files(stack).get(name, {}).get("adds_up"))
    file = list_files(stack)[name]
    log(f"{name}: {file['records']} records, {file['accounted']}")


def check_move(stack: Stack) -> None:
    """Check that the container ``admin`` can hand the trust over, import it and resume it."""
    summary = f"/v1/trusts/{VPD}/people/summary"
    before = stack.call_api("people", summary)
    export = (VPD, "/exports/trust.zip", "--files", "files", "--archive", "archive")
    run_admin(stack, "export", *export, "--hand-over")
    report = run_admin(stack, "import", *export, "--keep", "/exports/before.zip", "--yes")
    require(report["imported"] and report["raw_files"], "the trust handed over and imported, with its raw files")
    run_admin(stack, "resume", VPD)
    require(stack.call_api("people", summary) == before, "it has the same people")


def run_admin(stack: Stack, *arguments: str) -> Any:  # noqa: ANN401 - JSON
    """Return the result of a command of ``esrbridge admin``."""
    command = ("esrbridge", "admin", *arguments, "--why", "a check", "--json")
    return json.loads(stack.compose("run", "--rm", "-T", "admin", *command))


def check_upgrade(stack: Stack) -> None:
    """Check what upgrades and busy nights need: repeated migration, more replicas, and a crashed replica."""
    before = stack.call_api("people", f"/v1/trusts/{VPD}/people/summary")
    require("up to date" in stack.compose("run", "--rm", "migrate"), "migrating again is harmless")
    stack.compose("up", "-d", "--no-deps", "--no-build", "--force-recreate", "--scale", "people=3", "people")
    wait_for("three replicas of people, healthy", lambda: is_healthy(stack) and len(list_people_replicas(stack)) == 3)
    require(stack.call_api("people", f"/v1/trusts/{VPD}/people/summary") == before, "they hold the same people")
    victim = list_people_replicas(stack)[0]
    os.kill(victim["State"]["Pid"], 9)
    wait_for("a killed replica is started again", lambda: is_healthy(stack) and was_restarted(stack, victim))


def was_restarted(stack: Stack, victim: dict[str, Any]) -> bool:
    """Whether Docker has restarted a container since ``victim`` was inspected."""
    current = next(container for container in list_people_replicas(stack) if container["Id"] == victim["Id"])
    return bool(current["RestartCount"] > victim["RestartCount"] and current["State"]["Pid"] != victim["State"]["Pid"])


def list_people_replicas(stack: Stack) -> list[dict[str, Any]]:
    """Return the containers of people."""
    return [container for name, container in stack.containers().items() if name.startswith("people-")]


def deliver_file(stack: Stack, folder: str, file: Path) -> None:
    """Drop a file into a folder of the trust."""
    stack.run(ROOT / "deploy/compose/put", VPD, folder, file)


def list_files(stack: Stack) -> dict[str, dict[str, Any]]:
    """Return every received file, by name."""
    return {file["name"]: file for file in stack.call_api("ingest", f"/v1/trusts/{VPD}/files")}


def query_lms(stack: Stack, resource: str) -> Any:  # noqa: ANN401 - JSON
    """Return what the sandbox LMS holds."""
    url = f"http://127.0.0.1:8090/api/{resource}"
    _, response = json.loads(stack.python("sandbox-lms", REQUEST_SCRIPT, "GET", url, "/run/secrets/lms_token"))
    return response


def prove(folder: Path) -> None:
    """Start the stack with the sandbox and run all checks."""
    exports = folder / "exports"
    exports.mkdir()
    exports.chmod(0o777)
    with run_stack(Stack(folder / "secrets", COMPOSE_PROFILES="sandbox", ESRBRIDGE_EXPORTS=str(exports))) as stack:
        check_confinement(stack)
        check_data_loop(stack)
        check_move(stack)
        check_upgrade(stack)
