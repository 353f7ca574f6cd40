"""Settings without a ``format`` load, and keep their meaning where the trust made a choice."""

import pytest
import yaml

from shared.config.loading import read_settings

FIRE = "NHS|CSTF|Fire Safety - 2 Years|"
LOCAL = "999|LOCAL|Ward Induction|"
MAPPINGS = [
    {"competence": FIRE, "certification": "FIRE"},
    {"competence": LOCAL, "certification": "WARD"},
    {"competence_id": "700123", "certification": "PUMPS"},
]


@pytest.fixture
def read(tmp_path):
    def read(trust, **top_level):
        (tmp_path / "bridge.yaml").write_text(yaml.safe_dump({"trusts": [{"vpd": "999"} | trust]} | top_level))
        return read_settings(tmp_path / "bridge.yaml")

    return read


@pytest.mark.parametrize(
    ("written", "mode"),
    [
        ({}, "live"),
        ({"defaults": 0.5}, "live"),
        ({"lms": {"plugin": {"assign": None}}}, "live"),
        ({"defaults": "0.6"}, "live"),
        ({"defaults": "0.6", "mode": "plan"}, "plan"),
        ({"format": 2, "mode": "live"}, "live"),
    ],
)
def test_live_trust_stays_live(read, written, mode):
    settings = read(written)
    assert (settings.sections[0].trust.mode, settings.all_errors, settings.all_warnings) == (mode, (), ())


def test_adding_only_the_format_is_warned_of(read):
    settings = read({"format": 2, "defaults": "0.6"})
    assert (settings.sections[0].trust.mode, settings.all_errors) == ("plan", ())
    assert [warning.place for warning in settings.all_warnings] == ["trusts.0.format", "trusts.0.defaults"]


@pytest.mark.parametrize(
    ("written", "for_esr"),
    [
        ({}, (LOCAL, "700123")),
        ({"defaults": "0.4"}, (LOCAL, "700123")),
        ({"defaults": "0.5"}, (LOCAL, "700123")),
        ({"defaults": "0.5", "for_esr": []}, ()),
        ({"for_esr": ["700123"]}, ("700123",)),
        ({"defaults": "0.6"}, ()),
        ({"format": 2}, ()),
    ],
)
def test_local_competences_that_reached_esr_still_do(read, written, for_esr):
    assert read(written | {"mappings": MAPPINGS}).sections[0].trust.for_esr == for_esr


def test_each_file_of_a_host_has_its_own_format(tmp_path):
    (tmp_path / "trusts.d").mkdir()
    (tmp_path / "trusts.d/991.yaml").write_text("vpd: 991\ndefaults: 0.5\n")
    (tmp_path / "trusts.d/992.yaml").write_text("vpd: 992\nformat: 2\n")
    (tmp_path / "bridge.yaml").write_text("trusts_from: trusts.d\n")
    assert [section.trust.mode for section in read_settings(tmp_path / "bridge.yaml").sections] == ["live", "plan"]


@pytest.mark.parametrize(
    ("written", "key"),
    [
        ({"format": 3}, "format"),
        ({"format": "two"}, "format"),
        ({"format": None}, "format"),
        ({"defaults": "0.7"}, "defaults"),
        ({"defaults": "0.5", "mode": "lvie"}, "mode"),
        ({"notify": "ops@host.example"}, "notify"),
    ],
)
def test_mistake_is_reported_at_its_key(read, written, key):
    assert [error.place for error in read(written).all_errors] == [f"trusts.0.{key}"]


@pytest.mark.parametrize(
    ("accounts", "key"),
    [
        ({"link": {"by": "auto"}}, "link.by"),
        ({"owners": {"idnumber": "lms"}}, "owners.idnumber"),
        ({"owners": {"names": "lms"}}, "owners.names"),
    ],
)
def test_setting_that_did_nothing_stops_only_a_new_file(read, accounts, key):
    trust = {"lms": {"driver": "files"}, "accounts": accounts}
    old, new = read(trust), read(trust | {"format": 2})
    assert (old.all_errors, [warning.place for warning in old.all_warnings]) == ((), [f"trusts.0.accounts.{key}"])
    assert [error.place for error in new.all_errors] == [f"trusts.0.accounts.{key}"]


@pytest.mark.parametrize(("value", "warnings"), [(False, []), (True, ["console.shared_token_may_decide"])])
def test_key_of_the_shared_token_is_ignored(read, value, warnings):
    settings = read({}, console={"shared_token_may_decide": value})
    assert (settings.all_errors, [warning.place for warning in settings.all_warnings]) == ((), warnings)


def test_channel_keeps_the_alerts_that_still_exist(read):
    notify = [{"mail": ["ops@host.example"], "alerts": ["upgrade-unfinished", "file-stuck"]}]
    settings = read({"notify": notify}, console={"notify": notify})
    assert (
        settings.sections[0].trust.notify[0].alerts
        == settings.console.notify[0].alerts
        == ("file-stuck", "work-stopped", "records-failing")
    )


def test_a_blank_own_period_never_expires_only_without_a_format(read):
    rows = [MAPPINGS[0] | {"expiry": "local"}, MAPPINGS[1] | {"expiry": "local", "period": "1 year"}]
    trust = read({"mappings": rows}).sections[0].trust
    assert [row.expiry for row in trust.mappings] == ["never", "local"]
    assert "needs a 'period'" in str(read({"format": 2, "mappings": rows}).all_errors)
