"""Two products in one service: ``training`` translates between ESR and the LMS, and ``reporting`` shows compliance."""
