/* See secret_file.h. */
#include "common/secret_file.h"

#include "common/buf.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

struct source {
    const char *secret;
    char *path;
    secret_file_read_fn *read;
    struct source *next;
    char *last; /* what the last reading gave, if that was not the secret */
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct source *sources;

void secret_file_remember(const char *secret, const char *path, secret_file_read_fn *read) {
    struct source *source = memory_alloc(sizeof *source);
    pthread_mutex_lock(&lock);
    *source = (struct source){secret, memory_copy_text(path), read, sources, NULL};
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
        free(source);
    }
    pthread_mutex_unlock(&lock);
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
