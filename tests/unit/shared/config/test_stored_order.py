import json

from shared.config.loading import read_settings
from shared.settings.parts import build_config, split_config
from tests.support.trust_settings import format_settings


def test_patterns_of_file_profiles_keep_their_order_although_the_database_sorts_keys(tmp_path):
    profiles = {"History*.csv": "totara-certification-history", "*.csv": "totara-certification-report"}
    path = tmp_path / "bridge.yaml"
    path.write_text(format_settings({"trusts": [{"vpd": "999", "lms": {"file_profiles": "PROFILES"}}]}))
    path.write_text(path.read_text().replace("PROFILES", json.dumps(profiles)))
    part = split_config(read_settings(path)).parts[0]

    stored = json.loads(json.dumps(part.said, sort_keys=True))

    assert list(build_config({"999": stored}, {}, tmp_path).trusts[0].lms.file_profiles) == list(profiles)
