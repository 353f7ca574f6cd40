"""A stack that starts with a released version's processes, and the traffic that it carries across an upgrade."""

import asyncio
import secrets
import subprocess
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from datetime import date, timedelta
from functools import partial
from pathlib import Path

import yaml

from esrbridge.local.processes import free_ports
from sandbox import database
from sandbox.esr.format import LAYOUTS
from shared.db.releases import SERVICES
from tests.e2e import feed, story
from tests.e2e.stack import ROOT, TOKEN, Stack, find_python
from tests.support.databases import tune_for_tests
from tools.servers import LocalRabbitMQ, postgres

STAFF = range(1001, 1201)
LEAVERS = 30
"""So many leave in the first changes file that their suspensions, and all later ones, are held."""
PEOPLE_PER_ROUND = 10
FIRST_DAY = date(2026, 2, 1)
COMPETENCES = {"3100001": story.FIRE, "3100003": story.RESUSCITATION}

COMPARED_COLUMNS = ("person_id", "competence_id", "date_from", "date_to", "change_reason")
LOGGED_TABLES = {"account": "lastname || ' ' || new.suspended", "held": "certification || ' ' || new.completed_on"}


class ReleasedStack(Stack):
    def _environment(self, name: str) -> dict[str, str]:
        return super()._environment(name) | {"ESRBRIDGE_SCAN_SECONDS": "0.5", "PYTHONDONTWRITEBYTECODE": ""}

    async def terminate(self, *names: str) -> None:
        """Stop processes as Docker and Kubernetes do."""
        for name in names:
            self.processes[name].terminate()
        for name in names:
            await asyncio.to_thread(self.processes[name].wait)

    async def wait_until_ready(self, *names: str) -> None:
        async def is_ready(name: str) -> bool:
            assert [key for key, process in self.processes.items() if process.poll() is not None] == [], self.logs()
            return await self.request_json(name, "/health/live") is not None

        for name in names:
            await self.wait_until(f"{name} is ready", partial(is_ready, name))

    def migrate(self, code: Path) -> None:
        environment = self._environment("migrate") | {"ESRBRIDGE_ADMIN_DATABASE_URL": self.database}
        environment |= {f"ESRBRIDGE_{service.upper()}_PASSWORD": value for service, value in self.passwords.items()}
        words = ["admin", "migrate"] if code == ROOT else ["migrate"]
        command = [find_python(code), "-c", "from esrbridge.cli import app; app()", *words]
        subprocess.run(command, env=environment, cwd=code, check=True)

    def write_settings(self, vpds: list[str]) -> None:
        def build_trust(vpd: str) -> dict:
            lms = {"driver": "sandbox", "url": self.get_url(f"lms-{vpd}"), "token_file": "lms-token"}
            return story.trust(vpd, lms)

        peers = {name: self.get_url(name) for name in SERVICES if name != "console"}
        settings = {"trusts": [*map(build_trust, vpds)], "console": {"services": peers}}
        (self.folder / "new.yaml").write_text(yaml.safe_dump(settings))
        (self.folder / "new.yaml").replace(self.folder / "bridge.yaml")

    def get_url(self, name: str) -> str:
        return f"http://127.0.0.1:{self.ports[name]}"


@contextmanager
def running_release(
    code: Path, folder: Path, cluster: Path, broker_url: str, vpds: list[str]
) -> Iterator[ReleasedStack]:
    """Install the release in ``code`` on a new database, with an LMS per trust that logs every write."""
    names = [*SERVICES, *(f"lms-{vpd}" for vpd in vpds)]
    passwords = {service: secrets.token_urlsafe(18) for service in SERVICES}
    (folder / "lms-token").write_text(TOKEN)
    for vpd in vpds:
        story.prepare_lms(folder / f"lms-{vpd}.sqlite", vpd)
        with database.transaction(folder / f"lms-{vpd}.sqlite") as lms:
            lms.execute("create table written (idnumber text, what text)")
            for table, what in LOGGED_TABLES.items():
                for change in ("insert", "update"):
                    lms.execute(
                        f"create trigger {table}_{change} after {change} on {table} begin "
                        f"insert into written values (new.idnumber, new.{what}); end"
                    )
    with postgres(cluster, prefer_wheel=True) as server:
        tune_for_tests(server.url)
        ports = dict(zip(names, free_ports(len(names)), strict=True))
        stack = ReleasedStack(folder, server.url, passwords, ports, LocalRabbitMQ(broker_url, "given"), cluster)
        stack.is_forking = (code / "shared" / "db" / "releases.py").exists()  # a launcher reads the services there
        stack.code = dict.fromkeys(SERVICES, code)
        stack.write_settings(vpds)
        stack.migrate(code)
        try:
            for name in reversed(names):
                stack.start(name)
            yield stack
        finally:
            stack.stop()


