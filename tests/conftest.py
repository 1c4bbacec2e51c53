"""Offers the shared fixtures to every test."""

from fixtures import *  # noqa: F403
from mysql_fixtures import *  # noqa: F403
