"""Sample responses for the console's resync pages."""

from services.console.peers import SERVICES as PEERS

PAGE = "/trusts/991/retelling"
PENDING = [{"part": "people", "asked_at": "2026-03-04T07:00:00+00:00", "who": "sam", "why": "a lost broker"}]
RESPONSES = {f"{service}/retelling": [] for service in PEERS} | {
    f"POST {service}/retelling": PENDING for service in PEERS
}
