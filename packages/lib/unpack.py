"""Unpack a verified tar archive or Debian package without bzip2, xz or dpkg. Usage: unpack.py FILE FOLDER"""

from __future__ import annotations

import io
import sys
import tarfile
from pathlib import Path

AR_SIGNATURE = b"!<arch>\n"
AR_HEADER_BYTES = 60


def read_tar(path: Path) -> bytes:
    """Return the file's content or, for a Debian package, the member of its ar archive that holds the files."""
    with path.open("rb") as file:
        if file.read(len(AR_SIGNATURE)) != AR_SIGNATURE:
            return path.read_bytes()
        while header := file.read(AR_HEADER_BYTES):
            size = int(header[48:58])
            if header.startswith(b"data.tar"):
                return file.read(size)
            file.seek(size + size % 2, io.SEEK_CUR)
    sys.exit(f"{path} has no data.tar")


if __name__ == "__main__":
    with tarfile.open(fileobj=io.BytesIO(read_tar(Path(sys.argv[1])))) as archive:
        # Python before 3.11.4 has no extraction filters.
        archive.extraction_filter = getattr(tarfile, "tar_filter", None)
        archive.extractall(sys.argv[2])  # noqa: S202 - the caller has verified the checksum
