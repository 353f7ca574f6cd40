"""ESR and LMS simulators for demos and tests, which the services never import."""
