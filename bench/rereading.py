"""``python -m bench.rereading``: what reading archived files again costs, beside loading them.

Full files of the guide's example go through the services on RabbitMQ twice. With the right profile they are loaded, and
then read again, which finds nothing. With a profile that misreads every person and every training record they are
loaded, read again once it is corrected, and the correction is applied. Each phase ends when ``outbound`` has it all.
"""

import argparse
import tempfile
import time
from collections import Counter
from collections.abc import Callable, Container, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from pathlib import Path
from typing import Any, Final

import httpx2
import yaml

from bench.dialects import BUILT_IN, EXAMPLE
from bench.national import files
from bench.national.servers.deployment import OPERATOR_TOKEN, UNREACHABLE_LMS, Deployment, deploy_bridge, start_servers
from bench.national.servers.monitoring import read_peak_mib, wait_until
from bench.national.stages.whole import TIMEOUT_SECONDS, VPD
from shared.esr import load_profile, read_records, write_records

MAX_RATIO: Final = 1.5
MAX_MIB: Final = 200
REASON: Final = {"who": "bench", "why": "a benchmark"}

_IS_APPLIED: Final = """
SELECT count(*) FILTER (WHERE status = 'complete') = $1 AND max(number) = (SELECT max(upto) FROM outbound.gates) AS yes
FROM ingest.files
"""


@dataclass(frozen=True, slots=True)
class Feed:
    """Full files of one trust, oldest first."""

    paths: Sequence[Path]
    records: int


def convert_fields(fields: Mapping[str, str], columns: Container[str]) -> dict[str, str]:
    """Return the fields that the example has. Training IDs are reversed, as ESR does not number them by person."""
    kept = {name: value for name, value in fields.items() if name in columns}
    if "competency_element_id" in kept:
        kept["competency_element_id"] = "1" + kept["competency_element_id"][::-1]
    return kept


def write_feed(folder: Path, records: int, count: int) -> Feed:
    """Write full files in the example's layout. Each later one repeats all but one person in a hundred."""
    example, built_in = load_profile(EXAMPLE), load_profile(BUILT_IN)
    columns = {code: example.records[code].kept_columns for code in example.kinds["GOF"].records}
    paths, written = [], 0
    for number in range(1, count + 1):
        original = files.write_full(folder, VPD, files.count_people_for(records), number)
        lines = (
            (record.code, convert_fields(record.fields, columns[record.code]))
            for record in read_records(original.path, built_in)
            if record.code in columns
        )
        at = datetime.fromisoformat(files.NOW) - timedelta(minutes=count - number)
        paths.append(folder / example.file_name(VPD, "GOF", at, number))
        with paths[-1].open("wb") as target:
            written = write_records(
                target, example, "GOF", vpd=VPD, date=at, seq=number, created=at, previous_run=None, current_run=at,
                records=lines,
            )  # fmt: skip
    return Feed(paths, written)


def write_profile(path: Path, *, is_wrong: bool) -> None:
    """Write the example profile, or one that exchanges everyone's names and gives all training one day."""
    profile = yaml.safe_load(Path(EXAMPLE).read_text(encoding="utf-8"))
    if is_wrong:
        names = {"first_name": "last_name", "last_name": "first_name"}
        profile["meaning"]["PRA"] = {"record": "person", "facts": names}
        profile["meaning"]["CMA"] = {"record": "competency_element", "facts": {"date_from": {"constant": "2025-06-01"}}}
        profile["records"]["CMA"][5] = "achieved D I"
    path.write_text(yaml.safe_dump(profile, sort_keys=False), encoding="utf-8")


def call_ingest(bridge: Deployment, method: str, path: str, **fields: str) -> Any:  # noqa: ANN401 - JSON
    """Call a route of the trust, through the console."""
    url = f"http://127.0.0.1:{bridge.ports['console']}/v1/trusts/{VPD}/{path}"
    body = REASON | fields if method == "POST" else None
    headers = {"Authorization": f"Bearer {OPERATOR_TOKEN}"}
    response = httpx2.request(method, url, json=body, headers=headers, timeout=60)
    return response.raise_for_status().json()


def time_phase(start: Callable[[], object], is_done: Callable[[], object]) -> float:
    """Return the seconds from starting something until it is done."""
    started = time.perf_counter()
    start()
    return wait_until("a phase", TIMEOUT_SECONDS, is_done, 0.25) - started


def is_applied(bridge: Deployment, count: int) -> bool:
    """Return whether ``outbound`` has everything from this many files."""
    return bool(bridge.query(_IS_APPLIED, count)[0]["yes"])


def load(bridge: Deployment, feed: Feed) -> float:
    """Deliver the files, and return how long they took."""
    inbox = bridge.folder / VPD / "from-esr"
    inbox.mkdir(parents=True, exist_ok=True)
    return time_phase(
        lambda: [(inbox / path.name).hardlink_to(path) for path in feed.paths],
        lambda: is_applied(bridge, len(feed.paths)),
    )


def read_peaks(bridge: Deployment) -> Counter[str]:
    """Return the most memory that each service has used, in MiB."""
    return Counter({name: read_peak_mib(process.pid) for name, process in bridge.processes.items()})


def main() -> None:
    """Print both ratios. The exit code is 1 if a goal is missed."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--records", type=int, default=200_000)
    parser.add_argument("--files", type=int, default=3)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder, start_servers(Path(folder)) as servers:
        feed = write_feed(Path(folder) / "written", options.records, options.files)
        profile = Path(folder) / "esr.yaml"
        write_profile(profile, is_wrong=False)
        with deploy_bridge(servers, {VPD: UNREACHABLE_LMS}, {"profile": str(profile)}) as bridge:
            bridge.start()
            loading = load(bridge, feed)
            checking = time_phase(
                lambda: call_ingest(bridge, "POST", "rereading"),
                lambda: not call_ingest(bridge, "GET", "rereading")["is_pending"],
            )
            if findings := call_ingest(bridge, "GET", "rereading")["findings"]:
                raise SystemExit(f"the same profile read the files differently: {findings}")
            peaks = read_peaks(bridge)
        write_profile(profile, is_wrong=True)
        with deploy_bridge(servers, {VPD: UNREACHABLE_LMS}, {"profile": str(profile)}) as bridge:
            bridge.start()
            load(bridge, feed)
            write_profile(profile, is_wrong=False)
            wait_until(
                "the new profile", TIMEOUT_SECONDS, lambda: call_ingest(bridge, "GET", "rereading")["is_pending"]
            )
            previewing = time_phase(lambda: None, lambda: call_ingest(bridge, "GET", "rereading")["correction"])
            checksum = call_ingest(bridge, "GET", "approvals/file-correction-1")["checksum"]
            applying = time_phase(
                lambda: call_ingest(bridge, "POST", "approvals/file-correction-1/approve", checksum=checksum),
                lambda: is_applied(bridge, len(feed.paths) + 1),
            )
            corrected = call_ingest(bridge, "GET", "files/correction-1")[0]["accounted"]["applied"]
            peaks |= read_peaks(bridge)
    ratio = (previewing + applying) / loading
    print(f"loading {options.files} files of {feed.records:,} records: {loading:.0f} s")
    print(f"reading them again, with nothing to correct: {checking / loading:.2f} of that")
    print(f"correcting {corrected:,} records: {ratio:.2f} of that, {previewing / loading:.2f} for the preview")
    print("most memory, in MiB: " + ", ".join(f"{name} {mib}" for name, mib in peaks.most_common()))
    raise SystemExit(0 if ratio <= MAX_RATIO and max(peaks.values()) <= MAX_MIB else 1)


if __name__ == "__main__":
    main()
