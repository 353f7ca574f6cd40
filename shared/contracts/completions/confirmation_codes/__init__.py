"""The meaning of the codes in ESR's confirmations, for operators and for the resend rules."""
