"""``python -m bench.moodle_page``: time a course's page for 50 learners at once, with and without the plugin's notice.

It needs a real Moodle site on PostgreSQL (docs/development/tests.md). Everyone's training is due and their courses have
been reset, which is when the notice says most. Before the set-up has run, the plugin shows nothing, so that is the
site without it.
"""

import argparse
import re
import statistics
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from datetime import datetime, timedelta
from pathlib import Path
from typing import Final

import httpx2

from shared.common.clock import LONDON
from tests.acceptance.moodle.real_site import RealSite, SiteClock, open_real_site

LEARNERS: Final = 50
PASSWORD: Final = "Invented-pass-1"
PAGE: Final = "/course/view.php?idnumber=COURSE0"
DAYS_UNTIL_DUE: Final = 320

_OTHER_SESSIONS: Final = "SELECT 1 FROM pg_stat_activity WHERE datname = current_database() AND pid <> pg_backend_pid()"
_STATEMENTS: Final = "SELECT xact_commit AS count FROM pg_stat_database WHERE datname = current_database()"


@dataclass(frozen=True)
class Round:
    """One page for each learner."""

    seconds: float
    queries_per_page: float


def prepare_site(site: RealSite, clock: SiteClock, courses: int) -> list[str]:
    """Train the learners, let their courses fall due, and return their user names."""
    keys = [f"LEARNER{number}" for number in range(LEARNERS)]
    for key in keys:
        site.add_account(key)
    for number in range(courses):
        site.add_course_with(f"COURSE{number}", ["page"] if number else ["page", "quiz", "workbook"])
        site.set_period(f"COURSE{number}", 12, renewal_days=60)
    site.act("train_everywhere", keys=keys)
    site.run_moodle_cron()
    site.run_cron()
    clock.set(clock.now() + timedelta(days=DAYS_UNTIL_DUE))
    site.run_cron()
    site.approve_resets()
    site.run_cron()
    return [site.act("allow_sign_in", user=key, password=PASSWORD) for key in keys]


def sign_in(url: str, username: str) -> httpx2.Client:
    """Return a client with a session."""
    client = httpx2.Client(base_url=url, timeout=300, trust_env=False, follow_redirects=True)
    (token,) = set(re.findall(r'name="logintoken" value="(\w+)"', client.get("/login/index.php").text))
    client.post("/login/index.php", data={"username": username, "password": PASSWORD, "logintoken": token})
    return client


def count_statements(site: RealSite) -> int:
    """Return the statements so far. PostgreSQL adds a session's when it ends."""
    while site.select(_OTHER_SESSIONS):
        time.sleep(0.1)
    return int(site.select(_STATEMENTS)[0]["count"])


def load_pages(site: RealSite, clients: list[httpx2.Client], *, has_notice: bool) -> Round:
    """Have everyone open the page at the same time."""
    site.act("show_plugin", shows=has_notice)
    clients[0].get(PAGE)  # fills the cache of the changed setting
    statements = count_statements(site)
    started = time.perf_counter()
    with ThreadPoolExecutor(len(clients)) as threads:
        pages = list(threads.map(lambda client: client.get(PAGE).text, clients))
    seconds = time.perf_counter() - started
    if not all("workbook" in page and ("Still to do" in page) == has_notice for page in pages):
        raise RuntimeError("A learner did not get the expected page.")
    return Round(seconds, (count_statements(site) - statements) / len(clients))


def main() -> None:
    """Print the medians of alternating rounds."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--courses", type=int, default=28)
    parser.add_argument("--rounds", type=int, default=7)
    options = parser.parse_args()
    # The pages are loaded at the real time, or PHP would take the files of the sessions for old ones.
    now = datetime.now(LONDON) - timedelta(days=DAYS_UNTIL_DUE)
    clock = SiteClock(now)
    clock.set(now)
    with tempfile.TemporaryDirectory() as folder, open_real_site(Path(folder)) as site:
        clients = [sign_in(site.lms_settings["url"], name) for name in prepare_site(site, clock, options.courses)]
        load_pages(site, clients, has_notice=True)  # a session's first page fills its caches
        rounds: dict[bool, list[Round]] = {True: [], False: []}
        for has_notice in [True, False] * options.rounds:
            rounds[has_notice].append(load_pages(site, clients, has_notice=has_notice))
    seconds = {key: statistics.median(each.seconds for each in values) for key, values in rounds.items()}
    queries = {key: statistics.median(each.queries_per_page for each in values) for key, values in rounds.items()}
    print(f"{LEARNERS} learners with {options.courses} courses each")
    print(f"seconds: {seconds[True]:.2f} with the notice, {seconds[False]:.2f} without")
    print(f"ratio: {seconds[True] / seconds[False]:.2f}")
    print(f"queries per page: {queries[True]:.1f} with the notice, {queries[False]:.1f} without")


if __name__ == "__main__":
    main()
