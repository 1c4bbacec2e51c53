/* The statements that only leasectl sends. Each lies in the folder queries/ beside the code that sends it. */
#ifndef LEASE_CLI_QUERY_H
#define LEASE_CLI_QUERY_H

/* For "apply/kind", returns the text of apply/queries/kind.sql. A missing file is a bug. */
const char *cli_query(const char *name);

#endif
