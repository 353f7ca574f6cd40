"""The table of advice. Each module in ``rows/`` adds the rows of one topic with ``@row``."""

from collections.abc import Callable
from dataclasses import dataclass, field
from importlib import import_module
from inspect import iscoroutinefunction
from pathlib import Path

from shared.contracts.attention.issues import IssueKind


@dataclass(frozen=True)
class Row:
    kind: IssueKind
    story: Callable
    own_bridge: bool
    site_opener: Callable | None
    variation: dict[str, object] = field(default_factory=dict)

    @property
    def topic(self) -> str:
        return self.story.__module__.rpartition(".")[2]

    @property
    def needs_services(self) -> bool:
        return iscoroutinefunction(self.story)

    @property
    def name(self) -> str:
        return "-".join([self.topic, self.story.__name__, *map(str, self.variation.values())])


_ROWS: list[Row] = []


def row(kind: IssueKind, *, own_bridge: bool = False, site_opener: Callable | None = None, **variation: object):
    """Add a row: a function of a ``Case`` and its ``Trust``, and of any ``variation``. Repeat it for each variation.

    A row needs ``own_bridge`` if it adds trusts, looks at the whole folder or patches something. Without a
    ``site_opener``, its LMS is the simulated Totara. For a kind that a folder never has, write an async function of a
    ``ServiceCase``.
    """

    def add(story):
        _ROWS.append(Row(kind, story, own_bridge, site_opener, variation))
        return story

    return add


def list_rows() -> list[Row]:
    for path in sorted(Path(__file__).with_name("rows").glob("*.py")):
        import_module(f"tests.advice.rows.{path.stem}")
    return list(_ROWS)
