"""Driver ``totara-hr-import``: accounts, jobs and hierarchies as files for HR Import."""
