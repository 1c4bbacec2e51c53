"""A `Store` for each sort of Django storage. None of the cloud libraries is imported, because they are optional."""

import contextlib
import json
import shutil
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from django.core.files import File
from django.core.files.base import ContentFile
from django.core.files.storage import FileSystemStorage

from .._files.folder import FolderStore
from .._files.quarantine import original_of
from .._files.store import HIDDEN, QUARANTINE, SOFT_DELETED, Listed, Store
from . import _files

_ACCESS = "leasehold-access"
"""In the metadata of a quarantined object: who could read it before."""
_IN_MEMORY = 8 << 20


def store_of(storage: Any) -> Store:
    if isinstance(storage, _files.StorageGroup):
        return _Union(list(map(store_of, storage.members)))
    if isinstance(storage, FileSystemStorage):
        return _Folder(storage)
    if hasattr(storage, "azure_container"):
        return _Azure(storage)
    bucket = getattr(storage, "bucket", None)
    return (_S3 if hasattr(bucket, "Object") else _Google if hasattr(bucket, "get_blob") else _Any)(storage)


class _Folder(FolderStore):
    def __init__(self, storage: Any) -> None:
        super().__init__(storage.location)
        self._storage = storage

    def delete(self, key: str) -> None:
        self._storage.delete(key)
        self._prune(key)

    def _path(self, key: str) -> Path:
        return Path(self._storage.path(key))


class _Union(Store):
    """The storages among which a field picks by row. One of them gets its folder only with its first file."""

    def __init__(self, members: list[Store]) -> None:
        self._members = [one for one in members if not one._is_blank("")] or members

    def delete(self, key: str) -> None:
        for one in self._members:
            one.delete(key)

    def exists(self, key: str) -> bool:
        return any(one.exists(key) for one in self._members)

    def move(self, source: str, target: str) -> None:
        for one in self._members:
            if one.exists(source):
                one.move(source, target)

    def objects(self, folder: str) -> Iterator[Listed]:
        return (listed for one in self._members for listed in one.objects(folder))

    def put_probe(self, key: str) -> None:
        for one in self._members:
            one.put_probe(key)

    def stored_versions(self, prefix: str) -> Iterator[tuple[str, str]]:
        return (version for member in self._members for version in member.stored_versions(prefix))

    def delete_stored_version(self, key: str, version: str) -> None:
        for member in self._members:
            if (key, version) in member.stored_versions(key):
                member.delete_stored_version(key, version)

    def _target_of(self, key: str) -> str | None:
        return next(filter(None, (member._target_of(key) for member in self._members)), None)

    def _links(self) -> Iterator[tuple[str, str]]:
        return (link for member in self._members for link in member._links())

    def _may_be_one_file(self, key: str, other: str) -> bool:
        return any(member._may_be_one_file(key, other) for member in self._members)

    def _former_place(self, key: str) -> str | None:
        return next(filter(None, (member._former_place(key) for member in self._members)), None)

    def _volume(self, prefix: str) -> object:
        return [one._volume(prefix) for one in self._members]

    def _is_blank(self, prefix: str) -> bool:
        return all(one._is_blank(prefix) for one in self._members)


class _Any(Store):
    """With the methods of every Storage, a move is a download and an upload."""

    def __init__(self, storage: Any) -> None:
        self._storage = storage

    def delete(self, key: str) -> None:
        self._storage.delete(key)

    def exists(self, key: str) -> bool:
        return bool(self._storage.exists(key))

    def move(self, source: str, target: str) -> None:
        """The download comes first: if another worker has finished the same move, the target is the only copy."""
        with tempfile.SpooledTemporaryFile(_IN_MEMORY) as content:
            with self._storage.open(source) as original:
                shutil.copyfileobj(original, content)
            if self.exists(target):
                self.delete(target)
            content.seek(0)
            self._save(target, File(content, target))
        self.delete(source)

    def put_probe(self, key: str) -> None:
        self._save(key, ContentFile(b"A test of Leasehold's quarantine."))

    def objects(self, folder: str) -> Iterator[Listed]:
        folders = [folder]
        while folders:
            inner, names = self._listdir(prefix := folders.pop())
            folders += [f"{prefix}{name}/" for name in inner]
            for name in (prefix + name for name in names if name):
                yield name, self._storage.size(name), self._storage.get_modified_time(name)

    def _listdir(self, folder: str) -> Any:
        """Each storage has its own error for a missing folder."""
        try:
            return self._storage.listdir(folder)
        except NotImplementedError:
            raise
        except Exception:
            if not folder or self._storage.exists(folder.rstrip("/")):
                raise
            return [], []

    def _save(self, name: str, content: Any) -> None:
        if (saved := self._storage.save(name, content)) != name:
            self.delete(saved)
            raise OSError(f"the storage has renamed {name} to {saved}, so it cannot have a quarantine")


