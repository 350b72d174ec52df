"""The state of notification delivery: locks and rate limits per receiver, digests, results and tickets."""
