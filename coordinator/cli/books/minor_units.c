/* See minor_units.h. */
#include "coordinator/cli/books/minor_units.h"

#include <string.h>
#include <strings.h>

enum { CODE_SIZE = 3 };

/* A space follows each code. */
static const struct {
    size_t decimals;
    const char *codes;
} units[] = {
    {0, "BIF CLP DJF GNF ISK JPY KMF KRW PYG RWF UGX VND VUV XAF XOF XPF "},
    {2, "AED AFN ALL AMD ANG AOA ARS AUD AWG AZN BAM BBD BDT BGN BMD BND BOB BRL BSD BTN BWP BYN BZD CAD CDF CHF "
        "CNY COP CRC CUP CVE CZK DKK DOP DZD EGP ERN ETB EUR FJD FKP GBP GEL GHS GIP GMD GTQ GYD HKD HNL HTG HUF "
        "IDR ILS INR IRR JMD KES KGS KHR KPW KYD KZT LAK LBP LKR LRD LSL MAD MDL MGA MKD MMK MNT MOP MRU MUR MVR "
        "MWK MXN MYR MZN NAD NGN NIO NOK NPR NZD PAB PEN PGK PHP PKR PLN QAR RON RSD RUB SAR SBD SCR SDG SEK SGD "
        "SHP SLE SOS SRD SSP STN SVC SYP SZL THB TJS TMT TOP TRY TTD TWD TZS UAH USD UYU UZS VES WST XCD XCG YER "
        "ZAR ZMW ZWG "},
    {3, "BHD IQD JOD KWD LYD OMR TND "},
};

static bool has_code(const char *codes, const char *currency) {
    if (strlen(currency) != CODE_SIZE)
        return false;
    for (const char *code = codes; *code != '\0'; code += CODE_SIZE + 1)
        if (strncasecmp(code, currency, CODE_SIZE) == 0)
            return true;
    return false;
}

/* Final zeros do not count. */
static size_t count_decimals(const char *amount) {
    const char *point = strchr(amount, '.');
    if (point == NULL)
        return 0;
    size_t count = strlen(point + 1);
    while (point[count] == '0')
        count--;
    return count;
}

bool minor_units_check(const char *amount, const char *currency, struct error *error) {
    for (size_t i = 0; i < sizeof units / sizeof *units; i++)
        if (has_code(units[i].codes, currency) && count_decimals(amount) > units[i].decimals)
            return error_set(error, ERROR_REJECT, "usage", "no bank can pay %s, because %s has %zu decimals", amount,
                             currency, units[i].decimals);
    return true;
}
