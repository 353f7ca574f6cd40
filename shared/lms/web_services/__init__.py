"""Moodle's REST web service protocol, which Totara inherits and the Totara plugin also uses."""
