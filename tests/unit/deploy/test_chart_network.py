"""What the chart publishes, and where its pods may connect to."""

import pytest
import yaml

from services.console.web.app import PAGES
from shared.platform.features.declaration import load_service
from tests.unit.deploy.chart import EVERYTHING, ROOT, of_kind, pods, selects

SENDER_ROUTES = load_service("ingest").sender_routes

KINDS = pytest.mark.parametrize("kind", ["Ingress", "HTTPRoute"])


def list_published(kind, values=EVERYTHING):
    """Return (host, is exact, path, service, port number) for each rule."""
    rules = []
    for resource in of_kind(kind, values).values():
        for rule in resource["spec"]["rules"]:
            if kind == "Ingress":
                for path in rule["http"]["paths"]:
                    service = path["backend"]["service"]
                    ports = of_kind("Service", values)[service["name"]]["spec"]["ports"]
                    [port] = [port["port"] for port in ports if port["name"] == service["port"]["name"]]
                    rules.append((rule["host"], path["pathType"] == "Exact", path["path"], service["name"], port))
            else:
                [host], [backend] = resource["spec"]["hostnames"], rule["backendRefs"]
                paths = [match["path"] for match in rule["matches"]]
                rules += [(host, p["type"] == "Exact", p["value"], backend["name"], backend["port"]) for p in paths]
    return rules


def route(rules, host, path):
    return {
        (service, port)
        for rule_host, is_exact, start, service, port in rules
        if rule_host == host and (path == start or (not is_exact and path.startswith(start.rstrip("/") + "/")))
    }


def read_env(values, service):
    return {entry["name"]: entry.get("value") for entry in pods(values)[service]["spec"]["containers"][0]["env"]}


def list_ports(values, service, direction, peer=None):
    labels = pods(values)[service]["metadata"]["labels"]
    policies = [policy["spec"] for policy in of_kind("NetworkPolicy", values).values()]
    rules = [rule for spec in policies if selects(spec["podSelector"], labels) for rule in spec.get(direction, ())]
    return {port["port"] for rule in rules if peer is None or peer in str(rule) for port in rule["ports"]}


@KINDS
def test_only_pages_and_sender_routes_are_published(kind):
    rules = list_published(kind)
    for path in ("/static/console.css", "/openapi.json", *(path for _, path in PAGES)):
        assert route(rules, "bridge.example", path) == {("console", 8001)}
    for path in ("/metrics", "/health/ready"):
        assert route(rules, "bridge.example", path) == set()
    for path in ("/v1/trusts/999/plan", "/v1/needs"):
        assert route(rules, "bridge.example", path) == {("console", 8001)}  # only for console tokens
    for _, path in SENDER_ROUTES:
        assert route(rules, "ingest.example", path) == {("ingest", 8001)}
    for service in ("console", "ingest"):
        assert read_env(EVERYTHING, service)["ESRBRIDGE_PUBLIC_PORT"] == "8001"
        assert {"name": "public", "containerPort": 8001} in pods()[service]["spec"]["containers"][0]["ports"]
        assert list_ports(EVERYTHING, service, "ingress", "ingress-nginx") == {8001}


@KINDS
def test_the_api_of_the_console_is_published_on_request(kind):
    values = EVERYTHING.replace("ingestHost:", "consoleApi: true, ingestHost:")
    rules = list_published(kind, values)
    assert route(rules, "bridge.example", "/v1/trusts/999/needs") == {("console", 8000)}
    assert route(rules, "bridge.example", "/metrics") == set()
    assert list_ports(values, "console", "ingress", "ingress-nginx") == {8000, 8001}
    assert list_ports(values, "ingest", "ingress", "ingress-nginx") == {8001}


def test_the_usual_ports_of_mail_are_open():
    assert {25, 443, 465, 587} <= list_ports("{}", "console", "egress")


def test_ports_named_in_settings_are_open():
    console = {"mail": {"host": "mail.example", "port": 2525}, "services": {"people": "http://people:8002"}}
    hooks = [{"webhook": "https://hooks.example:8443/a"}, {"webhook": "http://hooks.example/b"}]
    settings = {"console": console, "all_trusts": {"esr": {"port": 2222}}}
    files = {
        "config": {"files": {"bridge.yaml": yaml.safe_dump(settings) + "# port: 1234\n"}},
        "trusts": {"files": {"999.yaml": yaml.safe_dump({"vpd": "999", "notify": hooks})}},
        "defaults": {"env": {"HTTPS_PROXY": "http://proxy.example:8080"}},
    }
    values = yaml.safe_dump(files)
    assert list_ports(values, "console", "egress") - list_ports("{}", "console", "egress") == {
        80,
        2222,
        2525,
        8080,
        8443,
    }
    assert list_ports(values, "people", "egress") == list_ports("{}", "people", "egress")


def test_a_proxy_is_used_and_reachable_by_the_services_that_call_out():
    values = "proxy: {url: 'http://proxy.example:3128', noProxy: [lms.example], login: {secret: proxy, key: login}}"
    for service in ("ingest", "outbound", "console"):
        env = read_env(values, service)
        assert env["HTTPS_PROXY"] == env["HTTP_PROXY"] == "http://$(PROXY_LOGIN)@proxy.example:3128"
        assert list(env).index("PROXY_LOGIN") < list(env).index("HTTPS_PROXY")  # or Kubernetes does not expand it
        assert env["NO_PROXY"] == ".svc,.cluster.local,lms.example"
        assert 3128 in list_ports(values, service, "egress")
    assert "PROXY" not in str(read_env(values, "people"))


def test_compose_gives_every_service_the_authorities():
    services = yaml.safe_load((ROOT / "deploy/compose/authorities.yml").read_text())["services"]
    assert services.keys() == pods().keys()
    for service in services.values():
        assert f":{service['environment']['ESRBRIDGE_CA_FILE']}:ro" in service["volumes"][0]
