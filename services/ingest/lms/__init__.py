"""Input from the LMS: completion files, certification reports and completions over HTTP."""
