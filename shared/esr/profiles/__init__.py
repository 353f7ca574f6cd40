"""The built-in profiles, one per YAML file. See ``shared.esr.profile.load_profile``."""
