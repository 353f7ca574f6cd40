"""A small trust in which each person lacks training for a different reason, and its console on real services."""

import asyncio
import threading
from collections.abc import Coroutine, Iterator
from concurrent.futures import Future
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import date
from pathlib import Path
from typing import Any

import uvicorn

from esrbridge.console import create_console_app
from esrbridge.embedded import Bridge
from esrbridge.local.processes import free_ports
from esrbridge.local_client import create_local_client
from sandbox.lms.site import SandboxLms
from services.console.web.access.demo import DemoAccounts
from shared.contracts.completions import outbound
from shared.contracts.staff import people
from shared.contracts.training import mappings
from shared.lms.settings import IN_PROCESS
from tests.e2e import feed, story
from tests.e2e.story import FIRE, RESUSCITATION
from tests.e2e.trusts import open_folder
from tests.support.trust_settings import format_settings
from tests.support.waiting import TIMEOUT_SECONDS, wait_for_port

VPD, PASSWORD = "991", "a password"
MEDICINE, WARD, THEATRES = "10", "11", "20"
LEVEL_1 = "NHS|CSTF|Resuscitation - Level 1 - 1 Year|"
CONFLICT = "NHS|CSTF|NHS Conflict Resolution (England) - 3 Years|"
GASES = "991|LOCAL|Medical Gases - 2 Years|"
COMPETENCES = {FIRE: "301", RESUSCITATION: "302", LEVEL_1: "303", CONFLICT: "304", GASES: "305"}
MAPPED = {"FIRE": FIRE, "BLS": RESUSCITATION, "ABSENT": CONFLICT}
"""The LMS does not have the last one."""

NAMES = {
    1: ("Siân", "O'Brien-Testley"), 2: ("Fay", "Failedrow"), 3: ("Eli", "Expiredby"), 4: ("Nat", "Notaccepted"),
    5: ("Rem", "Removedson"), 6: ("Una", "Unmappedfield"), 7: ("Sam", "Sentwell"), 8: ("Dee", "Doubleton"),
    9: ("Dee", "Doubleton"), 10: ("Lee", "Leftwich"), 11: ("Pat", "Parkedale"), 12: ("Mo", "Mergeford"),
    13: ("Mo", "Mergeford"), 14: ("Red", "Redated"), 15: ("Fred", "Futureson"), 16: ("Eve", "Startley"),
    17: ("Hal", "Twoposts"),
}  # fmt: skip
LEAVER = {"system_person_type": "EX_EMP", "actual_termination_date": "2025-12-31"}
ON_LEAVE = {"user_assignment_status": "Career Break", "system_assignment_status": "SUSP_ASSIGN"}
COLUMNS = {
    1: {"previous_last_name": "Maidenly", "preferred_name": "Shan"},
    4: {"hire_date": "2026-01-05"},
    9: LEAVER | {"ni_number": ""},
    10: LEAVER,
    13: LEAVER | {"ni_number": ""},
    15: {"effective_start": "2026-04-13", "hire_date": "2026-04-13"},
    16: {"hire_date": "2026-04-07"},
}


def achievement(person: int, number: int, name: str, start: str, end: str) -> tuple[str, dict[str, str]]:
    return "CMA", {
        "person_id": str(person), "competency_element_id": f"{person}0{number}", "competency_type": "PERSONAL",
        "competency_status": "ACHIEVED", "competency_name": name, "competence_id": COMPETENCES.get(name, "399"),
        "date_from": start, "date_to": end,
    }  # fmt: skip


def list_records() -> list[tuple[str, dict[str, str]]]:
    organisations = ((MEDICINE, "Medicine", ""), (WARD, "Ward 7", MEDICINE), (THEATRES, "Theatres", ""))
    records = [
        ("ORA", {"organisation_id": key, "organisation_name": name, "effective_from": "2000-01-01"}
         | {"parent_organisation_id": parent})
        for key, name, parent in organisations
    ]  # fmt: skip
    records += [
        ("CDA", {"competence_id": key, "competence_name": name, "date_from": "2000-01-01"})
        for name, key in COMPETENCES.items()
    ]
    for key, (first, last) in NAMES.items():
        details = {"first_name": first, "last_name": last, "office_email": f"person{key}@trust.example"}
        records.append(feed.person(key, **details | COLUMNS.get(key, {})))
        post = {"position_name": "4400001|Staff Nurse|001|", "supervisor_person_id": "2"}
        post |= {"primary_assignment": "N"} if key == 17 else {}
        records.append(feed.assignment(key, organisation_id=THEATRES if key == 3 else WARD, **post))
    return [
        *records,
        feed.assignment(17, assignment_id="2", position_name="4400002|Tutor|001|", **ON_LEAVE),
        achievement(16, 1, RESUSCITATION, "2025-12-01", "2026-03-25"),
        achievement(17, 1, FIRE, "2025-06-01", "2027-06-01"),
        achievement(17, 2, GASES, "2024-04-01", "2026-04-01"),
        *(achievement(key, 1, FIRE, "2025-06-01", "2027-06-01") for key in (1, 5, 9, 10, 13, 99)),
        achievement(1, 2, LEVEL_1, "2025-09-01", "2026-09-01"),
        achievement(1, 3, GASES, "2025-09-01", "2027-09-01"),
        achievement(1, 4, CONFLICT, "2025-09-01", "2028-09-01"),
        achievement(2, 1, FIRE, "2001-02-03", "2027-06-01"),
        achievement(3, 1, FIRE, "2023-06-01", "2025-06-01"),
        achievement(4, 1, FIRE, "2024-09-01", "2026-09-01"),
        achievement(11, 1, "NHS|CSTF|Fire Safety - 1 Year|", "2025-09-01", "2026-09-01"),
        achievement(14, 1, FIRE, "2025-07-01", "2027-07-01"),
    ]


