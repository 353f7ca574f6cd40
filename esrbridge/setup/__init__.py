"""Setting up a trust: ``esrbridge init``, ``doctor`` and ``schema``."""
