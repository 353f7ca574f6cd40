"""Sample the CPU and memory of processes and their children from /proc in a background thread."""

import os
import threading
import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

SAMPLE_SECONDS: Final = 0.5
_TICK: Final = os.sysconf("SC_CLK_TCK")
_PAGE: Final = os.sysconf("SC_PAGE_SIZE")


@dataclass
class ResourceUsage:
    """Each process's resident memory in MiB over time, and the CPU seconds it used while monitored.

    Children count towards their parent, as PostgreSQL runs many processes. Shared memory would be counted several
    times, so only the CPU figure is meaningful for servers.
    """

    pids: Mapping[str, int]
    memory: dict[str, list[float]] = field(default_factory=dict)
    cpu: dict[str, float] = field(default_factory=dict)

    def peaks(self) -> dict[str, float]:
        return {name: round(max(samples), 1) for name, samples in self.memory.items() if samples}

    def growth(self) -> dict[str, float]:
        """Return each process's growth in MiB from the second quarter of the run to the last; 0 is flat."""
        growth_mib = {}
        for name, samples in self.memory.items():
            quarter = len(samples) // 4
            if quarter:
                growth_mib[name] = round(_mean(samples[3 * quarter :]) - _mean(samples[quarter : 2 * quarter]), 1)
        return growth_mib


@contextmanager
def monitor_processes(pids: Mapping[str, int]) -> Iterator[ResourceUsage]:
    """Monitor the processes during the block."""
    usage, stopped = ResourceUsage(dict(pids)), threading.Event()
    before = {name: _read_tree_cpu_seconds(pid) for name, pid in pids.items()}

    def sample() -> None:
        while not stopped.wait(SAMPLE_SECONDS):
            for name, pid in usage.pids.items():
                if size := _read_resident_mib(pid):
                    usage.memory.setdefault(name, []).append(size)
                if used := _read_tree_cpu_seconds(pid):
                    usage.cpu[name] = round(max(used - before[name], usage.cpu.get(name, 0.0)), 2)

    thread = threading.Thread(target=sample, daemon=True)
    thread.start()
    try:
        yield usage
    finally:
        stopped.set()
        thread.join()


def read_peak_mib(pid: int) -> int:
    """Return the most resident memory that a process has ever had, which sampling could miss."""
    status = Path(f"/proc/{pid}/status").read_text()
    return round(int(status.partition("VmHWM:")[2].split()[0]) / 1024)


def _mean(samples: list[float]) -> float:
    return sum(samples) / len(samples)


def _read_resident_mib(pid: int) -> float:
    try:
        return int(Path(f"/proc/{pid}/statm").read_text().split()[1]) * _PAGE / 2**20
    except (OSError, IndexError):
        return 0.0


def _read_tree_cpu_seconds(pid: int) -> float:
    """Return the CPU seconds of a process and its running or exited children, as far as /proc reports."""
    return _read_cpu_seconds(pid) + sum(_read_cpu_seconds(child) for child in _list_children(pid))


def _read_cpu_seconds(pid: int) -> float:
    try:
        fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    except OSError:
        return 0.0
    return sum(map(int, fields[11:15])) / _TICK


def _list_children(pid: int) -> list[int]:
    try:
        tasks = list(Path(f"/proc/{pid}/task").iterdir())
        return [int(child) for task in tasks for child in (task / "children").read_text().split()]
    except OSError:
        return []


def wait_until(description: str, seconds: float, condition: object, interval: float = 0.1) -> float:
    """Poll ``condition`` until it is true and return ``time.perf_counter()``; exit after ``seconds``."""
    assert callable(condition)
    deadline = time.perf_counter() + seconds
    while not condition():
        if time.perf_counter() > deadline:
            raise SystemExit(f"timed out after {seconds:.0f} s waiting for: {description}")
        time.sleep(interval)
    return time.perf_counter()
