"""Listing and applying a plan in a story."""

WHY = ("--why", "agreed with the trust", "--json")


def list_items(plan, kind, *keys):
    return sorted(tuple(item[key] for key in keys) for item in plan["items"] if item["kind"] == kind)


def apply(trust, stage):
    status = trust.run("go-live apply", "--stage", stage, *WHY, code=None)  # open questions give exit code 1
    (progress,) = (entry for entry in status["stages"] if entry["stage"] == stage)
    assert (progress["state"], progress["remaining"], progress["refused"]) == ("approved", 0, 0), status
    return status
