"""Runs a module's stories side by side on one bridge, each with its own trust, ESR and LMS.

Only one story runs at a time. When it asks for a night it pauses, and once all have, one ``esrbridge once`` serves
those whose night comes first. A story's other commands see only its own trust, so they do no other's work early.
"""

from contextlib import ExitStack
from copy import deepcopy
from itertools import count

from greenlet import getcurrent, greenlet

from esrbridge.reports.report import needs_attention
from shared.config import load_config
from tests.acceptance.trust import CURRENT_VPD, VPD, Trust, run_command
from tests.support.embedded import reuse_database
from tests.support.trust_settings import format_settings


class SharingTrust(Trust):
    def __init__(self, folder, site, clock, vpd, bridge_folder):
        super().__init__(folder, site, clock, vpd, bridge_folder=bridge_folder)
        self.sections = []

    def add_trust(self, *_):
        raise AssertionError("a story with several trusts needs @pytest.mark.own_bridge")

    def run(self, command, *options, code=0):
        _write_settings(self.folder, [self])
        return super().run(command, *options, code=code)

    def run_for_text(self, command, *options, code=0):
        _write_settings(self.folder, [self])
        return super().run_for_text(command, *options, code=code)

    def _save_settings(self, sections):
        if sections != self.sections:
            self.sections = deepcopy(sections)
            _write_settings(self.folder, [self])
            load_config(self.folder / "bridge.yaml")  # a mistake fails this story, not everybody's night

    def _run_bridge(self):
        own = getcurrent().parent.switch(self)["trusts"][self.vpd]
        return {"exit": int(needs_attention(own)), "trusts": {self.vpd: own}}


def run_stories(folder, open_site, stories):
    """Call each story with a trust. Return, in the same order, the error that ended it or None."""
    bridge_folder, errors = folder / "bridge", [None] * len(stories)

    def run_story(index, vpd):
        CURRENT_VPD.set(vpd)
        (folder / vpd).mkdir()
        try:
            with open_site(folder / vpd) as (site, clock):
                stories[index](trust=SharingTrust(folder / vpd, site, clock, vpd, bridge_folder))
        except KeyboardInterrupt:
            raise
        except BaseException as error:  # noqa: BLE001 - pytest's skips and failures are not Exceptions
            errors[index] = error

    with reuse_database(bridge_folder), ExitStack() as stack:
        waiting = {}
        for index, number in zip(range(len(stories)), count(int(VPD))):
            story = greenlet(run_story)
            stack.callback(story.throw)  # closes its site, if a night fails
            waiting[story] = story.switch(index, str(number))
        while waiting := {story: trust for story, trust in waiting.items() if not story.dead}:
            now = min(trust.clock.now() for trust in waiting.values())  # a story may have skipped ahead
            due = {story: trust for story, trust in waiting.items() if trust.clock.now() == now}
            _write_settings(bridge_folder, due.values())
            report = run_command(bridge_folder, now, "once", "--json", code=None)
            waiting |= {story: story.switch(report) for story in due}
    return errors


def _write_settings(folder, trusts):
    sections = [section for trust in trusts for section in trust.sections]
    (folder / "bridge.yaml").write_text(format_settings({"trusts": sections}), encoding="utf-8")
