"""Stages every kind of incident and task, and does what its advice says. The rows are in ``rows/``."""

from functools import partial

import pytest

from tests.acceptance.shared_nights import run_stories
from tests.acceptance.trust import open_totara, open_trust
from tests.advice.case import Case
from tests.advice.table import list_rows

open_simulated_totara = partial(open_totara, simulated=True)


def follow(row, trust):
    case = Case(row.kind, trust)
    row.story(case, trust, **row.variation)
    case.assert_ended()


@pytest.fixture(scope="module")
def run_shared(request, tmp_path_factory):
    """A function that returns a row's error or None. The first row of a topic runs all its selected rows together."""
    selected = [item.callspec.params["row"] for item in request.session.items if item.path == request.path]
    errors = {}

    def run(row):
        if row.name not in errors:
            group = (row.topic, row.site_opener, False)
            rows = [other for other in selected if (other.topic, other.site_opener, other.own_bridge) == group]
            errors.update({other.name: AssertionError(f"a night failed: see {row.name}") for other in rows})
            stories = [partial(follow, other) for other in rows]
            results = run_stories(tmp_path_factory.mktemp(row.topic), row.site_opener or open_simulated_totara, stories)
            errors.update(zip((other.name for other in rows), results, strict=True))
        return errors[row.name]

    return run


@pytest.mark.sweep(3)
@pytest.mark.parametrize("row", [row for row in list_rows() if not row.needs_services], ids=lambda row: row.name)
def test_following_the_advice_ends_the_issue_and_loses_nothing(row, run_shared, tmp_path):
    if row.own_bridge:
        with open_trust(tmp_path, row.site_opener or open_simulated_totara) as trust:
            follow(row, trust)
    elif error := run_shared(row):
        raise error
