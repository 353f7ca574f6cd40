"""Listing and deciding prior learning in a story."""


def list_held(trust):
    return {change["person_id"] for change in trust.run("approvals show", "esr-completions", "--json")["changes"]}


def decide(trust, verdict, *options, hold="esr-completions"):
    checksum = trust.run("approvals show", hold, "--json")["checksum"]
    trust.run(f"approvals {verdict}", hold, "--checksum", checksum, "--why", "checked", "--json", *options)
