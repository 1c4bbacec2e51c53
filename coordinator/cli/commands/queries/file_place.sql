-- $1 file. Where the file server keeps it, and whether a worker may have renamed it for deletion.
SELECT physical_name, state = 'deleting' FROM fileserver.file WHERE file = $1::text
