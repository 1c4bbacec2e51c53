/* Opening a connection: one host after the other, each with its share of the time; see db.h. */
#include "common/db_private.h"

#include "common/secret_file.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

struct conninfo_override {
    char host[256], hostaddr[64], port[16];
};

/* Of a refused connection, libpq has the SQLSTATE only in its verbose message, after the severity. This moves it out of the line. */
static void take_state(char *line, char state[static 6]) {
    state[0] = '\0';
    for (char *at = strstr(line, ":  "); at != NULL; at = strstr(at + 1, ":  ")) {
        char *code = at + 3;
        if (strspn(code, "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ") == 5 && strncmp(code + 5, ": ", 2) == 0) {
            snprintf(state, 6, "%.5s", code);
            memmove(code, code + 7, strlen(code + 7) + 1);
            return;
        }
    }
}

void db_read_connect_failure(const char *message, char *line, size_t capacity, char state[static 6]) {
    for (const char *rest = message; *rest != '\0'; rest += strspn(rest, "\n")) {
        db_first_line(rest, line, capacity);
        take_state(line, state);
        if (state[0] != '\0')
            return;
        rest += strcspn(rest, "\n");
    }
    state[0] = '\0';
    db_first_line(message, line, capacity);
}

/* PgBouncer gives each refusal the state 08P01. */
static bool is_refused_login(const PGconn *connection, const char *state) {
    return PQconnectionNeedsPassword(connection) || strcmp(state, "28P01") == 0 ||
           (PQconnectionUsedPassword(connection) && (strcmp(state, "28000") == 0 || strcmp(state, "08P01") == 0));
}

static bool wait_connected(PGconn *connection, int64_t deadline, struct error *error) {
    PostgresPollingStatusType state = PGRES_POLLING_WRITING;
    PGVerbosity verbosity = PQsetErrorVerbosity(connection, PQERRORS_VERBOSE);
    while (state != PGRES_POLLING_OK) {
        struct pollfd slot = { .fd = PQsocket(connection), .events = state == PGRES_POLLING_READING ? POLLIN : POLLOUT };
        int ready = slot.fd < 0 ? -1 : poll(&slot, 1, db_ms_until(deadline));
        if (ready == 0)
            return error_set(error, ERROR_RETRY, "db_deadline", "connect: no answer in time");
        if (ready < 0 && (slot.fd < 0 || errno != EINTR))
            return error_set(error, ERROR_RETRY, "db_lost", "connect: no socket");
        if (ready > 0)
            state = PQconnectPoll(connection);
        if (state == PGRES_POLLING_FAILED) {
            char line[300], refusal[6];
            db_read_connect_failure(PQerrorMessage(connection), line, sizeof line, refusal);
            /* libpq does not tell which; a name that does not match it tells by itself */
            bool is_certificate = strstr(PQerrorMessage(connection), "certificate verify failed") != NULL;
            /* It may pass: the account is made, or the password changed, in a moment. */
            bool is_login = is_refused_login(connection, refusal);
            return error_set(error, ERROR_RETRY, is_login ? "db_login" : "db_lost", "connect: %s%s", line,
                             is_certificate ? " (the server's certificate is not signed by a CA in sslrootcert, or it has expired)" : "");
        }
    }
    PQsetErrorVerbosity(connection, verbosity);
    return true;
}

/* libpq's own way would be a bare line on stderr: what is said before the connection is anybody's, who closes it says again. */
static void drop_notice(void *context, const char *text) {
    (void)context;
    (void)text;
}

static PGconn *start_connection(const struct db_options *options, const struct conninfo_override *host) {
    char tcp_user_timeout[16];
    snprintf(tcp_user_timeout, sizeof tcp_user_timeout, "%d",
             options->tcp_user_timeout_ms > 0 ? options->tcp_user_timeout_ms : 10000);
    /* Later words win over those in the conninfo; empty ones count for nothing. */
    const char *keywords[] = { "tcp_user_timeout", "keepalives_idle", "keepalives_interval", "keepalives_count",
                               "dbname", "application_name", "client_encoding", "host", "hostaddr", "port", NULL };
    const char *values[] = { tcp_user_timeout, "10", "5", "3",
                             options->conninfo, options->application_name, "UTF8",
                             host ? host->host : "", host ? host->hostaddr : "", host ? host->port : "", NULL };
    PGconn *connection = PQconnectStartParams(keywords, values, 1);
    if (connection != NULL)
        PQsetNoticeProcessor(connection, drop_notice, NULL);
    return connection;
}

