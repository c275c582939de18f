"""Requests to the gateways. This folder knows nothing about blocks or drivers."""
