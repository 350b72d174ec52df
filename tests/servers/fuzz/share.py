"""Settings for the size and seed of a fuzzing run."""

import os

TOTAL = int(os.environ.get("CANOPSIS_TEST_HOSTILE", "3000"))
"""The number of inputs of each kind."""

SEED = int(os.environ.get("CANOPSIS_TEST_SEED", "2015"))
"""The same seed generates identical messages."""

FIRST = int(os.environ.get("CANOPSIS_TEST_FIRST", "0"))
"""The index of the first input. Set it to reproduce a failure of a long run quickly."""

BLOCK = max(1, min(500, TOTAL // 12))
"""The number of inputs sent between checks of the results."""

PROGRESS_INTERVAL = 10 * BLOCK
"""The number of inputs between progress reports."""

BLOCK_TIMEOUT = 180.0
"""Seconds allowed for a block to be stored or dead-lettered, even on a very busy host."""
