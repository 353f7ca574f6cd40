"""The REST web service protocol of Moodle, which Totara has inherited and its plugin also uses."""
