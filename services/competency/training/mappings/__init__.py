"""Versioned mappings between competences and certifications: draft, validate, preview and apply."""
