"""A storage on S3 that overwrites, as that of django-storages does by default."""

import boto3
from botocore.exceptions import ClientError
from django.core.files.storage import Storage


class Bucket(Storage):
    def __init__(self):
        self.s3 = boto3.client("s3")

    def get_available_name(self, name, max_length=None):
        return name

    def _save(self, name, content):
        self.s3.put_object(Bucket="files", Key=name, Body=content.read())
        return name

    def delete(self, name):
        self.s3.delete_object(Bucket="files", Key=name)

    def exists(self, name):
        try:
            self.s3.head_object(Bucket="files", Key=name)
        except ClientError as error:
            if error.response["Error"]["Code"] == "404":
                return False
            raise
        return True
