"""Other matchers to compare with. They need the dependency group ``bench-matching``."""
