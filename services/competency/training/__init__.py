"""What a person has done: translation between ESR and the LMS, mappings, renewal, recalls, sharing and uploads."""
