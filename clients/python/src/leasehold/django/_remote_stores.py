"""The stores for storages that are not folders. No cloud library is imported, because all of them are optional."""

import contextlib
import io
import json
import re
import shutil
import tempfile
from collections.abc import Iterator
from typing import Any

from django.core.files import File
from django.core.files.base import ContentFile

from .. import _messages as messages
from .._files.quarantine import original_of
from .._files.store import HIDDEN, QUARANTINE, SOFT_DELETED, Listed, OnUnreadable, Store
from .._link.kafka import log
from . import _files

_ACCESS = "leasehold-access"
"""This entry in the metadata of a quarantined object records who could read the object before."""
_BYTES_IN_MEMORY = 8 << 20


class GenericStore(Store):
    """With the methods of every Storage, a move is a download and an upload."""

    def __init__(self, storage: Any) -> None:
        self._storage = storage

    def delete(self, key: str) -> None:
        self._storage.delete(key)

    def exists(self, key: str) -> bool:
        return bool(self._storage.exists(key))

    def move(self, source: str, target: str) -> None:
        """The download comes first: if another worker has finished the same move, the target is the only copy."""
        with tempfile.SpooledTemporaryFile(_BYTES_IN_MEMORY) as content:
            with self._storage.open(source) as original:
                shutil.copyfileobj(original, content)
            if self.exists(target):
                self.delete(target)
            content.seek(0)
            self._save(target, File(content, target))
        self.delete(source)

    def put_probe(self, key: str) -> None:
        if not key.startswith(QUARANTINE) or not self.exists(key):  # The storage would rename a second mark.
            self._save(key, ContentFile(b"A test of Leasehold's quarantine."))

    def objects(self, folder: str) -> Iterator[Listed]:
        return self._walk(folder, self._require_missing)

    def _readable(self, folder: str, on_unreadable: OnUnreadable) -> Iterator[Listed]:
        def on_error(prefix: str, error: Exception) -> None:
            if prefix == folder:
                self._require_missing(prefix, error)
            else:
                on_unreadable(prefix, error)

        return self._walk(folder, on_error)

    def _walk(self, folder: str, on_error: OnUnreadable) -> Iterator[Listed]:
        folders = [folder]
        while folders:
            prefix = folders.pop()
            try:
                inner, names = self._storage.listdir(prefix)
            except Exception as error:
                on_error(prefix, error)
                continue
            folders += [f"{prefix}{name}/" for name in inner]
            for name in (prefix + name for name in names if name):
                yield name, self._storage.size(name), self._storage.get_modified_time(name)

    def _require_missing(self, folder: str, error: Exception) -> None:
        """Each storage has its own error for a missing folder."""
        if isinstance(error, NotImplementedError) or not folder or self._storage.exists(folder.rstrip("/")):
            raise error

    def _save(self, name: str, content: Any) -> None:
        if (saved := self._storage.save(name, content)) != name:
            self.delete(saved)
            raise OSError(f"the storage has renamed {name} to {saved}, so it cannot have a quarantine")


class _BucketStore(GenericStore):
    """A bucket or container of django-storages."""

    def _readable(self, folder: str, _on_unreadable: OnUnreadable) -> Iterator[Listed]:
        return self.objects(folder)

    def _may_be_one_file(self, _key: str, _other: str) -> bool:
        return False

    @property
    def _root(self) -> str:
        return f"{self._storage.location.strip('/')}/".lstrip("/")

    def _relative(self, found: Iterator[Listed]) -> Iterator[Listed]:
        """Makes the keys of a listing relative to the storage, and drops the markers of folders."""
        return ((key.removeprefix(self._root), size, changed) for key, size, changed in found if key[-1] != "/")


