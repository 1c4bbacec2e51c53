#!/usr/bin/env python3
"""Deletes the objects that a pool's items name from an S3-compatible bucket, up to 1,000 per call.

The store does not check fences. A worker paused just before its call can delete after its lease has ended, even if
the item was cancelled. The fence stops only its report. So give each item the payload {"version": ID}, or sweep only
keys that are never written again. On a bucket with versioning an item needs its version: deleting the bare key would
only hide the current object. `leasectl request --group` gives an item several versions, as {"rows": [{"version": ID}]}.
They are deleted in reverse, so that a delete marker, which an inventory lists first, goes last.
"""

import argparse

import boto3

import leasehold


def object_of(key: str, version: object) -> dict[str, str]:
    return {"Key": key} if version is None else {"Key": key, "VersionId": str(version)}


def versions_of(item: leasehold.Entry) -> list[object]:
    return [row.get("version") for row in item.payload.get("rows", [item.payload])]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("kind")
    parser.add_argument("bucket")
    parser.add_argument("--endpoint", help="the store's URL, unless it is AWS")
    options = parser.parse_args()
    store = boto3.client("s3", endpoint_url=options.endpoint)

    def delete(batch: leasehold.Batch) -> None:
        versions = {item.name: versions_of(item) for item in batch.items}
        has_bare_key = any(None in found for found in versions.values())
        is_versioned = has_bare_key and "Status" in store.get_bucket_versioning(Bucket=options.bucket)
        items = {item.name: item for item in batch.items}
        for key in [key for key, found in versions.items() if is_versioned and None in found]:
            items[key].fail('the bucket has versioning, so the payload needs a "version"', retry=False)
            del versions[key]
        while versions:  # one version of each key a call; a key whose version could not be deleted keeps the others
            objects = [object_of(key, found.pop()) for key, found in versions.items()]
            batch.check()
            for error in store.delete_objects(Bucket=options.bucket, Delete={"Objects": objects}).get("Errors", []):
                items[error["Key"]].fail(f"{error.get('Code')}: {error.get('Message')}")
                versions[error["Key"]] = []
            versions = {key: found for key, found in versions.items() if found}

    leasehold.Client(name="sweep").batch_worker(options.kind, delete).serve()


if __name__ == "__main__":
    main()
