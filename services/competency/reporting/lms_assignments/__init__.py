"""Who must do what according to the LMS: Totara's assignments and Moodle's enrolments, with their history."""