async def run_story(bridge: Bridge, folder: Path) -> None:
    client, reason = create_local_client(bridge), {"who": "a test", "why": "a test"}

    async def deliver(name: str, content: bytes) -> None:
        story.put(folder, VPD, name, content)
        await bridge.until_idle()

    first, second = date(2026, 3, 2), date(2026, 3, 3)
    full = feed.feed(VPD, first, 1, list_records(), full=True).replace(b"20010203", b"20250231")
    await deliver(feed.name(VPD, first, 1, full=True), full)
    rows = [{"competence": name, "certification": key} for key, name in MAPPED.items()]
    content = {"mappings": rows, "accept": [{"max_age_months": 12}]}
    await client.call(mappings.SAVE_DRAFT.at(VPD), content=content, **reason)
    await client.call(mappings.APPLY_DRAFT.at(VPD), **reason)
    await client.call(people.DECIDE_DUPLICATE.at(VPD, "12", "13"), decision="same", **reason)
    changes = [("CMD", {"competency_element_id": "501"}), achievement(14, 1, FIRE, "2025-05-01", "2027-05-01")]
    await deliver(feed.name(VPD, second, 2), feed.feed(VPD, second, 2, changes))
    completions = (
        "reference,user_idnumber,certification_idnumber,completed_at,expires_on\r\n"
        "C1,991-6,FIRE-NEW,2026-03-02T10:00:00+00:00,2028-03-02\r\n"
        "C2,991-7,FIRE,2026-03-02T10:00:00+00:00,2028-03-02\r\n"
    )
    await deliver(story.COMPLETED, completions.encode())
    await client.call(outbound.WRITE_COMPLETION_FILE.at(VPD), **reason)
    await bridge.until_idle()


def write_config(folder: Path) -> None:
    rules = [{"subject": "fire_safety"}, {"subject": "resuscitation", "level": "2"}, {"subject": "conflict_resolution"}]
    rules.append({"subject": "evacuation", "positions": ["Tutor"]})
    subjects = [{"key": "evacuation", "levels": [{"all_of": [FIRE, GASES]}]}]
    trust = story.trust(VPD, {"driver": "sandbox", "url": f"{IN_PROCESS}lms.sqlite"})
    trust |= {"mappings": [], "compliance": {"rules": rules, "subjects": subjects}}
    grant = {"group": "medicine", "trust": VPD, "roles": ["manager"], "organisations": [MEDICINE]}
    lms = SandboxLms(folder / "lms.sqlite", VPD)
    for key in ("FIRE", "BLS"):
        lms.add_certification(key, MAPPED[key])
    path = folder / "bridge.yaml"
    path.write_text(format_settings({"trusts": [trust], "console": {"grants": [grant]}}))


async def load_help_desk_trust(folder: Path) -> None:
    write_config(folder)
    async with open_folder(folder) as bridge:
        await run_story(bridge, folder)


@dataclass(frozen=True, slots=True)
class ServedTrust:
    """The console's URL, and a bridge that works only when it is told to."""

    url: str
    bridge: Bridge
    loop: asyncio.AbstractEventLoop

    def run(self, coroutine: Coroutine[Any, Any, Any]) -> Any:
        return asyncio.run_coroutine_threadsafe(coroutine, self.loop).result(TIMEOUT_SECONDS)


@contextmanager
def serve_help_desk_trust(folder: Path) -> Iterator[ServedTrust]:
    """Serve a loaded folder's console with the demo's accounts from a thread."""
    [port] = free_ports(1)
    started: Future[tuple[uvicorn.Server, ServedTrust]] = Future()

    async def serve() -> None:
        try:
            async with open_folder(folder) as bridge:
                pages = create_console_app(bridge, bridge.clock, DemoAccounts(bridge.config, PASSWORD))
                server = uvicorn.Server(uvicorn.Config(pages, "127.0.0.1", port, log_config=None, lifespan="off"))
                started.set_result(
                    (server, ServedTrust(f"http://127.0.0.1:{port}", bridge, asyncio.get_running_loop()))
                )
                await server.serve()
        except Exception as error:  # noqa: BLE001 - raised in the thread that waits
            started.set_exception(error)

    thread = threading.Thread(target=asyncio.run, args=[serve()], daemon=True)
    thread.start()
    server, served = started.result(4 * TIMEOUT_SECONDS)
    try:
        wait_for_port(port)
        yield served
    finally:
        server.should_exit = True
        thread.join(TIMEOUT_SECONDS)
