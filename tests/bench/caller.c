/* The calls of runs.py with the C library, on one thread: bench-caller BROKERS PREFIX. */
#include "common/clock.h"
#include "worker/lease_worker.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { WAIT_MS = 30000 };

static bool pair(struct lease_client *client, const char *name, struct lease_error *error) {
    struct lease_run_options options;
    struct lease_run *run;
    lease_run_options_init(&options);
    options.lease = name;
    int64_t begun_us = clock_monotonic_us();
    bool is_done = lease_run_start(client, &options, WAIT_MS, &run, error) == LEASE_ACCEPTED;
    int64_t granted_us = clock_monotonic_us();
    is_done = is_done && lease_run_finish(run, NULL, WAIT_MS, error) == LEASE_ACCEPTED;
    printf("%lld %lld\n", (long long)(granted_us - begun_us), (long long)(clock_monotonic_us() - granted_us));
    lease_run_free(run);
    return is_done;
}

int main(int count, char **words) {
    struct lease_client_options options;
    struct lease_client *client = NULL;
    struct lease_error error = {0};
    char order[64], name[32];
    if (count != 3)
        return 64;
    lease_client_options_init(&options);
    options.connection.brokers = words[1];
    options.connection.topic_prefix = words[2];
    options.kind = "settlement";
    bool is_good = lease_client_new(&options, &client, &error);
    for (long number = 0; is_good && fgets(order, sizeof order, stdin) != NULL;) {
        const char *ms = strrchr(order, ' ');
        int64_t until_us = clock_monotonic_us() + (ms != NULL ? strtoll(ms, NULL, 10) : 0) * 1000;
        do {
            snprintf(name, sizeof name, "c-%ld", number++);
            is_good = pair(client, name, &error);
        } while (is_good && clock_monotonic_us() < until_us);
        if (is_good)
            puts("");
        fflush(stdout);
    }
    if (!is_good)
        fprintf(stderr, "a call was not accepted: %s\n", error.message);
    lease_client_free(client);
    return is_good ? 0 : 69;
}
