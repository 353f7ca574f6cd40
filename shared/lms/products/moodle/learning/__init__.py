"""Records training in Moodle as competency ratings."""
