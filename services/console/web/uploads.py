"""Reads forms that contain a file, with Starlette's parser. Uploads hold personal data, so they stay in memory."""

import asyncio
from collections.abc import AsyncGenerator
from dataclasses import dataclass
from typing import Final

from starlette.datastructures import Headers
from starlette.formparsers import MultiPartException, MultiPartParser

from shared.formats.parsing.text import decode_text

MAX_TEXT_FORM_BYTES: Final = 1024 * 1024
"""Maximum bytes of a form whose file is read as text."""
MAX_FILE_FORM_BYTES: Final = 16 * 1024 * 1024 + 10_000
"""Maximum bytes of a form whose file is passed on unchanged."""
MAX_FIELDS: Final = 20


@dataclass(frozen=True, slots=True)
class Upload:
    """A file as the browser sent it. Name and content are empty if no file was chosen."""

    name: str = ""
    content: bytes = b""


async def parse_form(
    content_type: str, body: bytes, *, decode_files: bool = True
) -> tuple[dict[str, str], dict[str, Upload]]:
    """Return the fields of a multipart form, and its files by field name. The caller limits the size of ``body``.

    With ``decode_files``, a file's field holds its text, from any encoding that editors save in; otherwise it is empty.
    Raises NotTextError for a file that cannot be decoded, and ValueError for a malformed form.
    """

    async def stream_body() -> AsyncGenerator[bytes, None]:
        yield body

    headers = Headers({"content-type": content_type})
    parser = MultiPartParser(
        headers, stream_body(), max_files=MAX_FIELDS, max_fields=MAX_FIELDS, max_part_size=len(body)
    )
    parser.spool_max_size = len(body)  # Starlette would move a larger file to disk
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
