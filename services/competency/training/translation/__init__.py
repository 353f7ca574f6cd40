"""Translates training records between ESR and the LMS. No I/O."""
