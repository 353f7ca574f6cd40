"""Driver ``totara-hr-import``: writes accounts, jobs and hierarchies as files for HR Import."""
