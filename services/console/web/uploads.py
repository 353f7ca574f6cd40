"""Parses file upload forms with Starlette, keeping uploads in memory because they contain personal data."""

import asyncio
from collections.abc import AsyncGenerator
from dataclasses import dataclass
from typing import Final

from starlette.datastructures import Headers
from starlette.formparsers import MultiPartException, MultiPartParser

from shared.formats.parsing.text import decode_text

MAX_TEXT_FORM_BYTES: Final = 1024 * 1024
"""Size limit for a form whose file is decoded as text."""
MAX_FILE_FORM_BYTES: Final = 16 * 1024 * 1024 + 10_000
"""Size limit for a form whose file is forwarded unchanged."""
MAX_FIELDS: Final = 20


@dataclass(frozen=True, slots=True)
class Upload:
    """An uploaded file. The name and content are empty if no file was selected."""

    name: str = ""
    content: bytes = b""


async def parse_form(
    content_type: str, body: bytes, *, decode_files: bool = True
) -> tuple[dict[str, str], dict[str, Upload]]:
    """Parse a multipart form into its fields and files, both keyed by field name.

    The caller must limit the size of ``body``. If ``decode_files`` is true, each file's field contains its text,
    decoded from any common editor encoding. Otherwise the field is empty.

    Raises NotTextError if a file cannot be decoded, or ValueError if the form is malformed.
    """

    async def stream_body() -> AsyncGenerator[bytes, None]:
        yield body

    headers = Headers({"content-type": content_type})
    parser = MultiPartParser(
        headers, stream_body(), max_files=MAX_FIELDS, max_fields=MAX_FIELDS, max_part_size=len(body)
    )
    parser.spool_max_size = len(body)  # stop Starlette from spooling large files to disk
    try:
        form = await parser.parse()
    except MultiPartException:
        raise ValueError("malformed form") from None
    fields, files = {}, {}
    try:
        if not 0 < len(form) == len(form.multi_items()) <= MAX_FIELDS:
            raise ValueError("the form has no fields, too many fields or a duplicate field")
        for name, value in form.items():
            if isinstance(value, str):
                fields[name] = value
                continue
            content = await value.read()
            fields[name] = await asyncio.to_thread(decode_text, content) if decode_files else ""
            if value.filename:
                files[name] = Upload(value.filename.replace("\\", "/").rpartition("/")[2], content)
    finally:
        await form.close()
    return fields, files
