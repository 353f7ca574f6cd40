"""Progress bars: one per file, filling as its records get their outcomes."""

from collections.abc import Iterator
from contextlib import contextmanager

from rich.console import Console

from esrbridge.embedded import OnProgress
from esrbridge.reports.batches import BATCH_NAME


@contextmanager
def progress_bars(screen: Console, *, shown: bool) -> Iterator[OnProgress | None]:
    """Yield a progress callback, or None if progress bars are disabled or nobody could see them."""
    if not shown or not screen.is_terminal:
        yield None
        return
    from rich.progress import BarColumn, MofNCompleteColumn, Progress, TaskID, TextColumn, TimeElapsedColumn  # noqa: PLC0415

    columns = (TextColumn("{task.description}"), BarColumn(), MofNCompleteColumn(), TimeElapsedColumn())
    with Progress(*columns, console=screen) as bars:
        tasks: dict[tuple[str, str], TaskID] = {}

        def update(rows: list[tuple[str, str, int, int]]) -> None:
            sums: dict[tuple[str, str], tuple[int, int]] = {}
            for vpd, name, done, total in rows:
                key = (vpd, "from the LMS" if BATCH_NAME.fullmatch(name) else name)
                done_before, total_before = sums.get(key, (0, 0))
                sums[key] = (done_before + done, total_before + total)
            for (vpd, name), (done, total) in sums.items():
                task = tasks.get((vpd, name))
                if task is None:
                    if done >= total:
                        continue  # finished by an earlier run
                    task = tasks[vpd, name] = bars.add_task(f"{vpd} {name}", total=total)
                bars.update(task, completed=done, total=total)

        yield update
