"""Simulates the plugin in ``lms-plugins/moodle``. A call is one transaction, which stands for its lock."""
