/* secret_file: remembers which secrets were read from a file, so that a new connection can use the file's present
 * content. Any thread. */
#ifndef LEASE_SECRET_FILE_H
#define LEASE_SECRET_FILE_H

#include "common/error.h"

#include <stddef.h>

typedef bool secret_file_read_fn(const char *path, char **ret_secret, struct error *error);

/* `secret` is borrowed until secret_file_forget gets the same pointer. That accepts any pointer. */
void secret_file_remember(const char *secret, const char *path, secret_file_read_fn *read);
void secret_file_forget(const char *secret);

/* Gives the present content of the file that had this secret, or NULL if there is no such file or it is unchanged. */
bool secret_file_reread(const char *secret, char **ret_changed, struct error *error) MUST_USE;
/* What the last such reading gave, without reading again; NULL as above, or if there was none. */
char *secret_file_copy_last(const char *secret);
/* Notes what each file holds now. A daemon calls it each second, because it may not log in between two rotations. */
void secret_file_poll(void);
/* What the file that was last seen to hold `present` held `age` changes earlier, or NULL. */
char *secret_file_copy_earlier(const char *present, size_t age);
/* Wipes it first. Accepts NULL. */
void secret_file_free(char *secret);

#endif
