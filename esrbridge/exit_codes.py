"""Exit codes: success; dead letters, or files held, quarantined or refused; could not run."""

from typing import Final

SUCCESS: Final = 0
ATTENTION: Final = 1
FAILED: Final = 2
