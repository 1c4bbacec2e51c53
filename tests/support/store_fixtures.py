"""A real S3-compatible server, and boto3 with credentials of its own."""

import importlib
import os
import sys

import pytest

import conda
from cache import cached
from processes import Child, free_port, run
from waiting import eventually

__all__ = ["boto3", "store"]

BOTO3 = "boto3==1.40.0"
SETTINGS = {
    "AWS_ACCESS_KEY_ID": "sweep",
    "AWS_SECRET_ACCESS_KEY": "sweep-secret",
    "AWS_DEFAULT_REGION": "us-east-1",
    "AWS_CONFIG_FILE": os.devnull,
    "AWS_SHARED_CREDENTIALS_FILE": os.devnull,
    "AWS_EC2_METADATA_DISABLED": "true",
    "no_proxy": "127.0.0.1",
}


@pytest.fixture
def boto3(monkeypatch):
    def install(folder):
        run([sys.executable, "-m", "venv", folder])
        run([folder / "bin/pip", "install", "--target", folder / "packages", BOTO3])

    packages = str(cached(BOTO3.replace("==", "-"), install) / "packages")
    for name, value in {**SETTINGS, "PYTHONPATH": packages}.items():
        monkeypatch.setenv(name, value)
    monkeypatch.syspath_prepend(packages)
    return importlib.import_module("boto3")


@pytest.fixture
def store(boto3, tmp_path):
    weed = conda.environment("seaweedfs", "seaweedfs=4.18", alternative="leave this test out") / "bin/weed"
    parts = ("master", "volume", "filer", "s3")
    ports = {f"{part}.port{suffix}": free_port() for part in parts for suffix in ("", ".grpc")}
    command = [weed, "-logtostderr", "server", "-s3", "-dir=.", "-ip=127.0.0.1"]
    command += ["-master.telemetry=false", "-s3.port.iceberg=0"]
    command += ["-master.volumeSizeLimitMB=8", "-volume.max=30", "-filer.localSocket=filer", "-s3.localSocket=s3"]
    command += [f"-{name}={port}" for name, port in ports.items()]
    server = Child("SeaweedFS", command, tmp_path / "server.log", cwd=tmp_path).start()
    try:
        eventually(lambda: server.must_run() or (tmp_path / "s3").exists(), 120, "the S3 server listens")
        yield boto3.client("s3", endpoint_url=f"http://127.0.0.1:{ports['s3.port']}")
    finally:
        server.kill()
