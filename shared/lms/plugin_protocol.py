"""The version of the requests and responses that the bridge needs from its plugins for Totara and Moodle."""

from typing import Final

from shared.errors import LmsMisconfiguredError

MIN_PROTOCOL: Final = 9


def build_outdated_error(product: str) -> LmsMisconfiguredError:
    """Return the error that makes a site's work wait until its plugin is upgraded."""
    return LmsMisconfiguredError(
        f"The ESR Bridge plugin in {product} is out of date. Install the plugin from this release. The site's work "
        "waits until then.",
        "plugin-old",
    )


def require_protocol(product: str, protocol: int) -> None:
    """Raise LmsMisconfiguredError if the protocol that a plugin reports is below the minimum."""
    if protocol < MIN_PROTOCOL:
        raise build_outdated_error(product)
