"""Distinguishes a full file from the request for it, where both may have the same name.

Public readers of GO files disagree: one treats a file named like the request (``GDR``) as the seed, others expect full
files named ``GOF``. A request is a single line, so the start of the file decides.
"""

from pathlib import Path

from shared.esr.lines import open_content, read_lines
from shared.esr.profile import Profile
from shared.esr.specification.layout import Kind


def kind_of(profile: Profile, code: str, content: Path | bytes) -> Kind:
    """Return the actual kind of a file whose name contains ``code``. Raises OSError like ``open``.

    It is the request's ``seed`` if there is a second line, or if the first is a full file's header.
    """
    kind = profile.kinds[code]
    if kind.seed is None:
        return kind
    seed = profile.kinds[kind.seed]
    delimiters = len(profile.records[seed.header].columns) - 1
    with open_content(content) as file:
        lines = (line for line, _ in read_lines(file) if line is None or line.strip())
        first = next(lines, b"")
        has_second_line = next(lines, b"") != b""
    long_header = first is not None and first.count(profile.for_kind(seed.code).delimiter.encode("ascii")) == delimiters
    return seed if has_second_line or long_header else kind
