"""The first pages: last night, what needs attention, and its acknowledgement."""