class _Cloud(_Any):
    """A bucket or container of django-storages."""

    def _may_be_one_file(self, _key: str, _other: str) -> bool:
        return False

    @property
    def _root(self) -> str:
        return f"{self._storage.location.strip('/')}/".lstrip("/")

    def _named(self, found: Iterator[Listed]) -> Iterator[Listed]:
        """A bucket's listing, without the markers of folders."""
        return ((key.removeprefix(self._root), size, changed) for key, size, changed in found if key[-1] != "/")


class _Azure(_Cloud):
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
        """Some versions of the three storages deny every file if they may overwrite it."""
        if not self._root and key.startswith(QUARANTINE) and not key.startswith(HIDDEN):
            return False  # no release could put a file there
        return bool(self._storage.client.get_blob_client(self._path(key)).exists())

    def move(self, source: str, target: str) -> None:
        client = self._storage.client
        old = client.get_blob_client(self._path(source)).get_blob_properties()
        kept = {name: value for name in ("content_settings", "metadata") if (value := getattr(old, name, None))}
        as_stored = {"decompress": False} if getattr(kept.get("content_settings"), "content_encoding", None) else {}
        with tempfile.SpooledTemporaryFile(_IN_MEMORY) as content:
            client.download_blob(self._path(source), **as_stored).readinto(content)
            content.seek(0)
            client.upload_blob(self._path(target), content, overwrite=True, **kept)
        self.delete(source)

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

    def _former_place(self, key: str) -> str | None:
        return None if self._root else QUARANTINE.removeprefix(".") + key

    def _list(self, folder: str) -> Iterator[Listed]:
        blobs = self._storage.client.list_blobs(name_starts_with=self._root + folder, include=["metadata"])
        files = (one for one in blobs if "hdi_isfolder" not in (getattr(one, "metadata", None) or ()))
        return self._named((one.name, one.size, one.last_modified) for one in files)

    def _path(self, key: str) -> str:
        return self._root + key if key.startswith(QUARANTINE) else str(self._storage._get_valid_path(key))


class _Google(_Cloud):
    """The GoogleCloudStorage of django-storages. The server copies, and gives the copy its ACL in the same call."""

    _KEPT = "cacheControl contentDisposition contentEncoding contentLanguage contentType storageClass".split()

    def exists(self, key: str) -> bool:
        return self._storage.bucket.get_blob(self._root + key) is not None

    def move(self, source: str, target: str) -> None:
        if (old := self._storage.bucket.get_blob(self._root + source)) is None:
            raise FileNotFoundError(source)
        key_name = old.kms_key_name and old.kms_key_name.partition("/cryptoKeyVersions/")[0]
        new, metadata = self._storage.bucket.blob(self._root + target, kms_key_name=key_name), old.metadata or {}
        acl = json.loads(metadata.pop(_ACCESS, "null")) or self._acl_of(old)
        if acl and original_of(target):
            metadata[_ACCESS] = json.dumps(acl)
            acl = [one for one in acl if one["entity"] not in ("allUsers", "allAuthenticatedUsers")]
        new._properties.update({name: old._properties[name] for name in self._KEPT if name in old._properties})
        new._properties.update({"metadata": metadata} | ({"acl": acl} if acl else {}))
        token = new.rewrite(old)[0]
        while token:
            token = new.rewrite(old, token=token)[0]
        self.delete(source)

    def objects(self, folder: str) -> Iterator[Listed]:
        blobs = self._storage.bucket.list_blobs(prefix=self._root + folder)
        return self._named((one.name, one.size, one.updated) for one in blobs)

    def stored_versions(self, prefix: str) -> Iterator[tuple[str, str]]:
        for blob in self._storage.bucket.list_blobs(prefix=self._root + prefix, versions=True):
            yield blob.name.removeprefix(self._root), str(blob.generation)
        try:
            for blob in self._storage.bucket.list_blobs(prefix=self._root + prefix, soft_deleted=True):
                yield blob.name.removeprefix(self._root), SOFT_DELETED
        except Exception as error:
            if getattr(error, "code", None) != 400:  # the answer of a bucket without such a policy
                raise

    def delete_stored_version(self, key: str, version: str) -> None:
        if version != SOFT_DELETED:
            self._storage.bucket.delete_blob(self._root + key, generation=int(version))

    def _acl_of(self, blob: Any) -> list[dict[str, str]]:
        """Empty if the bucket has uniform access, or the worker may not read ACLs."""
        try:
            return sorted(blob.acl, key=str)
        except Exception as error:
            if getattr(error, "code", None) not in (400, 403):
                raise
            return []


