"""Profile each Python process with py-spy, if installed, as a flame graph and collapsed stacks."""

import shutil
import signal
import subprocess
import sys
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Final

SAMPLES_PER_SECOND: Final = 50
"""Sampling rate; py-spy pauses the process for each sample."""

SERVERS: Final = ("postgres", "rabbitmq")


def find_py_spy() -> str | None:
    """Return the path of py-spy, next to this interpreter or on PATH."""
    sibling = Path(sys.executable).with_name("py-spy")
    return str(sibling) if sibling.exists() else shutil.which("py-spy")


@contextmanager
def profile_processes(pids: Mapping[str, int], folder: Path | None) -> Iterator[None]:
    """Profile the processes during the block, writing collapsed stacks and an SVG each, if given a folder."""
    py_spy = find_py_spy()
    if folder is None or py_spy is None:
        yield
        return
    folder.mkdir(parents=True, exist_ok=True)
    profilers = [
        subprocess.Popen(
            [
                py_spy,
                "record",
                "--pid",
                str(pid),
                "--rate",
                str(SAMPLES_PER_SECOND),
                "--format",
                output_format,
                "--output",
                str(folder / f"{name}.{extension}"),
                "--nonblocking",
            ],
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
        )
        for name, pid in pids.items()
        if name not in SERVERS
        for output_format, extension in (("raw", "folded"), ("flamegraph", "svg"))
    ]
    try:
        yield
    finally:
        for profiler in profilers:
            profiler.send_signal(signal.SIGINT)
        for profiler in profilers:
            profiler.wait(60)