class AzureStore(_BucketStore):
    """The AzureStorage of django-storages. Access belongs to the container, and `listdir` knows no folders.

    The storage drops the dot at the beginning of a blob's name. So without a `location`, release 0.6.0 has put its
    files into quarantine/, which may also be a folder of the application's.
    """

    def delete(self, key: str) -> None:
        if not key.startswith(QUARANTINE):
            self._storage.delete(key)
        elif self.exists(key):
            self._storage.client.delete_blob(self._path(key))

    def exists(self, key: str) -> bool:
        """Asks the service, because some versions of django-storages deny every file that they may overwrite."""
        if not self._root and key.startswith(QUARANTINE) and not key.startswith(HIDDEN):
            return False  # No release could put a file there.
        return bool(self._storage.client.get_blob_client(self._path(key)).exists())

    def move(self, source: str, target: str) -> None:
        client = self._storage.client
        old = client.get_blob_client(self._path(source)).get_blob_properties()
        kept = {name: value for name in ("content_settings", "metadata") if (value := getattr(old, name, None))}
        as_stored = {"decompress": False} if getattr(kept.get("content_settings"), "content_encoding", None) else {}
        with tempfile.SpooledTemporaryFile(_BYTES_IN_MEMORY) as content:
            client.download_blob(self._path(source), **as_stored).readinto(content)
            content.seek(0)
            client.upload_blob(self._path(target), content, overwrite=True, **kept)
        self.delete(source)

    def put_probe(self, key: str) -> None:
        if key.startswith(QUARANTINE):
            self._storage.client.upload_blob(self._path(key), io.BytesIO(), overwrite=True)
        else:
            super().put_probe(key)

    def objects(self, folder: str) -> Iterator[Listed]:
        yield from self._list(folder)
        if folder == QUARANTINE and not self._root:
            yield from ((f".{key}", size, changed) for key, size, changed in self._list(folder[1:]))

    def stored_versions(self, prefix: str) -> Iterator[tuple[str, str]]:
        blobs = self._storage.client.list_blobs(name_starts_with=self._root + prefix, include=["versions", "deleted"])
        return ((blob.name.removeprefix(self._root), blob.version_id or SOFT_DELETED) for blob in blobs)

    def delete_stored_version(self, key: str, version: str) -> None:
        if version != SOFT_DELETED:
            self._storage.client.delete_blob(self._root + key, version_id=version)

    def _legacy_place(self, key: str) -> str | None:
        return None if self._root else QUARANTINE.removeprefix(".") + key

    def _list(self, folder: str) -> Iterator[Listed]:
        blobs = self._storage.client.list_blobs(name_starts_with=self._root + folder, include=["metadata"])
        files = (blob for blob in blobs if "hdi_isfolder" not in (getattr(blob, "metadata", None) or ()))
        return self._relative((blob.name, blob.size, blob.last_modified) for blob in files)

    def _path(self, key: str) -> str:
        return self._root + key if key.startswith(QUARANTINE) else str(self._storage._get_valid_path(key))


class GoogleStore(_BucketStore):
    """The GoogleCloudStorage of django-storages. The server copies, and gives the copy its ACL in the same call."""

    _COPIED_PROPERTIES = (
        "cacheControl contentDisposition contentEncoding contentLanguage contentType storageClass".split()
    )

    def exists(self, key: str) -> bool:
        return self._storage.bucket.get_blob(self._root + key) is not None

    def move(self, source: str, target: str) -> None:
        if (old := self._storage.bucket.get_blob(self._root + source)) is None:
            raise FileNotFoundError(source)
        metadata = old.metadata or {}
        acl = json.loads(metadata.pop(_ACCESS, "null")) or self._acl_of(old)
        if acl and original_of(target):
            metadata[_ACCESS] = json.dumps(acl)
            acl = [grant for grant in acl if grant["entity"] not in ("allUsers", "allAuthenticatedUsers")]
        try:
            self._copy(old, target, metadata, acl)
        except Exception as error:  # By now, the bucket may have uniform access (400), or prevent public access (412).
            if not acl or original_of(target) or getattr(error, "code", None) not in (400, 412):
                raise
            self._copy(old, target, metadata, acl=[])
            log.warning(messages.RESTORED_WITHOUT_ACCESS(target, json.dumps(acl)))
        self.delete(source)

    def _copy(self, old: Any, target: str, metadata: dict[str, str], acl: list[dict[str, str]]) -> None:
        key_name = old.kms_key_name and old.kms_key_name.partition("/cryptoKeyVersions/")[0]
        new = self._storage.bucket.blob(self._root + target, kms_key_name=key_name)
        new._properties.update(
            {name: old._properties[name] for name in self._COPIED_PROPERTIES if name in old._properties}
        )
        new._properties["metadata"] = metadata
        if acl:
            new._properties["acl"] = acl
        token = new.rewrite(old)[0]
        while token:
            token = new.rewrite(old, token=token)[0]

    def objects(self, folder: str) -> Iterator[Listed]:
        blobs = self._storage.bucket.list_blobs(prefix=self._root + folder)
        return self._relative((blob.name, blob.size, blob.updated) for blob in blobs)

    def stored_versions(self, prefix: str) -> Iterator[tuple[str, str]]:
        for blob in self._storage.bucket.list_blobs(prefix=self._root + prefix, versions=True):
            yield blob.name.removeprefix(self._root), str(blob.generation)
        try:
            for blob in self._storage.bucket.list_blobs(prefix=self._root + prefix, soft_deleted=True):
                yield blob.name.removeprefix(self._root), SOFT_DELETED
        except Exception as error:
            if getattr(error, "code", None) != 400:  # A bucket without a soft-delete policy answers with 400.
                raise

    def delete_stored_version(self, key: str, version: str) -> None:
        if version != SOFT_DELETED:
            self._storage.bucket.delete_blob(self._root + key, generation=int(version))

    def _acl_of(self, blob: Any) -> list[dict[str, str]]:
        """Returns no grants if the bucket has uniform access, or the worker may not read ACLs."""
        try:
            return sorted(blob.acl, key=str)
        except Exception as error:
            if getattr(error, "code", None) not in (400, 403):
                raise
            return []


