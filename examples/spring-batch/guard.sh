#!/bin/sh
# Guards the contracts and their shares in the database that LEASE_APP_DATABASE names.
set -eu
for type in album track video; do
  leasectl guard add "${type}_contract" --type "$type-contract" --child "${type}_share"
done
