"""Gives errors at the commit the types that Django applications catch."""

from contextlib import contextmanager
from operator import attrgetter
from typing import Any, Iterable, Iterator

from django.db import Error, OperationalError

from ..errors import Aborted, Refused
from ..transport.http import Transport
from .wrappers import is_test_database

ADVICE = ('Test databases need a cluster of their own: set TEST_RUNNER = "assent.django.testing.Runner", '
          "or run pytest with -p assent.django.pytest")
NO_SUCH_TABLE = (1146,)  # The prepare fails with this error if a MariaDB or MySQL database has no journal.


class AbortedError(Aborted, OperationalError):
    """An abort in Django's own atomic block."""


class RefusedError(Refused, OperationalError):
    """A refusal in Django's own atomic block."""


def operational(error: Aborted | Refused) -> Exception:
    """Unknown and Mixed have no such type, because applications repeat a transaction after an OperationalError."""
    return (AbortedError if isinstance(error, Aborted) else RefusedError)(*error.args)


def marked_for_rollback(alias: str) -> Aborted:
    return Aborted({"reason": "SQL_FAILED", "message": f"Django has marked the transaction in {alias!r} for rollback"})


def error_type(of_django: type[Error], of_driver: type[Exception]) -> Any:
    """Returns a subclass of both types. Its instances show the attributes of their cause, which the driver raised."""
    members: dict[str, Any] = {name: property(attrgetter(f"__cause__.{name}"))
                               for name in ("pgcode", "pgerror", "cursor", "diag", "pgconn", "pgresult")
                               if hasattr(of_driver, name)}
    members["__module__"] = of_django.__module__
    members["__reduce__"] = lambda self: (of_django, self.args)  # Pickle cannot find this class by its name.
    return type(of_django.__name__, (of_driver, of_django), members)


@contextmanager
def django_errors(wrappers: Iterable[Any]) -> Iterator[None]:
    """Gives a driver's error the type that Django would raise, in addition to its own."""
    try:
        yield
    except Exception as error:
        for wrapper in [] if isinstance(error, Error) else wrappers:
            try:
                wrapper.wrap_database_errors.__exit__(type(error), error, None)
            except Error as translated:
                both = error_type(type(translated), type(error))(*error.args)
                vars(both).update(vars(error))
                raise both from error
        raise


def translated(wrappers: Iterable[Any], error: Exception) -> Exception:
    try:
        with django_errors(wrappers):
            raise error
    except Exception as result:
        return result


@contextmanager
def advice_for_tests(wrappers: Iterable[Any]) -> Iterator[None]:
    try:
        yield
    except Exception as error:
        if Transport.redirect is None and any(map(is_test_database, wrappers)):
            if isinstance(error, (Aborted, Refused)) and error.reason in ("SQL_FAILED", "CONNECTION"):
                error.message += f". {ADVICE}"
                error.args = ({**error.args[0], "message": error.message},)
            elif error.args[:1] == NO_SUCH_TABLE:
                error.args += (ADVICE,)
        raise
