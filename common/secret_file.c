/* See secret_file.h. */
#include "common/secret_file.h"

#include "common/buf.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

/* A server that refuses them all sees this many failed logins for one connection. */
enum { VERSIONS_MAX = 4 };

struct source {
    const char *secret;
    char *path;
    secret_file_read_fn *read;
    struct source *next;
    char *last;                   /* what the last reading gave, if that was not the secret */
    char *versions[VERSIONS_MAX]; /* what the file has held, newest first */
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct source *sources;

void secret_file_remember(const char *secret, const char *path, secret_file_read_fn *read) {
    struct source *source = memory_alloc(sizeof *source);
    pthread_mutex_lock(&lock);
    *source = (struct source){secret, memory_copy_text(path), read, sources, NULL, {memory_copy_text(secret)}};
    sources = source;
    pthread_mutex_unlock(&lock);
}

void secret_file_forget(const char *secret) {
    pthread_mutex_lock(&lock);
    struct source **link = &sources;
    while (*link != NULL && (*link)->secret != secret)
        link = &(*link)->next;
    struct source *source = *link;
    if (source != NULL) {
        *link = source->next;
        free(source->path);
        secret_file_free(source->last);
        for (size_t i = 0; i < VERSIONS_MAX; i++)
            secret_file_free(source->versions[i]);
        free(source);
    }
    pthread_mutex_unlock(&lock);
}

static bool has_version_at(const struct source *source, size_t index, const char *text) {
    return source->versions[index] != NULL && strcmp(source->versions[index], text) == 0;
}

static void add_version(struct source *source, const char *text) {
    size_t replaced = 0;
    while (replaced < VERSIONS_MAX - 1 && !has_version_at(source, replaced, text))
        replaced++;
    secret_file_free(source->versions[replaced]);
    for (size_t i = replaced; i > 0; i--)
        source->versions[i] = source->versions[i - 1];
    source->versions[0] = memory_copy_text(text);
}

/* A pipe could block, and has no second content. A file that cannot be read is reported by the next login. */
void secret_file_poll(void) {
    pthread_mutex_lock(&lock);
    for (struct source *source = sources; source != NULL; source = source->next) {
        struct stat file;
        struct error unread;
        char *now = NULL;
        if (stat(source->path, &file) == 0 && S_ISREG(file.st_mode) && source->read(source->path, &now, &unread))
            add_version(source, now);
        secret_file_free(now);
    }
    pthread_mutex_unlock(&lock);
}

char *secret_file_copy_earlier(const char *present, size_t age) {
    char *earlier = NULL;
    pthread_mutex_lock(&lock);
    for (const struct source *source = sources; source != NULL && earlier == NULL; source = source->next)
        if (age < VERSIONS_MAX && has_version_at(source, 0, present))
            earlier = memory_copy_text(source->versions[age]);
    pthread_mutex_unlock(&lock);
    return earlier;
}

bool secret_file_reread(const char *secret, char **ret_changed, struct error *error) {
    bool is_ok = true;
    *ret_changed = NULL;
    pthread_mutex_lock(&lock);
    for (struct source *source = sources; source != NULL && *ret_changed == NULL; source = source->next) {
        char *now = NULL;
        if (strcmp(source->secret, secret) != 0)
            continue;
        is_ok = source->read(source->path, &now, error);
        if (is_ok)
            add_version(source, now);
        if (is_ok && strcmp(now, secret) != 0)
            *ret_changed = now;
        else
            secret_file_free(now);
        if (is_ok) {
            secret_file_free(source->last);
            source->last = *ret_changed != NULL ? memory_copy_text(*ret_changed) : NULL;
        }
    }
    pthread_mutex_unlock(&lock);
    return is_ok;
}

char *secret_file_copy_last(const char *secret) {
    char *last = NULL;
    pthread_mutex_lock(&lock);
    for (const struct source *source = sources; source != NULL && last == NULL; source = source->next)
        if (source->last != NULL && strcmp(source->secret, secret) == 0)
            last = memory_copy_text(source->last);
    pthread_mutex_unlock(&lock);
    return last;
}

void secret_file_free(char *secret) {
    if (secret != NULL)
        explicit_bzero(secret, strlen(secret));
    free(secret);
}
