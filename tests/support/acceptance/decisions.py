"""What an operator sees and decides in a story."""

WHY = ("--why", "checked")


def list_issues(trust):
    return {issue["what"]: issue["number"] for issue in trust.report["trusts"][trust.vpd]["needs_somebody"]}


def decide(trust, verdict):
    (hold,) = trust.run("approvals list", "--json")["holds"]
    trust.run(f"approvals {verdict}", hold["id"], "--checksum", hold["checksum"], *WHY, "--json", code=None)
