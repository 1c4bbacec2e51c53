# ctest: LABEL clients,slow TIMEOUT 1800 TAKES 60
"""Runs hosts/clouds.py: the storage classes of django-storages, each before an emulator of its cloud."""

import contextlib
import socket
import sys
from pathlib import Path

import pytest

from cache import cached
from file_service import STORAGES
from java_client import ROOT
from processes import Child, free_port, run
from waiting import eventually

LIBRARIES = [STORAGES, "django==5.2.*", "confluent-kafka==2.16.2"]
OF_CLOUD = {
    "s3": ["boto3==1.45.11", "moto[s3]==5.2.7", "flask", "flask-cors"],
    "google": ["google-cloud-storage==3.18.2", "gcp-storage-emulator==2026.7.19"],
    "azure": ["azure-storage-blob==12.31.1"],
}
AZURITE = "azurite@3.35.0"


def programs(cloud="s3"):
    def install(folder):
        run([sys.executable, "-m", "venv", folder])
        run([folder / "bin/pip", "install", "--quiet", "--no-compile", *LIBRARIES, *OF_CLOUD[cloud]])

    return cached(f"cloud-{cloud}-1", install) / "bin"


def azurite():
    install = ["npm", "install", "--no-audit", "--no-fund", "--ignore-scripts", AZURITE, "--prefix"]
    return cached(AZURITE, lambda folder: run([*install, folder])) / "node_modules/.bin/azurite-blob"


def emulator(cloud, port):
    python = programs(cloud) / "python"
    if cloud == "s3":
        return [python, "-m", "moto.server", "-H", "127.0.0.1", "-p", port]
    if cloud == "google":
        return [python, "-m", "gcp_storage_emulator", "start", "--host=127.0.0.1", f"--port={port}", "--in-memory"]
    options = ["--inMemoryPersistence", "--disableTelemetry", "--skipApiVersionCheck"]
    return [azurite(), "--blobHost", "127.0.0.1", "--blobPort", port, *options]


def listens(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


@pytest.mark.parametrize("location", ["", "media"])
@pytest.mark.parametrize("cloud", ["s3", "google", "azure"])
def test_storage(tmp_path, cloud, location):
    port = free_port()
    environment = {"PYTHONPATH": f"{ROOT}/clients/python/src", "CLOUD": cloud, "ADDRESS": f"http://127.0.0.1:{port}"}
    environment |= {"AWS_EC2_METADATA_DISABLED": "true", "STORAGE_EMULATOR_HOST": environment["ADDRESS"]}
    environment |= {"AZURITE_ACCOUNTS": "shop:c2VjcmV0", "NO_GCE_CHECK": "true", "LOCATION": location}
    with contextlib.ExitStack() as ending:
        server = Child(cloud, emulator(cloud, port), tmp_path / "log", env=environment, cwd=tmp_path).start()
        ending.callback(server.kill)
        eventually(lambda: listens(port), 120, "the emulator listens")
        said = run([programs(cloud) / "python", "-B", Path(__file__).parent / "hosts/clouds.py"], env=environment)
    assert "Ran 7 tests" in said
