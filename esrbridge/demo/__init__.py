"""``esrbridge demo``: the nights of a fictional trust, from the full file to ESR's confirmations.

Only the two ends are simulated: ESR writes and confirms files, and Totara stores accounts and certifications and has
learners. Both keep their state in the folder, so the console and later nights go on from it.
"""
