"""What the sender keeps beside the notifications: who works on a lane, what it sent lately, and digests."""
