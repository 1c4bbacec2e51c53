/* See kafka_password.h. */
#include "common/kafka_password.h"

#include "common/buf.h"
#include "common/secret_file.h"

#include <stdatomic.h>
#include <string.h>
#include <syslog.h>

bool kafka_password_prepare(struct kafka_client *client, rd_kafka_conf_t *conf, const struct kafka_settings *settings,
                            struct error *error) {
    const char *username = kafka_settings_value(settings, "sasl.username");
    const char *given = kafka_settings_value(settings, "sasl.password");
    char text[400];
    client->sasl_username = memory_copy_text(username != NULL ? username : "");
    client->sasl_password_given = memory_copy_text(given != NULL ? given : "");
    char *last = secret_file_copy_last(client->sasl_password_given);
    client->sasl_password = last != NULL ? last : memory_copy_text(client->sasl_password_given);
    return last == NULL || rd_kafka_conf_set(conf, "sasl.password", last, text, sizeof text) == RD_KAFKA_CONF_OK ||
           error_set(error, ERROR_FATAL, "kafka_client", "cannot use the new content of the file of sasl.password");
}

bool kafka_password_reread(struct kafka_client *client, struct error *error) {
    char *changed = NULL;
    atomic_store(&client->is_login_refused, false);
    if (!secret_file_reread(client->sasl_password_given, &changed, error))
        return false;
    changed = changed != NULL ? changed : memory_copy_text(client->sasl_password_given);
    bool is_new = strcmp(changed, client->sasl_password) != 0;
    secret_file_free(client->sasl_password);
    client->sasl_password = changed;
    rd_kafka_error_t *failure =
        is_new ? rd_kafka_sasl_set_credentials(client->handle, client->sasl_username, changed) : NULL;
    return failure == NULL || kafka_error_take(error, failure, "cannot change the password");
}

void kafka_password_watch_log(struct kafka_client *client, const char *facility, const char *text) {
    if (strcmp(facility, "FAIL") == 0 && strstr(text, "SASL authentication error") != NULL)
        atomic_store(&client->is_login_refused, true);
}

void kafka_password_follow(struct kafka_client *client) {
    struct error error;
    if (client->sasl_password != NULL && atomic_load(&client->is_login_refused) &&
        !kafka_password_reread(client, &error) && client->log != NULL)
        client->log(client->log_context, LOG_ERR, "PASSWORD", error.message);
}
