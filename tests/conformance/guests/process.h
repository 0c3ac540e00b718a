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

/* Gives the numbers of the first node's sockets and event loop to files, which `call` must not
 * close. A thread that was waking the event loop may still write to one. */
static void with_numbers_reused(void (*call)(void)) {
    struct stat file;
    int files[5], i;
    for (i = 0; i < 5; ++i) files[i] = fileno(tmpfile());
    call();
    for (i = 0; i < 5; ++i) MUST(fstat(files[i], &file) == 0 && S_ISREG(file.st_mode));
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
