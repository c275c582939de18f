"""Branches on the connections of each database driver. This folder knows nothing about blocks or frameworks."""
