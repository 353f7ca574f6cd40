"""Parses file upload forms with Starlette, keeping uploads in memory because they contain personal data."""

import asyncio
import io
import sys
from collections.abc import AsyncIterator
from dataclasses import dataclass, field
from typing import Final

from starlette.datastructures import UploadFile
from starlette.formparsers import MultiPartException, MultiPartParser
from starlette.requests import Request

from shared.formats.parsing.text import decode_text

MAX_TEXT_FORM_BYTES: Final = 1024 * 1024
"""Size limit for a form whose file is decoded as text."""
MAX_SPREADSHEET_BYTES: Final = 16 * 1024 * 1024
"""Size limit for a form whose file the console reads itself."""
MAX_FIELDS: Final = 20
MAX_UPLOAD_SECONDS: Final = 900
"""Large uploads take turns, so a stalled one must end."""
_CHUNK_BYTES: Final = 256 * 1024


@dataclass(frozen=True, slots=True)
class Upload:
    """An uploaded file. The name and content are empty if no file was selected."""

    name: str = ""
    file: UploadFile = field(default_factory=lambda: UploadFile(io.BytesIO()))

    async def stream(self) -> AsyncIterator[bytes]:
        """Yield the content without making a second copy of it."""
        while chunk := await self.file.read(_CHUNK_BYTES):
            yield chunk


async def parse_form(request: Request, *, decode_files: bool = True) -> tuple[dict[str, str], dict[str, Upload]]:
    """Parse a multipart form into its fields and files, both keyed by field name.

    The caller must limit the size of the request. If ``decode_files`` is true, each file's field contains its text,
    decoded from any common editor encoding. Otherwise the field is empty, and the caller must close the file.

    Raises NotTextError if a file cannot be decoded, ValueError if the form is malformed, or TimeoutError.
    """
    parser = MultiPartParser(
        request.headers,
        request.stream(),
        max_files=MAX_FIELDS,
        max_fields=MAX_FIELDS,
        max_part_size=MAX_TEXT_FORM_BYTES,
    )
    parser.spool_max_size = sys.maxsize  # stop Starlette from spooling large files to disk
    try:
        async with asyncio.timeout(MAX_UPLOAD_SECONDS):
            form = await parser.parse()
    except MultiPartException:
        raise ValueError("malformed form") from None
    if not 0 < len(form) == len(form.multi_items()) <= MAX_FIELDS:
        await form.close()
        raise ValueError("the form has no fields, too many fields or a duplicate field")
    fields, files = {}, {}
    for name, value in form.items():
        if isinstance(value, str):
            fields[name] = value
        elif decode_files:
            content = await value.read()
            await value.close()
            fields[name] = await asyncio.to_thread(decode_text, content)
        else:
            fields[name] = ""
            files[name] = Upload((value.filename or "").replace("\\", "/").rpartition("/")[2], value)
    return fields, files
