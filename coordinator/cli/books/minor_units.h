/* The smallest amount that each currency of ISO 4217 can pay. tests/clients/rules/seals.txt has the rules. */
#ifndef LEASE_CLI_MINOR_UNITS_H
#define LEASE_CLI_MINOR_UNITS_H

#include "common/error.h"

/* Fails with the code `usage` if the decimal number has a fraction of the currency's minor unit. Any amount passes in
 * a currency that ISO 4217 lacks, or in an empty one. */
bool minor_units_check(const char *amount, const char *currency, struct error *error) MUST_USE;

#endif
