"""Sends notifications about issues by e-mail, chat or webhook."""
