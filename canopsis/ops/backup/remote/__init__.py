"""Archives on another host or in an S3 bucket."""