static const char *option_value(const PQconninfoOption *options, const char *keyword) {
    for (; options && options->keyword; options++)
        if (strcmp(options->keyword, keyword) == 0)
            return options->val ? options->val : "";
    return "";
}

/* The n-th word of a comma-separated list; a list of one serves all. */
static void list_item(const char *list, int n, char *item, size_t capacity) {
    if (!strchr(list, ','))
        n = 0;
    for (; n > 0; n--) {
        list = strchr(list, ',');
        if (!list)
            break;
        list++;
    }
    size_t size = list ? strcspn(list, ",") : 0;
    if (size >= capacity)
        size = capacity - 1;
    memcpy(item, list ? list : "", size);
    item[size] = '\0';
}

static int list_items(const char *list) {
    int items = 1;
    for (; *list; list++)
        items += *list == ',';
    return items;
}

static int find_hosts(PGconn *connection, struct conninfo_override hosts[HOSTS_MAX]) {
    PQconninfoOption *options = PQconninfo(connection);
    const char *host = option_value(options, "host"), *hostaddr = option_value(options, "hostaddr");
    const char *port = option_value(options, "port");
    int count = list_items(*hostaddr ? hostaddr : host);
    if (count > HOSTS_MAX)
        count = HOSTS_MAX;
    for (int i = 0; i < count; i++) {
        list_item(host, i, hosts[i].host, sizeof hosts[i].host);
        list_item(hostaddr, i, hosts[i].hostaddr, sizeof hosts[i].hostaddr);
        list_item(port, i, hosts[i].port, sizeof hosts[i].port);
    }
    PQconninfoFree(options);
    return count;
}

/* What libpq quotes of a conninfo that it cannot read may be a piece of a password with a space in it. A quoted "=" stays. */
static void drop_quoted(char *line) {
    char *to = line;
    for (const char *from = line; *from != '\0';) {
        *to++ = *from;
        if (*from++ != '"')
            continue;
        bool is_sign = from[0] == '=' && from[1] == '"';
        const char *end = strchr(from, '"');
        if (is_sign)
            *to++ = '=';
        if (end == NULL)
            break;
        *to++ = '"';
        from = end + 1;
    }
    *to = '\0';
}

static int connect_ms_of(const struct db_options *options) {
    return options->connect_ms > 0 ? options->connect_ms : 5000;
}

/*
 * libpq's asynchronous connect tries the hosts in turn but has no deadline for each, so that a silent first host
 * would eat all the time. With several hosts each gets its share.
 */
static bool open_any_host(const struct db_options *options, PGconn **ret_connection, struct error *error) {
    int total_ms = connect_ms_of(options);
    PGconn *connection = start_connection(options, NULL);
    if (!connection)
        return error_set(error, ERROR_RETRY, "db_lost", "connect: out of memory");
    if (PQstatus(connection) == CONNECTION_BAD) {
        char line[300];
        db_first_line(PQerrorMessage(connection), line, sizeof line);
        /* A socket that is refused at once is passing; a conninfo that cannot be read is not. */
        PQconninfoOption *parsed = PQconninfo(connection);
        bool is_readable = *option_value(parsed, "dbname") && strncmp(line, "invalid ", 8) != 0 && strncmp(line, "could not match", 15) != 0;
        PQconninfoFree(parsed);
        if (!is_readable) {
            PQfinish(connection);
            drop_quoted(line);
            return error_set(error, ERROR_FATAL, "db_conninfo", "connect: %s", line);
        }
        error_set(error, ERROR_RETRY, "db_lost", "connect: %s", line);
    }
    struct conninfo_override hosts[HOSTS_MAX];
    int count = find_hosts(connection, hosts);
    if (count <= 1) {
        if (PQstatus(connection) != CONNECTION_BAD &&
            wait_connected(connection, db_deadline_after(total_ms), error)) {
            *ret_connection = connection;
            return true;
        }
        PQfinish(connection);
        return false;
    }
    PQfinish(connection);
    for (int i = 0; i < count; i++) {
        connection = start_connection(options, &hosts[i]);
        if (connection && PQstatus(connection) != CONNECTION_BAD &&
            wait_connected(connection, db_deadline_after(total_ms / count), error)) {
            *ret_connection = connection;
            return true;
        }
        PQfinish(connection);
    }
    if (error->kind == ERROR_NONE)
        error_set(error, ERROR_RETRY, "db_lost", "connect: no host answered");
    return false;
}

