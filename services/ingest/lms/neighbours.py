"""Recognises the rows of other trusts in the export of a shared LMS site. No I/O."""

from collections.abc import Container


def is_neighbours_account(idnumber: str, neighbours: Container[str]) -> bool:
    """Return whether an idnumber is ``<VPD>-<person ID>`` for one of the trusts in ``neighbours``."""
    vpd, _, person_id = idnumber.partition("-")
    return bool(person_id) and vpd in neighbours
