"""Select the figures of a run that belong in the manual."""

from collections.abc import Iterator, Mapping
from typing import Any, Final

from bench.national.goals import SERVERS

NATIONAL_RECORDS: Final = 25_000_000
"""About as many records as the whole NHS has."""

_PEER_NAMES: Final = {"faststream": "FastStream", "celery": "Celery"}


def summarise(results: Mapping[str, Any]) -> Iterator[tuple[str, str]]:
    """Yield a label and a value for each headline figure whose stage was run."""
    if run := results.get("alone"):
        rate = run["per second"]
        yield f"A full file of {run['records']:,} records, without an LMS", f"{rate:,.0f} records a second"
        for name, peer in results.get("peers", {}).items():
            yield (
                f"The same job with {_PEER_NAMES.get(name, name)}",
                f"{peer['per second']:,.0f} a second; the bridge is {rate / peer['per second']:.1f} times as fast",
            )
        yield (
            f"{NATIONAL_RECORDS:,} records, extrapolated from that file, without an LMS",
            f"{NATIONAL_RECORDS / rate / 3600:.1f} hours",
        )
    if latency := results.get("latency"):
        beside = f"beside a full file of {latency['full file']:,}"
        for key, when in (("quiet", "on an idle bridge"), ("beside", beside)):
            median, slowest = (latency[key][f"{name} ms from file"] / 1000 for name in ("p50", "p99"))
            yield (
                f"A changes file of {latency['records']} records, {when}",
                f"median {median:.1f} s, 99th percentile {slowest:.1f} s",
            )
    if dead := results.get("dead letters"):
        yield f"Replaying {dead['letters']:,} failed records", f"{dead['replay per second']:,.0f} a second"
    if results.get("whole"):
        largest = max(results["whole"], key=lambda run: run["records"])
        peak = max(mib for name, mib in largest["peak MiB"].items() if name not in SERVERS)
        yield f"Memory of the largest service, with {largest['records']:,} records", f"{peak:.0f} MiB"