class _S3(_Cloud):
    """The S3Storage of django-storages. The server copies. In the quarantine, only the owner can read an object."""

    _KEPT = """CacheControl ContentDisposition ContentEncoding ContentLanguage ContentType Expires SSEKMSKeyId
        ServerSideEncryption StorageClass WebsiteRedirectLocation""".split()
    _GRANTS = {"READ": "Read", "READ_ACP": "ReadACP", "WRITE_ACP": "WriteACP", "FULL_CONTROL": "FullControl"}
    _EVERYONE = 'uri="http://acs.amazonaws.com/groups/global/AllUsers"'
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
        options = {name: _as_sent(value) for name in self._KEPT if (value := old.meta.data.get(name))}
        if not original_of(target):
            options |= json.loads(saved) if saved else self._usual_access(target)
        elif saved := saved or self._access_of(old):
            metadata[_ACCESS] = saved
        options |= secret | {f"CopySource{name}": value for name, value in secret.items()}
        place = {"Bucket": old.bucket_name, "Key": old.key}
        self._object(target).copy_from(CopySource=place, Metadata=metadata, MetadataDirective="REPLACE", **options)
        self.delete(source)

    def objects(self, folder: str) -> Iterator[Listed]:
        found = () if self._is_too_long(folder) else self._storage.bucket.objects.filter(Prefix=self._root + folder)
        return self._named((one.key, one.size, one.last_modified) for one in found)

    def stored_versions(self, prefix: str) -> Iterator[tuple[str, str]]:
        """The markers of deletions stay, or a version that cannot be deleted would be served again."""
        found = (
            () if self._is_too_long(prefix) else self._storage.bucket.object_versions.filter(Prefix=self._root + prefix)
        )
        return ((version.key.removeprefix(self._root), version.id) for version in found if version.size is not None)

    def delete_stored_version(self, key: str, version: str) -> None:
        self._object(key).delete(VersionId=version)

    def _is_too_long(self, name: str) -> bool:
        return len((self._root + name).encode()) > self._KEY_BYTES

    def _load(self, name: str) -> tuple[Any, dict[str, Any]]:
        """The object, and the customer's key that opens it. An older object may have none, or another storage's."""
        found, tried = self._object(name), []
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
        """Each storage that may have written the object, with its parameters for it. This one comes first."""
        if hasattr(self._storage, "get_object_parameters"):
            yield self._storage, self._storage.get_object_parameters(name)
        for field in _files.all_fields():
            for owner in _files.members_of(_files.storage_in(field)):
                if hasattr(owner, "get_object_parameters"):
                    for theirs in _files.names_in(owner, self._storage, [name]):
                        yield owner, owner.get_object_parameters(theirs)

    def _access_of(self, one: Any) -> str | None:
        """The options of a copy that give it this object's ACL, in JSON. None if the store does not tell."""
        with self._ignoring(400, 403, 405, 501):
            acl, grants = one.Acl(), dict[str, list[str]]()
            for grant in (grant for grant in acl.grants if grant["Permission"] in self._GRANTS):
                to = grant["Grantee"]
                grantee = f'uri="{to["URI"]}"' if "URI" in to else f'id="{to.get("ID", "")}"'
                grants.setdefault(f"Grant{self._GRANTS[grant['Permission']]}", []).append(grantee)
            owner = f'id="{(acl.owner or {}).get("ID", "")}"'
            others = {name: rest for name, to in grants.items() if (rest := [one for one in to if one != owner])}
            if others == {"GrantRead": [self._EVERYONE]}:
                return json.dumps({"ACL": "public-read"})
            return json.dumps({name: ", ".join(to) for name, to in grants.items()} if others else {})
        return None

    def _usual_access(self, name: str) -> dict[str, str]:
        """For an object whose ACL was not recorded. It stays private unless all storages that may own it agree."""
        acls = {parameters.get("ACL", owner.default_acl) for owner, parameters in self._owners_of(name)}
        return {"ACL": acl} if len(acls) == 1 and (acl := acls.pop()) else {}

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
