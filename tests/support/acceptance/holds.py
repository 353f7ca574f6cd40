"""Listing, showing and deciding holds in a story."""

WHY = ("--why", "agreed with HR")


def list_holds(trust):
    return {hold["id"]: hold for hold in trust.run("approvals list", "--json")["holds"]}


def show(trust, hold_id, *options):
    return trust.run("approvals show", hold_id, *options, "--json")


def decide(trust, decision, hold, *options, code=0):
    arguments = (hold["id"], "--checksum", hold["checksum"], *WHY, *options, "--json")
    return trust.run(f"approvals {decision}", *arguments, code=code)


def answer(trust, decision, hold_id):
    """Decide the whole of a hold as it stands."""
    return decide(trust, decision, show(trust, hold_id))
