"""Reads from a profile how ESR finds and changes the records that it was sent."""

from services.outbound.model.completions import EsrInterface
from shared.esr.profile import Profile


def describe_interface(profile: Profile) -> EsrInterface:
    """Return what the rules need to know of a profile."""
    return EsrInterface()
