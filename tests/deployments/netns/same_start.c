/* Preloaded into a process, it repeats the random numbers and the wall clock of its start. So a
 * second start is the same life, as if a snapshot of the first one were resumed. */

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/types.h>
#include <time.h>
#include <unistd.h>

/* The library draws its numbers as single words. Other requests stay random. */
ssize_t getrandom(void *buffer, size_t size, unsigned flags) {
    static atomic_uint_fast64_t count;
    if (size != sizeof(uint64_t)) {
        return syscall(SYS_getrandom, buffer, size, flags);
    }
    const uint64_t word = (atomic_fetch_add(&count, 1) + 1) * UINT64_C(0x9e3779b97f4a7c15);
    memcpy(buffer, &word, sizeof word);
    return sizeof word;
}

/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): libc's are reserved */
int clock_gettime(clockid_t clock, struct timespec *time) {
    if (clock != CLOCK_REALTIME) {
        return (int)syscall(SYS_clock_gettime, clock, time);
    }
    *time = (struct timespec){.tv_sec = 1700000000};
    return 0;
}
