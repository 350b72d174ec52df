"""``canopsis why``, and the words that the trial of notification rules shares with it."""
