/* Makes reads below a folder fail, in a program that is started with this library in LD_PRELOAD.
 *
 * FAIL_BELOW is the folder. FAIL_AT is the number of the first call that fails, and FAIL_COUNT how many do. Each failed call is appended to
 * the file FAIL_NOTES, and none fails any more once that file is gone. With FAIL_ONLY, only the calls count whose note matches that pattern.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fnmatch.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static atomic_long calls;

static int fails(const char *call, const char *path, int error) {
    const char *below = getenv("FAIL_BELOW"), *notes = getenv("FAIL_NOTES");
    if (!path || strncmp(path, below, strlen(below))) return 0;
    char note[4200];
    snprintf(note, sizeof note, "%s %s", call, path + strlen(below));
    if (getenv("FAIL_ONLY") && fnmatch(getenv("FAIL_ONLY"), note, 0)) return 0;
    long number = ++calls - atol(getenv("FAIL_AT"));
    FILE *file = number >= 0 && number < atol(getenv("FAIL_COUNT")) ? fopen(notes, "r+") : NULL;
    if (!file) return 0;
    fseek(file, 0, SEEK_END);
    fprintf(file, "%s\n", note);
    fclose(file);
    errno = error;
    return 1;
}

static int read_fails(int fd) {
    char link[32], path[4096] = "";
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    return readlink(link, path, sizeof path - 1) > 0 && fails("read", path, EIO);
}

#define REAL(name) ((__typeof__(name) *)dlsym(RTLD_NEXT, #name))

int open64(const char *path, int flags, ...) {
    va_list rest;
    va_start(rest, flags);
    int mode = va_arg(rest, int);
    va_end(rest);
    return fails("open", path, EMFILE) ? -1 : REAL(open64)(path, flags, mode);
}

void *opendir(const char *path) { return fails("list", path, EACCES) ? NULL : REAL(opendir)(path); }

int statx(int folder, const char *path, int flags, unsigned mask, void *found) {
    return fails("stat", path, EIO) ? -1 : REAL(statx)(folder, path, flags, mask, found);
}

ssize_t read(int fd, void *to, size_t count) { return read_fails(fd) ? -1 : REAL(read)(fd, to, count); }

ssize_t pread64(int fd, void *to, size_t count, off64_t at) { return read_fails(fd) ? -1 : REAL(pread64)(fd, to, count, at); }
