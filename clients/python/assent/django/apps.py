"""The entry of INSTALLED_APPS."""

from typing import Any

from django.apps import AppConfig

from .nesting import install


class AssentConfig(AppConfig):
    name = "assent.django"
    label = "assent"

    def __init__(self, *arguments: Any) -> None:
        """Models are imported before ready() is called, and their decorators must already be checked."""
        super().__init__(*arguments)
        install()
