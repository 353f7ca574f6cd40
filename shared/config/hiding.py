"""Which values of the settings are not shown. Secrets belong in files, but one may be typed in the wrong place."""

import re
from typing import Final

SECRET_KEY: Final = re.compile(r"(password|secret|token|passphrase|credential|private_key)(?!.*_file$)")

URL_SECRET: Final = re.compile(r"(?<=://)[^/@\s]+@|(?<=\?)[^\s=]+=\S+")
"""A URL's login, or its query."""

LISTS_OF_PEOPLE: Final = ("assignment_numbers",)