class S3Store(_BucketStore):
    """The S3Storage of django-storages. The server copies. In the quarantine, only the owner can read an object."""

    _COPIED_PROPERTIES = """CacheControl ContentDisposition ContentEncoding ContentLanguage ContentType Expires
        SSEKMSKeyId ServerSideEncryption StorageClass WebsiteRedirectLocation""".split()
    _GRANTS = {"READ": "Read", "READ_ACP": "ReadACP", "WRITE_ACP": "WriteACP", "FULL_CONTROL": "FullControl"}
    _EVERYONE = 'uri="http://acs.amazonaws.com/groups/global/AllUsers"'
    _PUBLIC = re.compile("public-read|authenticated-read|/groups/global/")
    _KEY_BYTES = 1024

    def exists(self, key: str) -> bool:
        if self._is_too_long(key):
            return False
        with self._ignoring(404):
            self._load(key)
            return True
        return False

    def move(self, source: str, target: str) -> None:
        old, secret = self._load(source)
        metadata = {name.lower(): value for name, value in old.metadata.items()}
        saved = metadata.pop(_ACCESS, None)
        options = {name: _as_sent(value) for name in self._COPIED_PROPERTIES if (value := old.meta.data.get(name))}
        access: dict[str, str] = {}
        if not original_of(target):
            access = json.loads(saved) if saved else self._usual_access(target)
        elif saved := saved or self._access_of(old):
            metadata[_ACCESS] = saved
        options |= secret | {f"CopySource{name}": value for name, value in secret.items()}
        options |= {"Metadata": metadata, "MetadataDirective": "REPLACE"}
        try:
            self._copy(old, target, options | access)
        except self._storage.bucket.meta.client.exceptions.ClientError as error:
            if not self._is_refused_access(access, error.response):
                raise
            self._copy(old, target, options)
            log.warning(messages.RESTORED_WITHOUT_ACCESS(target, json.dumps(access)))
        self.delete(source)

    def _copy(self, old: Any, target: str, options: dict[str, Any]) -> None:
        """S3 sends the status 200 before it copies, and may then give up without a word."""
        answer = self._object(target).copy_from(CopySource={"Bucket": old.bucket_name, "Key": old.key}, **options)
        if not answer.get("CopyObjectResult", {}).get("ETag"):
            raise OSError(messages.COPY_UNCONFIRMED(old.key))

    def _is_refused_access(self, access: dict[str, str], response: dict[str, Any]) -> bool:
        """By now, the bucket may block public ACLs, or have none."""
        if response["ResponseMetadata"]["HTTPStatusCode"] == 403:
            return any(self._PUBLIC.search(grantees) for grantees in access.values())
        return bool(access) and response.get("Error", {}).get("Code") == "AccessControlListNotSupported"

    def objects(self, folder: str) -> Iterator[Listed]:
        found = () if self._is_too_long(folder) else self._storage.bucket.objects.filter(Prefix=self._root + folder)
        return self._relative((stored.key, stored.size, stored.last_modified) for stored in found)

    def stored_versions(self, prefix: str) -> Iterator[tuple[str, str]]:
        """The markers of deletions stay, or a version that cannot be deleted would be served again."""
        if self._is_too_long(prefix):
            return iter(())
        found = self._storage.bucket.object_versions.filter(Prefix=self._root + prefix)
        return ((version.key.removeprefix(self._root), version.id) for version in found if version.size is not None)

    def delete_stored_version(self, key: str, version: str) -> None:
        self._object(key).delete(VersionId=version)

    def _is_too_long(self, name: str) -> bool:
        return len((self._root + name).encode()) > self._KEY_BYTES

    def _load(self, name: str) -> tuple[Any, dict[str, Any]]:
        """Returns the object and the customer's key for it. An older object may have none, or another storage's."""
        found = self._object(name)
        tried = []
        for _, parameters in self._owners_of(original_of(name) or name):
            secret = {option: value for option, value in parameters.items() if option.startswith("SSECustomer")}
            if secret not in tried:
                tried.append(secret)
                with self._ignoring(400, 403):
                    found.load(**secret)
                    return found, secret
        found.load()
        return found, {}

    def _owners_of(self, name: str) -> Iterator[tuple[Any, dict[str, Any]]]:
        """Yields each storage that may have written the object, with its parameters. This storage comes first."""
        if hasattr(self._storage, "get_object_parameters"):
            yield self._storage, self._storage.get_object_parameters(name)
        for field in _files.all_fields():
            for owner in _files.members_of(_files.storage_in(field)):
                if hasattr(owner, "get_object_parameters"):
                    for theirs in _files.names_in(owner, self._storage, [name]):
                        yield owner, owner.get_object_parameters(theirs)

    def _access_of(self, stored: Any) -> str | None:
        """Returns the options that give a copy this object's ACL, in JSON, or None if the store does not tell."""
        with self._ignoring(400, 403, 405, 501):
            return json.dumps(self._options_for(stored.Acl()))
        return None

    def _options_for(self, acl: Any) -> dict[str, str]:
        owner = f'id="{(acl.owner or {}).get("ID", "")}"'
        grantees_by_option: dict[str, list[str]] = {}
        grants_to_others = []
        for grant in acl.grants:
            if grant["Permission"] not in self._GRANTS:
                continue
            option = "Grant" + self._GRANTS[grant["Permission"]]
            details = grant["Grantee"]
            grantee = f'uri="{details["URI"]}"' if "URI" in details else f'id="{details.get("ID", "")}"'
            grantees_by_option.setdefault(option, []).append(grantee)
            if grantee != owner:
                grants_to_others.append((option, grantee))
        if not grants_to_others:
            return {}
        if grants_to_others == [("GrantRead", self._EVERYONE)]:
            return {"ACL": "public-read"}
        return {option: ", ".join(grantees) for option, grantees in grantees_by_option.items()}

    def _usual_access(self, name: str) -> dict[str, str]:
        """An object whose ACL was not recorded stays private, unless all storages that may own it agree."""
        acls = {parameters.get("ACL", owner.default_acl) for owner, parameters in self._owners_of(name)}
        acl = acls.pop() if len(acls) == 1 else None
        return {"ACL": acl} if acl else {}

    @contextlib.contextmanager
    def _ignoring(self, *statuses: int) -> Iterator[None]:
        try:
            yield
        except self._storage.bucket.meta.client.exceptions.ClientError as error:
            if error.response["ResponseMetadata"]["HTTPStatusCode"] not in statuses:
                raise

    def _object(self, name: str) -> Any:
        return self._storage.bucket.Object(self._root + name)


def _as_sent(header: Any) -> Any:
    """boto3 sends a header in UTF-8, but reads it as Latin-1, which would garble the name of a download."""
    with contextlib.suppress(AttributeError, UnicodeError):
        return header.encode("latin-1").decode()
    return header
