"""Real training renews in ESR, and nothing else does, in every shape of course. See docs/development/tests.md."""

import os

import pytest

from tests.acceptance.moodle.matrix.cells import PREFIX, build_courses, choose_shapes
from tests.acceptance.moodle.matrix.story import Story
from tests.acceptance.moodle.matrix.verdicts import Report, Verdict
from tests.acceptance.moodle.real_site import wants_real_site

pytestmark = pytest.mark.skipif(not wants_real_site(), reason="Only a real Moodle site has every activity.")

FAULTS = (Verdict.BROKEN, Verdict.SILENT, Verdict.FALSE, Verdict.REPEATED)


@pytest.mark.timeout(0)
def test_real_training_renews_and_nothing_else_does(trust, capsys):
    if os.environ.get(f"{PREFIX}KEEP"):
        trust.lms.close = lambda: None
    story = Story(trust, build_courses(choose_shapes()))

    story.run()

    report = Report(story.courses, story.first_day)
    times = ", ".join(f"{action} {seconds:.0f}" for action, seconds in story.actor.seconds.most_common(8))
    with capsys.disabled():
        print(f"\n{report.format()}\nSeconds: {times}")  # noqa: T201 - the table is the result
    assert {verdict.value: report.count(verdict) for verdict in FAULTS if report.count(verdict)} == {}
    assert report.get_renewed_share() >= 0.95
