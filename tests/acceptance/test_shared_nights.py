"""The harness itself: a story that fails is reported, and disturbs no other."""

from functools import partial

from tests.acceptance.shared_nights import run_stories
from tests.acceptance.trust import account, open_totara


def test_stories_share_a_folder_but_not_their_people_or_failures(tmp_path):
    seen, failure = [], AssertionError("the first story fails")

    def hire(trust, nights, error=None):
        people = [trust.employ() for _ in range(nights)]
        trust.run_nights(nights)
        assert all(trust.lms.account(account(person)) for person in people)
        seen.append((trust.folder, trust.vpd, trust.report["trusts"][trust.vpd]["people"]))
        if error:
            raise error

    def misconfigure(trust):
        trust.settings["no_such_setting"] = 1
        trust.run_nights()

    stories = [partial(hire, nights=1, error=failure), partial(hire, nights=2), misconfigure]
    *errors, last = run_stories(tmp_path, partial(open_totara, simulated=True), stories)
    assert errors == [failure, None]
    assert "no_such_setting" in str(last)
    assert seen == [(tmp_path / "bridge", "901", {"employee": 1}), (tmp_path / "bridge", "902", {"employee": 2})]
