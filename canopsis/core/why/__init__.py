"""What an alarm has led to, and what it would lead to: for people who ask why."""
