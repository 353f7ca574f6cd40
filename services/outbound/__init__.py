"""All outgoing data: the LMS's desired state, and completion files for ESR."""
