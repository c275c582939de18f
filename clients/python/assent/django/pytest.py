"""Gives the test databases of pytest-django a cluster of their own: pytest -p assent.django.pytest"""

from typing import Iterator

import pytest

from .testing import sandbox


@pytest.fixture(scope="session", autouse=True)
def assent_sandbox(django_db_setup: None) -> Iterator[None]:
    with sandbox():
        yield
