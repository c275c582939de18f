"""Verifies the signature of a call, as the Standard Webhooks specification describes."""

import base64
import hmac
import os
import re
from pathlib import Path
from typing import Mapping, Sequence

TOLERANCE_SECONDS = 300


def read_secrets(path: str | os.PathLike[str]) -> list[str]:
    """Returns the secrets in a file, which has one on each line.

    Raises OSError if the file cannot be read, and ValueError if it is not in UTF-8.
    """
    try:
        return split_secrets(Path(path).read_text("utf-8"))
    except UnicodeDecodeError:  # That error would quote the secrets.
        raise ValueError(f"{path} is not in UTF-8; convert it with 'iconv -f ENCODING -t UTF-8'") from None


def split_secrets(text: str) -> list[str]:
    """Ignores comments, quotes and a byte order mark."""
    return re.sub("#[^\r\n]*|[\"'\ufeff]", " ", text).split()


def key_of(secret: str) -> bytes:
    """Raises ValueError if the secret is malformed. The message does not contain the secret."""
    match = re.fullmatch("whsec_([A-Za-z0-9+/]{32,86})={0,2}", secret.strip())
    if match is None or len(match[1]) % 4 == 1:
        raise ValueError("a secret must be whsec_ followed by the base64 of 24 to 64 bytes")
    return base64.b64decode(match[1] + "==")


def is_authentic(keys: Sequence[bytes], headers: Mapping[str, str], body: bytes, now: float) -> bool:
    """The headers' names must be in lower case. `now` is in Unix seconds."""
    id, timestamp, signatures = (headers.get(f"webhook-{name}", "") for name in ("id", "timestamp", "signature"))
    if not (id + signatures).isascii() or not re.fullmatch("[0-9]{1,15}", timestamp):
        return False
    if abs(now - int(timestamp)) > TOLERANCE_SECONDS:
        return False
    signed = f"{id}.{timestamp}.".encode() + body
    expected = [b"v1," + base64.b64encode(hmac.digest(key, signed, "sha256")) for key in keys]
    return any(hmac.compare_digest(ours, theirs) for ours in expected for theirs in signatures.encode().split())
