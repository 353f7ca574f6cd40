"""Adds up the dialects of all batches, which may have run in several processes."""

from collections import Counter


def pytest_terminal_summary(terminalreporter):
    totals = Counter()
    for report in terminalreporter.getreports("passed") + terminalreporter.getreports("failed"):
        totals.update(dict(getattr(report, "user_properties", ())).get("dialects", {}))
    if totals:
        text = "Dialects: {ran} ran ({worklist} with a worklist), {refused} were refused, {wrong} went wrong."
        terminalreporter.line(text.format_map(totals), bold=True)
