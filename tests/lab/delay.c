// A network with latency and packet loss, for kernels without netem: delay DEVICE MICROSECONDS LOSS
//
// Creates a TUN device, and returns each IPv4 packet after the delay with its source and
// destination addresses swapped. The swap leaves all checksums valid.

#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <netinet/ip.h>
#include <poll.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

enum { MTU = 1500, QUEUE_LENGTH = 16384, SECOND_NS = 1000000000 };

static struct packet {
    int64_t due_ns;
    ssize_t size;
    union {
        struct iphdr header;
        char bytes[MTU];
    };
} queue[QUEUE_LENGTH];

static int64_t now_ns(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * SECOND_NS + now.tv_nsec;
}

// Returns only after an error.
static void reflect(int device, int64_t delay_ns, double loss) {
    for (size_t first = 0, end = 0;;) {
        if (first == end) {
            first = end = 0;  // Reuses memory that is in the cache.
        }
        // Reading comes first, because a packet's delay starts only when it is read.
        struct packet *in = &queue[end % QUEUE_LENGTH];
        ssize_t size = end - first < QUEUE_LENGTH ? read(device, in->bytes, MTU) : 0;
        if (size > 0) {
            in->size = size;
            uint32_t source = in->header.saddr;
            in->header.saddr = in->header.daddr;
            in->header.daddr = source;
            in->due_ns = now_ns() + delay_ns;
            end += in->header.version == 4 && drand48() >= loss;
            continue;
        }
        const struct packet *out = &queue[first % QUEUE_LENGTH];
        int64_t wait_ns = first < end ? out->due_ns - now_ns() : SECOND_NS;
        if (wait_ns > 0) {
            struct timespec wait = {wait_ns / SECOND_NS, wait_ns % SECOND_NS};
            ppoll(&(struct pollfd){.fd = device, .events = POLLIN}, 1, &wait, NULL);
        } else if (write(device, out->bytes, (size_t)out->size) == out->size) {
            first++;
        } else {
            return;
        }
    }
}

int main(int argc, char **argv) {
    if (argc != 4) {
        (void)fputs("usage: delay DEVICE MICROSECONDS LOSS\n", stderr);
        return 2;
    }
    struct ifreq request = {.ifr_flags = IFF_TUN | IFF_NO_PI};
    (void)snprintf(request.ifr_name, IFNAMSIZ, "%s", argv[1]);
    int device = open("/dev/net/tun", O_RDWR | O_NONBLOCK | O_CLOEXEC);
    if (device >= 0 && ioctl(device, TUNSETIFF, &request) == 0) {
        // The default timer slack would add 50 µs to every hop.
        prctl(PR_SET_TIMERSLACK, 1);
        srand48(now_ns());
        puts("ready");
        (void)fflush(stdout);
        reflect(device, strtoll(argv[2], NULL, 10) * 1000, strtod(argv[3], NULL));
    }
    perror("/dev/net/tun");
    return 1;
}
