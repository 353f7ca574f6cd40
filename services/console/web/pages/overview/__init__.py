"""Overview pages: last night's summary, the needs-attention list and acknowledgements."""
