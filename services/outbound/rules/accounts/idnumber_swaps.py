"""Decides how accounts get idnumbers that they hold from each other, as after an upload whose rows had slipped."""

from collections.abc import Sequence

from msgspec import structs

from services.outbound.model.changes import Change
from services.outbound.rules.accounts.idnumbers import gives_site_idnumber
from shared.lms.linking_port import IdnumberChange

Renumbering = Change[IdnumberChange]


def list_swaps(refused: Sequence[Renumbering], written: Sequence[Renumbering]) -> list[Renumbering]:
    """Return the refused changes whose idnumber has been given up since, or would be if they were all made."""
    swaps = [change for change in refused if gives_site_idnumber(change)]
    while True:
        released = {change.before.lms_idnumber for change in (*swaps, *written)}
        possible = [change for change in swaps if change.after.idnumber in released]
        if len(possible) == len(swaps):
            return swaps
        swaps = possible


def decide_releases(swaps: Sequence[Renumbering]) -> list[Renumbering]:
    """Return the changes that give an account its key for the moment, so that another can have its idnumber."""
    wanted = {change.after.idnumber for change in swaps}
    releases = []
    for change in swaps:
        if change.before.lms_idnumber in wanted:
            interim = IdnumberChange(change.after.lms_id, change.key, change.after.is_imported)
            releases.append(structs.replace(change, after=interim, overwrites=None))
    return releases
