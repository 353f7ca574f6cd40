"""The conformance harness of driver ``files``, simulating the process that loads its files into an LMS."""

import csv
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager
from dataclasses import replace
from pathlib import Path

from shared.common.clock import FixedClock
from shared.lms.products.files.writer import FilesDriver
from shared.lms.writer_port import Candidate, JobAssignment
from tests.unit.shared.lms.conformance.rigs import NOW, VPD, LearningSite, Rig


def consume(folder: Path) -> Iterator[tuple[str, dict[str, str]]]:
    """Yield the operation and content of each row in the folder's files, and delete the files."""
    for path in sorted(folder.glob("*.csv")):
        for row in csv.DictReader(path.read_text("utf-8").splitlines()):
            yield path.name.partition(f"_{VPD}_")[0], row
        path.unlink()


@asynccontextmanager
async def open_account_rig(driver: str, folder: Path) -> AsyncIterator[Rig]:
    accounts: dict[str, Candidate] = {}
    jobs: dict[str, JobAssignment] = {}
    job_rows: dict[str, dict[str, str]] = {}

    async def load_files() -> None:
        for operation, row in consume(folder):
            key = row.get("idnumber", "")
            if operation == "clear_value":
                del accounts[row["user_idnumber"]].fields[row["column"].removeprefix("profile_")]
            elif operation in ("ensure_account", "update_account"):
                fields = dict(accounts[key].fields) if key in accounts else {}
                fields |= {name.removeprefix("profile_"): value for name, value in row.items() if value}
                del fields["lastname"]
                names = row["username"], row["firstname"], row["lastname"]
                accounts[key] = Candidate(key, key, *names, row["email"], fields=fields)
            elif operation in ("suspend", "reactivate"):
                accounts[key] = replace(accounts[key], suspended=operation == "suspend")
            elif operation == "put_job_assignment":
                job_rows.setdefault(key, row).update({name: value for name, value in row.items() if value})
                jobs[key] = JobAssignment(*job_rows[key].values())
            elif operation == "remove_job_assignment":
                jobs.pop(key, None)

    writer = FilesDriver(folder, VPD, FixedClock(NOW))
    yield Rig(
        accounts=writer,
        jobs=writer,
        settle=load_files,
        seen=accounts.get,
        seen_jobs=lambda idnumber: [job for job in jobs.values() if job.account == idnumber],
        number_of_accounts=lambda: len(accounts),
        outage=None,
        lose_next_reply=None,
        answers_at_once=False,
    )


def create_learning_site(name: str, folder: Path, clock: FixedClock) -> LearningSite:
    days: set[str] = set()

    def list_completion_days() -> list[str]:
        for operation, row in consume(folder / "to-lms"):
            (days.add if operation == "record_completion" else days.discard)(row["completed_on"])
        return sorted(days)

    return LearningSite({"driver": name}, None, list_completion_days)
