"""Atomic blocks, their retries and snapshots. This folder knows nothing about frameworks."""
