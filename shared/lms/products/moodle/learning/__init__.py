"""Learning in Moodle, as competency ratings."""
