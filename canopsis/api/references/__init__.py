"""Routes that list and replace the uses of an item, and list the references that lead nowhere."""