bool db_differs_only_in_login(const char *conninfo, const char *other) {
    PQconninfoOption *ours = PQconninfoParse(conninfo, NULL), *theirs = PQconninfoParse(other, NULL);
    bool is_same = ours != NULL && theirs != NULL;
    for (const PQconninfoOption *one = ours; is_same && one->keyword != NULL; one++)
        is_same = strcmp(one->keyword, "password") == 0 ||
                  (strcmp(one->keyword, "user") == 0 && *option_value(ours, "dbname") != '\0') || /* else it names the database */
                  strcmp(option_value(ours, one->keyword), option_value(theirs, one->keyword)) == 0;
    PQconninfoFree(ours);
    PQconninfoFree(theirs);
    return is_same;
}

void db_describe_address(const char *conninfo, char *text, size_t capacity) {
    PQconninfoOption *options = PQconninfoParse(conninfo, NULL);
    const char *hostaddr = option_value(options, "hostaddr");
    const char *host = *hostaddr != '\0' ? hostaddr : option_value(options, "host");
    snprintf(text, capacity, "%s:%s", host, option_value(options, "port"));
    PQconninfoFree(options);
}

/* The tries of one connection. A proxy may refuse a password with any error, so only silence ends them early. */
struct login_tries {
    const struct db_options *options;
    PGconn **ret_connection;
    struct error *error; /* of the first try */
    bool has_tried, is_silent;
};

static bool try_login(struct login_tries *tries, const char *conninfo) {
    if (tries->is_silent)
        return false;
    struct db_options options = *tries->options;
    struct error later = {0};
    options.conninfo = conninfo;
    int64_t deadline = db_deadline_after(connect_ms_of(&options));
    bool is_open = open_any_host(&options, tries->ret_connection, tries->has_tried ? &later : tries->error);
    tries->has_tried = true;
    tries->is_silent = db_ms_until(deadline) == 0;
    return is_open;
}

/* Tries `present`, and then what its file held before. The caller tries the login that the program started with. */
static bool try_logins_since(struct login_tries *tries, const char *present) {
    const char *first = tries->options->conninfo;
    bool is_open = try_login(tries, present);
    for (size_t age = 1; !is_open && present != NULL; age++) {
        char *earlier = secret_file_copy_earlier(present, age);
        if (earlier == NULL)
            break;
        if (strcmp(earlier, first) != 0 && db_differs_only_in_login(first, earlier))
            is_open = try_login(tries, earlier);
        secret_file_free(earlier);
    }
    return is_open;
}

/* Only the login follows its file, or a process could have connections to two databases. The file may change before the password does. */
bool db_open_connection(const struct db_options *options, PGconn **ret_connection, struct error *error) {
    char *changed = NULL;
    struct error unread;
    bool is_read = options->conninfo == NULL || secret_file_reread(options->conninfo, &changed, &unread);
    bool has_new_login = changed != NULL && db_differs_only_in_login(options->conninfo, changed);
    bool has_moved = changed != NULL && !has_new_login;
    struct login_tries tries = {.options = options, .ret_connection = ret_connection, .error = error};
    bool is_open = (has_new_login && try_logins_since(&tries, changed)) || try_logins_since(&tries, options->conninfo);
    secret_file_free(changed);
    if (is_open)
        return true;
    if (strcmp(error->code, "db_login") != 0)
        return false;
    if (has_moved)
        return error_prefix(error, "its file has changed in more than user and password, which takes a restart");
    return !is_read && error_prefix(error, "its file cannot be read again (%s)", unread.message);
}
