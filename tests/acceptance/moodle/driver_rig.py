"""Both Moodle drivers on one site, without the rest of the bridge."""

from datetime import timedelta

from shared.config.lms import LmsSettings
from shared.lms.products.moodle.plugin.client import PluginClient
from shared.lms.products.moodle.plugin.writer import MoodlePluginWriter
from shared.lms.products.moodle.writer import MoodleRest
from shared.lms.web_services.client import MoodleClient
from tests.support.lms.links import load_no_links
from tests.unit.shared.lms.conformance.rigs import LEARNER
from tests.unit.shared.lms.memory_storage import FakeBridgeRecords

KEY = LEARNER.idnumber


class MoodleRig:
    def __init__(self, site, clock):
        self.site, self.clock, self._today = site, clock, clock.today()
        moodle = {"known_user": KEY}
        settings = LmsSettings.model_validate(site.lms_settings | {"driver": "moodle-rest", "moodle": moodle})
        token = settings.token_file.read_text("ascii")
        client = PluginClient(MoodleClient(settings.url, lambda: token, timeout=30, variables=1000))
        self.client = client
        self.plugin = MoodlePluginWriter(client, (), settings.time_zone, load_no_links)
        self.rest = MoodleRest(settings, (), lambda: token, records=FakeBridgeRecords(LEARNER))

    def day(self, days_ahead):
        return self._today + timedelta(days=days_ahead)
