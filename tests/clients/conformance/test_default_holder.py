"""An operator can find the host of a holder that has no name of its own."""

import re
import socket
import subprocess

from frameworks import client_of
from java_client import JAVA, classpath
from services import PROBES

HOST = re.escape(socket.gethostname().split(".")[0])


def test_python__names_its_host_unless_it_has_a_name(place):
    with client_of(place) as unnamed, client_of(place, name="billing") as named:
        assert re.fullmatch(rf"python-{HOST}\.\w{{16}}", unnamed.holder)
        assert re.fullmatch(r"billing\.\w{16}", named.holder)


def test_java__names_its_host(place):
    program = [*JAVA, "-cp", classpath(PROBES / "DefaultHolder.java"), "DefaultHolder"]
    printed = subprocess.check_output([*program, place.kafka.brokers, place.prefix], text=True, timeout=120)
    assert re.fullmatch(rf"java-{HOST}\.\w{{16}}\n", printed)
