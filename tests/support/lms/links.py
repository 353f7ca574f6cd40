"""The certifications' keys for a writer under test."""


async def load_no_links():
    """Before the first poll, each key is the present ID number."""
    return ()
