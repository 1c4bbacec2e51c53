"""Emulators of the three clouds' stores, each with a Python that has Django and the cloud's library."""

import contextlib
import socket
import sys

from cache import cached
from file_service import STORAGES
from processes import Child, free_port, run
from waiting import eventually

LIBRARIES = [STORAGES, "django==6.1.4", "confluent-kafka==2.16.2"]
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


@contextlib.contextmanager
def emulated(cloud, folder):
    """Yields the environment for its clients, in which ADDRESS is its URL."""
    port = free_port()
    address = f"http://127.0.0.1:{port}"
    environment = {"ADDRESS": address, "STORAGE_EMULATOR_HOST": address, "AWS_ENDPOINT_URL": address}
    environment |= {"AWS_EC2_METADATA_DISABLED": "true", "AWS_ACCESS_KEY_ID": "x", "AWS_SECRET_ACCESS_KEY": "x"}
    environment |= {"AZURITE_ACCOUNTS": "shop:c2VjcmV0", "NO_GCE_CHECK": "true"}
    # The libraries are too large to compile in advance, so each module keeps the bytecode of its first use.
    environment["PYTHONDONTWRITEBYTECODE"] = ""
    server = Child(cloud, emulator(cloud, port), folder / f"{cloud}.log", env=environment, cwd=folder).start()
    try:
        eventually(lambda: listens(port), 120, "the emulator listens")
        yield environment
    finally:
        server.kill()
