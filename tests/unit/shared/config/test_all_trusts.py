"""``all_trusts``: settings that are given once, and that a trust can override."""

from datetime import date
from pathlib import Path

import pytest
import yaml

from shared.config import TrustConfig
from shared.config.all_trusts import explain_own_setting
from shared.config.effective import list_effective_settings
from shared.config.keys import Origin, flatten
from shared.config.loading import read_settings
from shared.settings.merging import list_values
from shared.settings.parts import build_config, split_config

MOODLE = {"driver": "moodle-plugin", "url": "https://lms.example", "token_file": "token"}
TOTARA = {
    "driver": "totara-plugin",
    "url": "https://lms.example",
    "graphql": {"client_id": "a", "client_secret_file": "secret"},
}
SERVER = {"transport": "sftp", "host": "esr.example", "port": 2222, "host_key_file": "known", "every_seconds": 5}
LOGIN = {"user": "trust", "password_file": "password"}


@pytest.fixture
def read(tmp_path):
    def read_text(text):
        (tmp_path / "bridge.yaml").write_text(text)
        return read_settings(tmp_path / "bridge.yaml")

    return read_text


@pytest.fixture
def load(read, tmp_path):
    """Return a trust as the services have it, after it has been stored."""

    def load_trust(shared, own):
        trust = {"vpd": "991", "format": 2, "mode": "plan"} | own
        settings = read(yaml.safe_dump({"all_trusts": shared, "trusts": [trust]}))
        assert not settings.all_errors
        return build_config(list_values(split_config(settings), ()), {}, tmp_path).trusts[0]

    return load_trust


def list_errors(settings):
    return list(dict.fromkeys(str(error).removeprefix(f"{settings.path.parent}/") for error in settings.all_errors))


def test_sections_and_maps_are_merged_by_key_and_a_list_is_replaced(load):
    shared = {"calendar": {"days": ["mon"], "latest": "09:00"}, "compliance": {"targets": {"a": 90, "b": 90, "c": 90}}}
    trust = load(shared, {"calendar": {"days": ["tue"]}, "compliance": {"targets": {"b": 80, "c": None}}})
    assert (trust.calendar.days, trust.calendar.latest) == (("tue",), "09:00")
    assert trust.compliance.targets == {"a": 90, "b": 80}


@pytest.mark.parametrize("own", [400, None])
def test_a_trust_gets_the_built_in_value_back_by_writing_it_or_null(load, own):
    assert load({"archive_days": 30}, {"archive_days": own}).archive_days == 400


def test_a_trusts_answer_replaces_the_shared_one_in_another_key(load):
    trust = load({"retention": {"leavers_days": 30}}, {"retention": {"keep_leavers": True}})
    assert (trust.retention.leavers_days, trust.retention.keep_leavers) == (None, True)


@pytest.mark.parametrize(("own", "days"), [([], [4]), (["2027-06-05", "2027-06-04"], [4, 5]), (None, [])])
def test_holidays_are_added_to(load, own, days):
    trust = load({"calendar": {"extra_holidays": ["04/06/2027"]}}, {"calendar": {"extra_holidays": own}})
    assert trust.calendar.extra_holidays == tuple(date(2027, 6, day) for day in days)


def test_a_trusts_framework_extends_the_shared_one(load, tmp_path):
    for name in ("all", "own"):
        (tmp_path / f"{name}.yaml").write_text(f"ignore: ['NHS|{name}|']\n")
    trust = load({"framework": "all.yaml"}, {"framework": "own.yaml"})
    assert {"NHS|all|", "NHS|own|"} <= set(trust.compliance.loaded_framework.ignore)
    assert trust.origins["framework",] is Origin.BOTH