@dataclass
class Traffic:
    """A trust's files in both directions. Each round concerns other people, so batching cannot change the writes."""

    stack: Stack
    vpd: str
    rounds: int = 0
    answered: int = 0
    names: list[str] = field(default_factory=list)

    def send_full_file(self) -> None:
        competences = [
            ("CDA", {"competence_id": key, "competence_name": name, "date_from": "2020-01-01"})
            for key, name in COMPETENCES.items()
        ]
        self._send_feed(0, [*competences, *feed.staff(STAFF)])

    def send_round(self) -> None:
        """Send a new name, training, leavers and a faulty line from ESR, completions, and ESR's confirmations."""
        self.rounds += 1
        leaver, *people = self._list_people(self.rounds)
        leavers = [leaver, *(STAFF[:LEAVERS] if self.rounds == 1 else ())]
        ended = {"system_person_type": "EX_EMP", "actual_termination_date": "2026-01-30"}
        records = [feed.person(person, **ended) for person in leavers]
        # More new names would add up to a surge.
        records.append(feed.person(people[0], last_name=f"Renamed {self.rounds}"))
        records += [self._build_achievement(person) for person in people]
        kind, achievement = self._build_achievement(leaver)
        records.append((kind, achievement | {"date_from": "2025-12-31"}))
        self._send_feed(self.rounds, records)
        rows = [
            f"C{person},{self.vpd}-{person},BLS,2026-02-20T10:00:00+00:00,2027-02-20,BLS-1,e-Learning"
            for person in people
        ]
        header = "reference,user_idnumber,certification_idnumber,completed_at,expires_on,course_idnumber,method"
        self._send(f"completions_{self.vpd}_20260303_{self.rounds:08}.csv", "\r\n".join([header, *rows, ""]).encode())
        self.confirm_completions()

    def confirm_completions(self) -> None:
        for path in self._list_completion_files()[self.answered :]:
            self.answered += 1
            sent = _read_completions(path)
            lines = [f"CFH~{path.name}~SUCCESS~{len(sent)}~{len(sent)}~0~0~~~"]
            lines += [
                f"CFD~{line}~TCA~{record['lms_reference']}~SUCCESS~~~~{record['person_id']}~12{record['person_id']}~"
                for line, record in enumerate(sent, 1)
            ]
            name = f"CS_{self.vpd}_CST_CMC_20260303_{self.answered:08}.DAT"
            header = f"HDR~{name}~20260303 061200~{self.vpd}~20260302 060000~20260303 060000~01"
            self._send(name, "\r\n".join([header, *lines, f"TRL~{len(lines)}", ""]).encode())

    async def has_arrived(self) -> bool:
        """Whether everything that was sent has reached the LMS or ESR. The completion file is asked for early."""
        await self.stack.request_json("outbound", f"/v1/trusts/{self.vpd}/completion-files", "POST")
        outcome, people = self.read_outcome(), self.rounds * (PEOPLE_PER_ROUND - 1)
        renamed = sum("Renamed" in str(account) for account in outcome["accounts"])
        arrived = (len(outcome["accounts"]), renamed, len(outcome["training"]), len(outcome["received by ESR"]))
        return arrived == (len(STAFF), self.rounds, people, people)

    async def are_files_complete(self) -> bool:
        files = await self.stack.request_json("ingest", f"/v1/trusts/{self.vpd}/files") or []
        return {file["name"] for file in files if file["status"] == "complete"} >= set(self.names)

    async def has_open_files(self) -> bool:
        files = await self.stack.request_json("ingest", f"/v1/trusts/{self.vpd}/files") or []
        return any(file["status"] == "split" for file in files)

    def read_outcome(self) -> dict:
        """Return what the LMS holds, every write to it, and what ESR has received, without the trust's number."""
        queries = {
            "accounts": "select substr(idnumber, 5), firstname, lastname, account_type, suspended from account",
            "training": "select substr(idnumber, 5), certification, completed_on, expires_on from held",
            "evidence": "select substr(idnumber, 5), name, completed_on from evidence",
            "writes": "select substr(idnumber, 5), what from written",
        }
        with database.transaction(self.stack.folder / f"lms-{self.vpd}.sqlite") as lms:
            outcome = {name: Counter(map(tuple, lms.execute(query))) for name, query in queries.items()}
        records = (record for path in self._list_completion_files() for record in _read_completions(path))
        received = Counter(tuple(record[name] for name in COMPARED_COLUMNS) for record in records)
        return outcome | {"received by ESR": received}

    @property
    def leavers(self) -> int:
        return LEAVERS + self.rounds

    def _list_people(self, number: int) -> range:
        return STAFF[LEAVERS:][(number - 1) * PEOPLE_PER_ROUND : number * PEOPLE_PER_ROUND]

    def _list_completion_files(self) -> list[Path]:
        return sorted((self.stack.folder / self.vpd / "to-esr").glob("*_CMP_*.DAT"))

    def _build_achievement(self, person: int) -> tuple[str, dict[str, str]]:
        return "CMA", {
            "competency_element_id": f"77{person}",
            "person_id": str(person),
            "competency_type": "PERSONAL",
            "competency_status": "ACHIEVED",
            "competency_name": story.FIRE,
            "competence_id": "3100001",
            "vpd_code": self.vpd,
            "date_from": "2026-01-15",
            "date_to": "2028-01-15",
            "last_update": "2026-03-01",
        }

    def _send_feed(self, number: int, records: list) -> None:
        day, full = FIRST_DAY + timedelta(days=number), not number
        content = feed.feed(self.vpd, day, number + 1, records, full=full)
        faulty = content.replace(b"~20251231~", b"~20251345~")  # the writer refuses an impossible date
        self._send(feed.name(self.vpd, day, number + 1, full=full), faulty)

    def _send(self, name: str, content: bytes) -> None:
        self.names.append(story.put(self.stack.folder, self.vpd, name, content).name)


def _read_completions(path: Path) -> list[dict[str, str]]:
    records = [line.split("~") for line in path.read_text("iso-8859-1").splitlines()[1:-1]]
    assert {record[0] for record in records} <= {"TCA"}, "a completion was withdrawn"
    return [dict(zip(LAYOUTS["TCA"], record[1:], strict=True)) for record in records]
