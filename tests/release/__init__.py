"""The release run: everything that .ci/run leaves out, divided into units whose results are kept."""
