"""Runs SQL on a stopped node's database and gives the pages valid checksums: tamper.py FILE SQL."""

import sqlite3
import struct
import sys
from pathlib import Path

PAGE = 4096
WORDS = 510
MASK = 2**64 - 1

path = Path(sys.argv[1])
db = sqlite3.connect(path)
db.executescript(sys.argv[2])
db.close()

# This is page_quick_sum() of lib/storage/sqlite/pages.c. The last word is the file's salt.
data = bytearray(path.read_bytes())
salt = struct.unpack_from(f"<{WORDS}Q", data)[-1]
for start in range(0, len(data), PAGE):
    total = start // PAGE + 1
    for word in (*struct.unpack_from(f"<{WORDS - 1}Q", data, start), salt):
        total = (total ^ word) * 0x9E3779B97F4A7C15 & MASK
        total ^= total >> 32
    struct.pack_into("<3Q", data, start + PAGE - 24, salt, total, total ^ MASK)
path.write_bytes(data)
