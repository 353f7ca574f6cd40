"""Everything in the reference has a description. ``make docs`` writes the pages read here."""

import re
from pathlib import Path

import pytest
import yaml

from esrbridge.settings.docstrings import build_described_schema
from services.console.limits import DeadLetterLimits
from shared.config import BridgeConfig
from shared.messaging.topology import Topology
from shared.settings.environment import Settings
from tests.support.trust_settings import build_bridge_config
from tools.reference.alerts import render_files
from tools.reference.cli_page import list_commands
from tools.reference.markdown import to_anchor

ROOT = Path(__file__).parents[4]
DOCS = ROOT / "docs"


def read_page(name):
    return (DOCS / name).read_text("utf-8")


def test_the_committed_alert_rules_and_runbook_are_current():
    outdated = [path.name for path, text in render_files().items() if path.read_text("utf-8") != text]

    assert outdated == [], "run: make alerts"


@pytest.mark.parametrize("model", [BridgeConfig, Settings, DeadLetterLimits])
def test_every_setting_has_a_description(model):
    schema = build_described_schema(model)

    missing = [
        f"{section['title']}.{key}"
        for section in (schema, *schema.get("$defs", {}).values())
        for key, value in section.get("properties", {}).items()
        if not value.get("description")
    ]

    assert missing == [], "write a docstring under each of these fields"


def test_every_setting_is_on_the_page():
    schema, page = build_described_schema(BridgeConfig), read_page("reference/settings.md")

    keys = {key for section in (schema, *schema["$defs"].values()) for key in section.get("properties", {})}

    assert sorted(key for key in keys if f"\n| `{key}` |" not in page) == []


def test_every_environment_variable_in_the_code_is_on_the_page():
    sources = [path for package in ("esrbridge", "services", "shared") for path in (ROOT / package).rglob("*.py")]
    names = {name for path in sources for name in re.findall(r"ESRBRIDGE_\w*[A-Z]\b", path.read_text("utf-8"))}

    assert sorted(names - set(re.findall(r"ESRBRIDGE_\w+", read_page("reference/settings.md")))) == []


def test_every_command_and_option_has_help():
    commands = list_commands()

    assert [name for name, command in commands.items() if not command.help] == []
    assert [(name, p.name) for name, command in commands.items() for p in command.params if not p.help] == []


@pytest.mark.parametrize("name", ["cli.md", "settings.md", "metrics.md", "queues.md", "http.md", "configuration.md"])
def test_links_lead_to_a_heading_or_a_file(name):
    page = read_page(f"reference/{name}")
    headings = [to_anchor(heading) for heading in re.findall(r"^#+ (.*)", page, re.MULTILINE)]
    links = set(re.findall(r"\]\(([^)]+)\)", page))

    assert sorted(link for link in links if link.startswith("#") and headings.count(link) != 1) == []
    assert sorted(link for link in links if not (DOCS / "reference" / link.partition("#")[0]).exists()) == []


def test_every_binding_is_on_the_page():
    topology, rows = Topology(), read_page("reference/queues.md").splitlines()

    for queue in topology.queues:
        for binding in queue.bindings:
            (row,) = [row for row in rows if row.startswith(f"| `{queue.name}` | `{binding.exchange}` |")]
            assert all(f"`{key}`" in row for key in topology.keys(binding))


@pytest.mark.parametrize(
    ("route", "callers"),
    [
        ("GET /health/live", "anyone"),
        ("POST /v1/trusts/{vpd}/completions", "shared token, sender token"),
        ("POST /v1/trusts/{vpd}/plan/live", "`operator`"),
        ("GET /v1/trusts/{vpd}/audit", "shared token, `auditor`"),
        ("POST /v1/trusts/{vpd}/approvals/plan-{number}/approve", "`approver`"),
    ],
)
def test_a_route_lists_who_may_call_it(route, callers):
    assert f"| `{route}` | {callers} |" in read_page("reference/http.md")


def test_the_examples_of_bridge_yaml_are_valid():
    whole, trust = map(
        yaml.safe_load, re.findall(r"```yaml\n(.*?)```", read_page("reference/configuration.md"), re.DOTALL)
    )

    config = build_bridge_config({"trusts": [*whole["trusts"], trust]})

    assert [trust.vpd for trust in config.trusts] == ["999", "998"]
