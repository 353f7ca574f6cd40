"""The version of this release."""

from typing import Final

RELEASE: Final = "0.7.0"
