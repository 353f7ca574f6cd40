"""Format all results as Markdown for printing, and write their summary into ``docs/reference/performance.md``."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Any, Final

from bench.national import plot
from bench.national.goals import SERVERS, evaluate_goals
from bench.national.stages.limits import BUNDLE_SIZE
from bench.national.summary import summarise

Results = Mapping[str, Any]
DOCUMENT: Final = Path(__file__).parents[2] / "docs/reference/performance.md"
BEGIN: Final = "<!-- measured: written by `make bench`, not by hand -->"
END: Final = "<!-- end of measured -->"


def format_report(results: Results) -> str:
    """Return everything that was measured as Markdown."""
    sections = (
        format_machine,
        _format_goals,
        _format_rates,
        _format_end_to_end,
        _format_replicas,
        _format_latency,
        _format_backlog,
    )
    return "\n\n".join(part for section in sections if (part := section(results))) + "\n"


def format_summary(results: Results) -> str:
    """Return the figures that a user needs, without the project's own goals."""
    return f"{format_machine(results)}\n\n{_format_table(('Measure', 'Result'), list(summarise(results)))}\n"


def update_document(results: Results) -> None:
    """Write the summary between the document's markers, and the plots next to the document."""
    before, begin, rest = DOCUMENT.read_text().partition(BEGIN)
    _, end, after = rest.partition(END)
    if not (begin and end):
        raise SystemExit(f"{DOCUMENT.name} has no markers for the measurements: {BEGIN} ... {END}")
    images = [f"![{title}]({name})\n" for name, title in _write_plots(results)]
    DOCUMENT.write_text("\n".join([f"{before}{BEGIN}\n", format_summary(results), *images, f"{END}{after}"]))


def _write_plots(results: Results) -> Iterator[tuple[str, str]]:
    """Write each plot that has data; yield file names and titles."""
    if rates := _collect_rates(results):
        yield _write_plot(
            "../images/performance-rates.svg", "Records or messages a second", partial(plot.draw_bars, rates)
        )
    if results.get("whole"):
        largest = max(results["whole"], key=lambda run: run["records"])
        title = f"Memory of each process over {largest['records']:,} records"
        yield _write_plot("../images/performance-memory.svg", title, partial(plot.draw_lines, largest["memory"]))


def _write_plot(name: str, title: str, render: Callable[[str], str]) -> tuple[str, str]:
    (DOCUMENT.parent / name).write_text(render(title))
    return name, title


def format_machine(results: Results) -> str:
    """Describe the machine and time of the measurement."""
    figures = results["machine"]
    return (
        f"Measured on {figures['at']}: {figures['cores']} cores ({figures['processor']}), {figures['memory GiB']} GiB, "
        f"{figures['system']}, Python {figures['python']}, RabbitMQ {figures['rabbitmq']}, PostgreSQL "
        f"{figures['postgresql']}. The load average at the start was {figures['load']}."
    )


def _format_goals(results: Results) -> str:
    rows = [(goal.label, goal.target, goal.measured, goal.verdict) for goal in evaluate_goals(results)]
    return _format_table(("Goal", "Wanted", "Measured", ""), rows)


def _collect_rates(results: Results) -> dict[str, float]:
    """Return every rate of the run, keyed by display name."""
    limits = results.get("limits", {})
    rates = {
        "limit: raw consumption": limits.get("consume per second", 0),
        "limit: bare COPY": limits.get("copy per second", 0),
        "limit: raw confirmed publishing": limits.get("publish per second", 0),
        f"limit: the same, {BUNDLE_SIZE} records in a message": limits.get("bundled per second", 0),
        "file to broker": results.get("to broker", {}).get("per second", 0),
        "broker to state and events": results.get("to state", {}).get("per second", 0),
    }
    rates["the whole"] = results.get("alone", {}).get("per second", 0)
    dead = results.get("dead letters", {})
    rates |= {"dead letters replayed": dead.get("replay per second", 0)}
    rates |= {f"peer: {name}": figures["per second"] for name, figures in results.get("peers", {}).items()}
    return {name: rate for name, rate in rates.items() if rate}


