"""``esrbridge demo``: three nights of a fictional trust, from the full file to ESR's confirmations.

Only the two ends are simulated: the sandbox ESR writes and confirms files, and the sandbox LMS stores accounts and
certifications and simulates learners. Both persist their state, so a second run changes nothing.
"""