@pytest.mark.parametrize(
    ("lms", "taken"),
    [
        (TOTARA, {"accounts.jobs", "accounts.link.by", "lms.plugin.every_minutes"}),
        (MOODLE, {"accounts.link.by", "lms.moodle.variables"}),
        ({}, {"accounts.jobs", "accounts.hierarchies"}),
    ],
)
def test_a_trust_takes_only_what_suits_its_lms(load, lms, taken):
    accounts = {"jobs": True, "hierarchies": True, "link": {"by": "email"}}
    shared = {"accounts": accounts, "lms": {"plugin": {"every_minutes": 5}, "moodle": {"variables": 99}}}
    origins = load(shared, {"lms": lms}).origins
    shared_keys = {".".join(key) for key, origin in origins.items() if origin is Origin.ALL_TRUSTS}
    assert shared_keys == taken


def test_shared_routes_go_with_the_shared_driver(load):
    shared = {"lms": {"driver": "totara-plugin", "routes": {"learning": "files"}}}
    site = {key: value for key, value in TOTARA.items() if key != "driver"}
    assert load(shared, {"lms": site}).lms.drivers == {"totara-graphql", "files"}
    assert load(shared, {"lms": MOODLE}).lms.drivers == {"moodle-plugin"}


@pytest.mark.parametrize(
    ("own", "expected"),
    [
        (LOGIN, ("sftp", "esr.example", 2222, "known", 5)),
        (LOGIN | {"host": "own.example", "host_key_file": "own"}, ("sftp", "own.example", None, "own", 5)),
        (LOGIN | {"transport": "ftps"}, ("ftps", "esr.example", None, None, 5)),
        ({"path": "share"}, ("folder", "", None, None, 5)),
        ({}, ("folder", "", None, None, 60)),
    ],
)
def test_a_shared_server_is_for_the_trusts_that_log_in_to_it(load, tmp_path, own, expected):
    esr = load({"esr": SERVER}, {"esr": own}).esr
    host_keys = esr.host_key_file and str(esr.host_key_file.relative_to(tmp_path))
    assert (esr.transport, esr.host, esr.port, host_keys, esr.every_seconds) == expected


def test_a_value_does_not_reach_another_trust_through_an_alias(read):
    settings = read("""\
all_trusts: {accounts: {jobs: true}}
trusts:
  - {vpd: 991, format: 2, accounts: &same {auth: saml}}
  - {vpd: 992, format: 2, accounts: *same, lms: {driver: moodle-rest, url: "https://lms.example", token_file: t}}
""")
    assert not settings.all_errors
    assert [section.trust.accounts.jobs for section in settings.sections] == [True, False]


@pytest.mark.parametrize(
    ("shared", "place", "cause"),
    [
        ("{mode: live}", "mode", "each trust goes live by its own decision"),
        ("{vpd: x}", "vpd", "it identifies one trust"),
        ("{senders: []}", "senders", "a sender's token gives access to one trust"),
        ("{lms: {url: x}}", "lms.url", "it belongs to one LMS site"),
        ("{lms: {hr_import: {connection: {path: x}}}}", "lms.hr_import.connection.path", "trusts would read and write"),
        ("{esr: {key_file: x}}", "esr.key_file", "one login would give each trust access"),
    ],
)
def test_what_must_be_a_trusts_own_is_refused_with_the_cause(read, shared, place, cause):
    [error] = list_errors(read(f"trusts: [{{vpd: 991}}]\nall_trusts: {shared}"))
    assert error.startswith(f"bridge.yaml:2: all_trusts.{place}: cannot be set for all trusts: {cause}")


def test_no_secret_can_be_shared():
    keys = flatten(TrustConfig, TrustConfig(vpd="991").model_dump())
    files = {key[-1] for key in keys if key[-1].endswith("_file") and not explain_own_setting(key)}
    assert files == {"host_key_file", "ca_file", "rows_per_file"}