def _format_rates(results: Results) -> str:
    rates = _collect_rates(results)
    limit = results.get("limits", {}).get("publish per second", 0)
    rows = [(name, f"{rate:,.0f}", f"{rate / limit:.3f}" if limit else "") for name, rate in rates.items()]
    return _format_table(("What", "a second", "of raw confirmed publishing"), rows)


def _format_end_to_end(results: Results) -> str:
    rows = [
        (f"{run['records']:,}", *_format_run(results, run), f"{run['counted']['events']:,}")
        for run in _get_tapped_runs(results)
    ]
    if alone := results.get("alone"):
        rows.append((f"{alone['records']:,}, nobody listening", *_format_run(results, alone), "not heard"))
    head = (
        "Records", "Seconds", "a second", "CPU µs a record", "cores in use", "largest process MiB", "CPU goes to",
        "events, each once",
    )  # fmt: skip
    return "The whole, every run proved line by line:\n\n" + _format_table(head, rows) if rows else ""


def _get_tapped_runs(results: Results) -> Sequence[Results]:
    return [run for run in results.get("whole", ()) if "events" in run["counted"]]


def _format_run(results: Results, run: Results) -> tuple[str, ...]:
    used = sum(run["cpu seconds"].values())
    peaks = [mib for name, mib in run["peak MiB"].items() if name not in SERVERS]
    cores = f"{used / run['seconds']:.2f} of {results.get('machine', {}).get('cores', '?')}"
    return (
        f"{run['seconds']:,.1f}", f"{run['per second']:,.0f}", f"{used / run['records'] * 1e6:,.0f}", cores,
        f"{max(peaks):.0f}", _format_top_cpu_users(run),
    )  # fmt: skip


def _format_top_cpu_users(run: Results) -> str:
    """Name the processes that use most CPU, with their shares."""
    total = sum(run["cpu seconds"].values()) or 1.0
    ordered = sorted(run["cpu seconds"].items(), key=lambda pair: -pair[1])[:4]
    return ", ".join(f"{name} {100 * used / total:.0f} %" for name, used in ordered)


def _format_replicas(results: Results) -> str:
    rows = [
        (str(run["replicas"]["people"]), f"{run['records']:,}", f"{run['per second']:,.0f}",
         f"{run['per second'] / results['replicas'][0]['per second']:.2f}", _format_top_cpu_users(run))
        for run in results.get("replicas", ())
    ]  # fmt: skip
    head = ("Processes each of people and competency", "Records", "a second", "of the first row", "CPU goes to")
    return "Replicas, each run proved alike:\n\n" + _format_table(head, rows) if rows else ""


def _format_latency(results: Results) -> str:
    figures = results.get("latency")
    if not figures:
        return ""
    rows = [
        (name, str(figures[name]["files"]), *(f"{figures[name][key]:,.0f}" for key in _LATENCIES))
        for name in ("quiet", "beside")
    ]
    head = ("A changes file of 300", "Files", "p50 ms", "p99 ms", "p50 ms from the file", "p99 ms from the file")
    outlasted = "" if figures["full file outlasted them"] else " The full file ended first."
    return f"Latency; beside: a full file of {figures['full file']:,} records.{outlasted}\n\n" + _format_table(
        head, rows
    )


_LATENCIES: Final = ("p50 ms", "p99 ms", "p50 ms from file", "p99 ms from file")


def _format_backlog(results: Results) -> str:
    figures = results.get("backlog")
    if not figures:
        return ""
    rows = [
        (f"the {name}", f"{figures[name]['records']:,}", f"{figures[name]['seconds to drain']:,.1f}",
         f"{figures[name]['per second']:,.0f}", f"{figures[name]['of undisturbed']:.2f}")
        for name in ("database", "broker")
    ]  # fmt: skip
    head = ("Killed", "Records that arrived", "Seconds to drain", "a second", "of undisturbed")
    return f"Backlog after an outage of {figures['outage seconds']:.0f} s:\n\n" + _format_table(head, rows)


def _format_table(head: Sequence[str], rows: Sequence[Sequence[str]]) -> str:
    lines = [head, ["---"] * len(head), *rows]
    return "\n".join("| " + " | ".join(cells) + " |" for cells in lines) if rows else ""
