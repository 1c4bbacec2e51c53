#!/usr/bin/env python3
"""Deletes the objects that a pool's items name from an S3-compatible bucket, up to 1,000 per call.

The store does not check fences. A worker paused just before its call can delete after its lease has ended, even if
the item was cancelled. The fence stops only its report. So sweep only keys that are never written again.
"""

import argparse

import boto3

import leasehold


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("kind")
    parser.add_argument("bucket")
    parser.add_argument("--endpoint", help="the store's URL, unless it is AWS")
    options = parser.parse_args()
    store = boto3.client("s3", endpoint_url=options.endpoint)

    def delete(batch: leasehold.Batch) -> None:
        items = {item.name: item for item in batch.items}
        batch.check()
        answer = store.delete_objects(Bucket=options.bucket, Delete={"Objects": [{"Key": key} for key in items]})
        for error in answer.get("Errors", []):
            items[error["Key"]].fail(f"{error.get('Code')}: {error.get('Message')}")

    leasehold.Client(name="sweep").batch_worker(options.kind, delete).serve()


if __name__ == "__main__":
    main()