@pytest.mark.parametrize(
    ("text", "start"),
    [
        ("all_trusts:\n  archive_dys: 30", 'bridge.yaml:4: all_trusts.archive_dys: Unknown setting "archive_dys". Did'),
        ("all_trusts:\n  lms:\n    moodle: {variables: x}", "bridge.yaml:5: all_trusts.lms.moodle.variables: must be"),
        ("all_trusts: [a]", "bridge.yaml:3: all_trusts: must be a section"),
        ("all_trust:\n  archive_days: 30", "bridge.yaml:3: all_trust: may be meant for all trusts"),
        ("all_trusts:\narchive_days: 30", "bridge.yaml:4: archive_days: may be meant for all trusts"),
        ("console:\n  all_trusts: {}", "bridge.yaml:4: console.all_trusts: may be meant for all trusts"),
        ("console:\n  archive_days: 30", "bridge.yaml:4: console.archive_days: may be meant for all trusts"),
        ("  all_trusts: {}", "bridge.yaml:3: trusts.0.all_trusts: may be meant for all trusts"),
        ("extra_holidays:\n- 31/06/2027", "bridge.yaml:4: all_trusts.calendar.extra_holidays.0: "),
    ],
)
def test_a_mistake_in_the_shared_settings_changes_and_removes_no_trust(read, text, start):
    settings = read(f"trusts:\n- vpd: 991\n{text}")
    assert any(error.startswith(start) for error in list_errors(settings))
    assert list_values(split_config(settings), ("991", "992")).keys() <= {"console"}


def test_an_error_that_only_one_trust_has_names_where_the_value_is_written(read, tmp_path):
    (tmp_path / "trusts.d").mkdir()
    (tmp_path / "trusts.d/991.yaml").write_text("vpd: 991\nformat: 2\naccounts: {auth: saml}\n")
    (tmp_path / "trusts.d/992.yaml").write_text("vpd: 992\nformat: 2\naccounts: {username: email}\n")
    (tmp_path / "trusts.d/993.yaml").write_text("vpd: 993\nformat: 2\naccounts: {username: email}\nprofile: esr-cstf\n")
    settings = read("trusts_from: trusts.d\nall_trusts:\n  accounts: {username: directory}\n  profile: absent.yaml\n")
    first, second, third, _ = split_config(settings).parts
    assert (Path(first.faults[0].file).name, first.faults[0].line) == ("991.yaml", 3)
    assert first.faults[0].remedy == "It has accounts.username from all_trusts."
    assert str(second.faults[0]).startswith(f"{settings.path}:4: all_trusts.profile: for trust 992, ")
    assert third.said


def test_a_trust_without_a_format_is_converted_although_it_is_complete_only_with_the_shared_settings(read):
    trust = {"vpd": "991", "esr": LOGIN, "mappings": [{"competence_id": "7", "certification": "OWN"}]}
    [section] = read(yaml.safe_dump({"all_trusts": {"esr": SERVER}, "trusts": [trust]})).sections
    assert (section.trust.mode, section.trust.for_esr) == ("live", ("7",))


def test_shared_mappings_are_not_converted_for_a_trust_without_a_format(read):
    shared = {"mappings": [{"competence_id": "7", "certification": "OWN"}]}
    [section] = read(yaml.safe_dump({"all_trusts": shared, "trusts": [{"vpd": "991"}]})).sections
    assert section.trust.for_esr == ()


def test_each_value_has_its_origin_and_other_products_and_secrets_are_left_out(load):
    own = {"archive_days": 400, "lms": MOODLE | {"url": "https://joe:sesame@lms.example"}}
    trust = load({"lms": {"batch": 7}}, own).go_live()
    shown = {".".join(entry.key): (entry.value, entry.origin) for entry in list_effective_settings(trust)}
    assert shown["lms.batch"] == (7, Origin.ALL_TRUSTS)
    assert shown["archive_days"] == (400, Origin.TRUST)
    assert shown["profile"] == ("esr-cstf", Origin.BUILT_IN)
    assert shown["mode"] == ("live", Origin.DECISION)
    assert shown["lms.url"][0] == "https://lms.example"
    assert shown["lms.token_file"][0].endswith("/token")
    assert "lms.moodle.variables" in shown
    assert not [key for key in shown if key.startswith(("lms.graphql", "lms.hr_import", "lms.plugin"))]
