"""A streaming reader of Excel workbooks (.xlsx); docs/adr/0039-streaming-workbook-reader.md says why it is our own."""
