"""Turns librdkafka's lines about failed connections into one explanation, and then one line a minute."""

import logging
import math
import re
import threading
import time

from .. import _messages as messages

REPEAT_S = 60
NEW_OUTAGE_S = 300  # A failure after so long a silence is explained again.
_UNREACHABLE = re.compile(r"Connect to .* failed|Failed to (resolve|connect)|setup timed out|brokers are down")


class OutageLog(logging.Filter):
    """A filter for librdkafka's logger. It lets everything else pass, such as a failed login."""

    def __init__(self, log: logging.Logger) -> None:
        super().__init__()
        self._log = log
        self._lock = threading.Lock()
        self._logged_at = -math.inf

    def filter(self, record: logging.LogRecord) -> bool:
        cause = record.getMessage()
        if record.levelno <= logging.DEBUG or not _UNREACHABLE.search(cause):
            return True
        with self._lock:
            silence_s = time.monotonic() - self._logged_at
            if silence_s < REPEAT_S:
                return False
            self._logged_at = time.monotonic()
        if silence_s < NEW_OUTAGE_S:
            self._log.warning(messages.KAFKA_STILL_UNREACHABLE(cause))
        else:
            self._log.warning(messages.KAFKA_UNREACHABLE("LEASEHOLD_ENABLED=false", cause))
        return False
