# The full file that a readiness report makes from spreadsheets, whose names may have any character.
extends: esr-cstf
physical:
  encoding: utf-8
  quoting: when_needed
records:
  ASA:
    change:
      - user_assignment_status O
