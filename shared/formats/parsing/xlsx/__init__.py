"""A streaming reader for Excel workbooks (.xlsx). See docs/adr/0039-streaming-workbook-reader.md for the rationale."""
