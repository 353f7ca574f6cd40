"""Driver ``moodle-plugin`` and its feed, which use the typed functions of the plugin in ``lms-plugins/moodle``."""
