"""One person's training record: a row for each subject, with the training that counts or not."""
