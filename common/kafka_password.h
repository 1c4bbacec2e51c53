/* kafka_password: follows the file of sasl.password. The file is read again only after a broker has refused a login,
 * because an operator may replace the file before the password changes on the broker. Private to kafka_*.c. */
#ifndef LEASE_KAFKA_PASSWORD_H
#define LEASE_KAFKA_PASSWORD_H

#include "common/kafka_private.h"

/* Before the handle is created. The client begins with the password that this process has last read. */
bool kafka_password_prepare(struct kafka_client *client, rd_kafka_conf_t *conf, const struct kafka_settings *settings,
                            struct error *error) MUST_USE;

/* For the next connection to a broker. In the owner's thread. */
bool kafka_password_reread(struct kafka_client *client, struct error *error) MUST_USE;

/* Only a poll tells of a refusal, and a client that asks for metadata or offsets may never be polled. So each line of
 * the log is looked at, in librdkafka's thread, and the owner's thread follows up when such a request has failed. */
void kafka_password_watch_log(struct kafka_client *client, const char *facility, const char *text);
void kafka_password_follow(struct kafka_client *client);

#endif
