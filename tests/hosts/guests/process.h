/* What guest.c and guest.cpp do to their process. */
#include <fcntl.h>
#include <fenv.h>
#include <pthread.h>
#include <sched.h>
#include <semaphore.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

/* Ends the program with a status that no situation expects. */
#define MUST(condition) \
    do { \
        if (!(condition)) { \
            fprintf(stderr, "%s:%d: %s\n", __FILE__, __LINE__, #condition); \
            _exit(70); \
        } \
    } while (0)

/* More than these programs open. */
#define DESCRIPTORS 64

static int sockets(void) {
    struct stat file;
    int fd, count = 0;
    for (fd = 3; fd < DESCRIPTORS; ++fd) count += fstat(fd, &file) == 0 && S_ISSOCK(file.st_mode);
    return count;
}

static void close_descriptors(void) {
    int fd;
    for (fd = 3; fd < DESCRIPTORS; ++fd) close(fd);
}

/* Gives the closed numbers to files, which `call` must neither close nor write. */
static void with_numbers_reused(void (*call)(void)) {
    struct stat file;
    const int first = fileno(tmpfile());
    int fd;
    for (fd = first + 1; fd < DESCRIPTORS; ++fd) MUST(dup2(first, fd) == fd);
    call();
    for (fd = first; fd < DESCRIPTORS; ++fd)
        MUST(fstat(fd, &file) == 0 && S_ISREG(file.st_mode) && file.st_size == 0);
}

static pthread_t start(void *(*run)(void *)) {
    pthread_t thread;
    MUST(pthread_create(&thread, NULL, run, NULL) == 0);
    return thread;
}

static void cancel(pthread_t thread) {
    pthread_cancel(thread);
    MUST(pthread_join(thread, NULL) == 0);
}

/* POSIX forbids this, but many programs do it. */
static void exit_in_handler(int number) {
    (void)number;
    exit(3);
}

static int has_own_context(void) {
    sigset_t mask;
    pthread_sigmask(SIG_BLOCK, NULL, &mask);
    return fegetround() == FE_TONEAREST && sigismember(&mask, SIGRTMIN);
}
